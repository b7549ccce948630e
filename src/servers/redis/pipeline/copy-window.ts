/**
 * Limits how many commands that compute a value from other keys, such as BITOP or ZUNIONSTORE, one connection has in flight. Their cost depends
 * on data that the receiving node may not hold, and a shard applies its log in order: a pipeline of slow ones would delay all other clients of
 * the shard until its end. The window therefore opens while replies are fast, as in TCP's slow start.
 */
import type { Request } from "../request.ts";

const INITIAL_SIZE = 2;
/** A reply that takes longer than this halves the window. */
const LATENCY_MS_MAX = 100;

export class CopyWindow {
  /** When each command in flight was started. */
  readonly #startedMs = new Map<Request, number>();
  readonly #nowMs: () => number;
  #size = INITIAL_SIZE;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  admits(request: Request): boolean {
    return this.#startedMs.size < this.#size || !copies(request);
  }

  started(request: Request): void {
    if (copies(request)) this.#startedMs.set(request, this.#nowMs());
  }

  settled(request: Request): void {
    const startedMs = this.#startedMs.size === 0 ? undefined : this.#startedMs.get(request);
    if (startedMs === undefined) return;
    this.#startedMs.delete(request);
    const isFast = this.#nowMs() - startedMs <= LATENCY_MS_MAX;
    this.#size = isFast ? this.#size + 1 : Math.max(1, this.#size >> 1);
  }

  /** Starts over at the end of a pipeline, because the next one may concern larger values. */
  reset(): void {
    this.#size = INITIAL_SIZE;
  }
}

function copies({ entry: { spec } }: Request): boolean {
  const command = spec.inShard;
  return command?.effort !== undefined && (command.copies === true || command.makes !== undefined);
}
