/**
 * Long lists travel in parts, a frame for each: whoever sends or reads one has other things to do in between. Only the
 * last part is the answer itself; those before it say so.
 */
import { type Reply, replyBytes } from "../../storage/shard/reply.ts";
import { type Answer, LARGE_ANSWER_BYTES_MIN } from "./response-queue.ts";

const PART_ITEMS = 8_192;

/** `answer` alone, or its parts in their order. */
export function partsOf(answer: Answer): readonly Answer[] {
  const { value } = answer;
  if (!answer.isDivisible || !Array.isArray(value) || value.length <= PART_ITEMS) return [answer];
  const list = value as readonly Reply[];
  const parts: Answer[] = [];
  for (let from = 0; from < list.length; from += PART_ITEMS) {
    const items = list.slice(from, from + PART_ITEMS);
    const { number, shard, index, failure, isRead, isDivisible } = answer;
    // None may overtake another, so none is small.
    const bytes = Math.max(replyBytes(items), LARGE_ANSWER_BYTES_MIN);
    const isLast = from + PART_ITEMS >= list.length;
    parts.push({ number, shard, index, failure, isRead, isDivisible, value: items, bytes, hasMore: !isLast });
  }
  return parts;
}

/** Puts together what comes in parts from one peer, by the numbers of its requests. */
export class ResponseAssembler {
  readonly #parts = new Map<number, Reply[]>();

  /** One more part of the answer to `number`, and not the last. */
  add(number: number, part: Reply): void {
    const items = this.#parts.get(number) ?? [];
    for (const item of part as readonly Reply[]) items.push(item);
    this.#parts.set(number, items);
  }

  /** The whole answer, of which `last` came last. */
  whole(number: number, last: Reply): Reply {
    const items = this.#parts.get(number);
    if (items === undefined) return last;
    this.add(number, last);
    this.#parts.delete(number);
    return items;
  }

  /** The rest will not come. */
  forget(number: number): void {
    if (this.#parts.size > 0) this.#parts.delete(number);
  }
}
