/** How many keys have a slot. No shard knows, so every key is looked at, some thousand at a time. */

import { integerForm, replyArray, replyNumber } from "../../../execution/commands/replies/reply-forms.ts";
import type { CremaError } from "../../../foundation/base/errors.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import { slotOf } from "../../../foundation/base/slots.ts";
import type { ShardMap } from "../../../foundation/sharding/shard-map.ts";
import { ErrorReply, type Reply } from "../../../storage/shard/reply.ts";
import type { ReplySink } from "../../../storage/shard/shard-api.ts";
import type { Request } from "../request.ts";

/** Keys looked at in one turn of the event loop. */
const LOOKED_AT_ONCE = 5_000;

export class SlotCount implements ReplySink {
  readonly #request: Request;
  readonly #slot: number;
  /** A key that is replaced meanwhile may be told again. */
  readonly #found = new Set<string>();
  #shardMap: ShardMap;
  #shard: ShardId;
  #position = 0;

  constructor(request: Request, slot: number) {
    this.#request = request;
    this.#slot = slot;
    this.#shardMap = request.shardApi.shardMap;
    this.#shard = this.#shardMap.first;
  }

  /** Answers the request, sooner or later. */
  begin(): void {
    const { shardApi, consistency, timeoutMs } = this.#request;
    const query = { type: "scan", position: this.#position, count: LOOKED_AT_ONCE, pattern: "*" } as const;
    shardApi.read(this.#shard, query, consistency, timeoutMs, this);
  }

  reply(value: Reply): void {
    if (value instanceof ErrorReply) {
      this.#request.reply(value);
      return;
    }
    const [position, keys] = replyArray(value);
    for (const key of replyArray(keys ?? []) as readonly string[])
      if (slotOf(key) === this.#slot) this.#found.add(key);
    const { shardMap } = this.#request.shardApi;
    const hasMerged = shardMap.hasMergedSince(this.#shardMap);
    this.#shardMap = shardMap;
    this.#position = hasMerged ? 0 : replyNumber(position);
    let next: ShardId | null = this.#shard;
    if (this.#position === 0) next = hasMerged ? shardMap.first : shardMap.next(next);
    if (next === null) {
      this.#request.answer(integerForm, this.#found.size);
      return;
    }
    this.#shard = next;
    this.#request.later(() => this.begin());
  }

  fail(error: CremaError): void {
    this.#request.fail(error);
  }
}
