/**
 * Shards that serve no clients, as the target of one attempt. The attempt has reserved a range of revisions in the cluster map. Its writes
 * are fenced at the end of that range, so they have no effect once a later attempt has begun or the shards serve.
 */
import type { CremaError } from "../../../foundation/base/errors.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import { VERSION_GAP } from "../../../foundation/base/version-floor.ts";
import { throwFaults } from "../../../requests/contracts/promised-reply.ts";
import type { LogOp } from "../../../storage/shard/log-op.ts";
import type { FencedOp } from "../../../storage/shard/ops/fenced.ts";
import type { ReplySink } from "../../../storage/shard/shard-api.ts";
import type { Attempt } from "./attempt.ts";
import {
  type LibrariesOp,
  RETRY_TIMEOUT_MS,
  type RestoreTarget,
  retried,
  writeLibraries,
} from "./restore-writer.ts";

/** The end of a new range above the version floor and above the range that was `reserved` last. */
export function nextLimit(reserved: number, floor: number): number {
  return Math.max(reserved, floor) + VERSION_GAP;
}

export class FencedShards implements RestoreTarget {
  readonly overwrites = true;
  readonly attempt: Attempt;
  readonly ids: ReadonlySet<ShardId>;
  readonly #limit: number;

  constructor(attempt: Attempt, ids: Iterable<ShardId>, limit: number) {
    this.attempt = attempt;
    this.ids = new Set(ids);
    this.#limit = limit;
  }

  /** Fences earlier attempts. Later fencing tokens are above those that were drawn until `wallMs`. */
  begin(wallMs: number): Promise<void> {
    return this.#onAll({
      type: "raise-counters",
      revision: this.#limit - VERSION_GAP,
      wallMs: Math.floor(wallMs),
    });
  }

  /** Fences this attempt. */
  end(): Promise<void> {
    return this.#onAll({
      type: "raise-counters",
      revision: this.#limit,
      wallMs: Math.floor(this.attempt.node.clock.wallMs()),
    });
  }

  clear(): Promise<void> {
    return this.#onAll(this.#fenced({ type: "clear-all" }));
  }

  async replaceLibraries(sources: readonly string[]): Promise<void> {
    await this.#onAll(this.#fenced({ type: "change-libraries", removed: null, added: [], replaces: true }));
    await writeLibraries(this, sources);
  }

  shardOf(key: string): ShardId {
    return this.attempt.node.router.shardOf(key);
  }

  write(shard: ShardId, op: FencedOp["op"], sink: ReplySink): void {
    this.#send(shard, this.#fenced(op), sink);
  }

  writeAll(op: LibrariesOp, sink: ReplySink): void {
    this.#onAll(this.#fenced(op)).then(
      () => sink.reply(null),
      (error: CremaError) => sink.fail(error),
    );
  }

  nowMs(): number {
    return this.attempt.node.clock.nowMs();
  }

  sleep(delayMs: number): Promise<void> {
    return this.attempt.pause(delayMs);
  }

  #fenced(op: FencedOp["op"]): FencedOp {
    return { type: "fenced", belowRevision: this.#limit, op };
  }

  async #onAll(op: LogOp): Promise<void> {
    throwFaults(
      await Promise.all([...this.ids].map((shard) => retried(this, (sink) => this.#send(shard, op, sink)))),
    );
  }

  /** Sends `op` directly to the shard, bypassing the router's refusal of requests during a restore. */
  #send(shard: ShardId, op: LogOp, sink: ReplySink): void {
    this.attempt.node.router.writes.send(shard, op, this.nowMs() + RETRY_TIMEOUT_MS, sink);
  }
}
