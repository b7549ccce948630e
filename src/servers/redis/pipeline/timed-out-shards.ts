/**
 * The shards on which requests of one connection have just timed out. A pipeline across shards runs in turns, so each of its requests to
 * such a shard would wait for a timeout of its own. Those that have already waited for one fail at once instead.
 */
import { CremaError } from "../../../foundation/base/errors.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import type { Request } from "../request.ts";

/** If this many shards have timed out, the node is probably cut off from all. */
const SHARDS_MAX = 3;

export class TimedOutShards {
  /** The time of the latest timeout on each shard. */
  readonly #failedMs = new Map<ShardId, number>();

  get isEmpty(): boolean {
    return this.#failedMs.size === 0;
  }

  noteFailure(request: Request, nowMs: number): void {
    if (nowMs - request.startedMs >= request.timeoutMs) this.#failedMs.set(request.shard, nowMs);
  }

  /** Returns the error for a request that is about to run, or null if it may. EXEC must run in any case, because it ends its MULTI. */
  refusalOf({ shard, startedMs, timeoutMs, entry }: Request): CremaError | null {
    const failures = this.#failedMs;
    if (failures.size === 0 || entry.name === "exec") return null;
    const failedMs = failures.size >= SHARDS_MAX ? Math.max(...failures.values()) : failures.get(shard);
    if (failedMs === undefined || failedMs - startedMs < timeoutMs / 2) return null;
    const message = "an earlier request of the pipeline has timed out; nothing was changed";
    return new CremaError("CREMA_TIMEOUT", message, { retryable: true });
  }

  clear(): void {
    this.#failedMs.clear();
  }
}
