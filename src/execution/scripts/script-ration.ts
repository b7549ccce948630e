/**
 * Limits the growth of a script that began on a full shard. The script may always use the memory that it has freed. After it has removed or
 * moved data it may also use the reserve, so that a worker of a job queue can complete its job.
 * Needs `SINCE.removalsAtLimit`.
 */
import { withReserve } from "../../storage/shard/metering/reserve.ts";
import type { ShardState } from "../../storage/shard/shard-state.ts";
import type { ScriptCommand } from "./script-commands.ts";

export class ScriptRation {
  readonly #shard: ShardState;
  /** The size of the shard when the script began. */
  readonly #bytes: number;
  readonly #keys: number;
  #hasRemoved = false;

  constructor(shard: ShardState) {
    this.#shard = shard;
    this.#bytes = shard.accountedBytes;
    this.#keys = shard.keyspace.size;
  }

  /** Sets the limits for `command`, which the script is about to run. */
  limit({ spec, needsMemory }: ScriptCommand): void {
    const { accountedBytes, entry, entryMeter } = this.#shard;
    this.#hasRemoved ||= accountedBytes < this.#bytes || spec.inShard?.moves === true;
    const reserve = this.#hasRemoved || !needsMemory ? withReserve(entry.rules) : null;
    entryMeter.limitScript({
      bytesMax: Math.max(this.#bytes, reserve?.bytesMax ?? 0),
      keysMax: Math.max(this.#keys, reserve?.keysMax ?? 0),
    });
  }
}
