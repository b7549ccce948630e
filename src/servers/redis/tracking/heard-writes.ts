/**
 * The door of a client that is told of its own changes. The answer to a write may come from a leader elsewhere, before this node hears of
 * the change, and the client would find the old value in its cache. So the answer waits for the news, and both go out together.
 */
import { NO_SHARD, type ShardId } from "../../../foundation/base/ids.ts";
import type { RequestApi } from "../../../requests/contracts/request-api.ts";
import { CurrentRequestApi } from "../../../requests/routing/current-request-api.ts";
import type { LogOp } from "../../../storage/shard/log-op.ts";
import type { ReplySink, TransactionCondition, TransactionStep } from "../../../storage/shard/shard-api.ts";
import type { ChangeApi } from "../../../streams/changes/change-tap.ts";

export class HeardWrites extends CurrentRequestApi {
  readonly #changes: Pick<ChangeApi, "catchUp">;
  readonly #forgetAll: () => void;

  /** `forgetAll`: tells the client so, where the news do not come. */
  constructor(shardApi: RequestApi, changes: Pick<ChangeApi, "catchUp">, forgetAll: () => void) {
    super(shardApi);
    this.#changes = changes;
    this.#forgetAll = forgetAll;
  }

  override write(shard: ShardId, command: LogOp, timeoutMs: number, sink: ReplySink): void {
    super.write(shard, command, timeoutMs, this.sinkOf([{ shard, command }], sink));
  }

  override transact(
    steps: readonly TransactionStep[],
    conditions: readonly TransactionCondition[],
    timeoutMs: number,
    sink: ReplySink,
  ): void {
    super.transact(steps, conditions, timeoutMs, this.sinkOf(steps, sink));
  }

  /** Returns a sink that passes the reply to `steps` on to `sink` once this node has heard of their changes. */
  sinkOf(steps: readonly { shard: ShardId; command: LogOp | null }[], sink: ReplySink): ReplySink {
    const shards = new Set(steps.filter(({ command }) => command !== null).map(({ shard }) => shard));
    // Keys of eventual keyspaces lie on none.
    shards.delete(NO_SHARD);
    if (shards.size === 0) return sink;
    const { version } = this.shardMap;
    return {
      reply: (value) => {
        let left = shards.size;
        // After a split or a merge the write may have gone to another shard.
        let isAllHeard = this.shardMap.version === version;
        for (const shard of shards)
          this.#changes.catchUp(shard, (isHeard) => {
            isAllHeard &&= isHeard;
            if (--left > 0) return;
            if (!isAllHeard) this.#forgetAll();
            sink.reply(value);
          });
      },
      fail: (error) => sink.fail(error),
    };
  }
}
