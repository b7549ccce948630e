/**
 * The digest of one replica at one log entry, computed in the background while later entries are applied.
 *
 * The snapshot that it reads keeps the former values of keys that change. Their memory has a budget, which the digest earns by its
 * progress. A replica that has spent it hashes before it applies the next entry. So writers are slowed, and the digest always ends.
 */
import type { Clock } from "../../foundation/ports/clock.ts";
import type { Background } from "../../foundation/scheduler/background.ts";
import type { ShardSnapshotSource } from "../../storage/shard/snapshot/snapshot-source.ts";
import { SnapshotDigest } from "../../storage/shard-codec/snapshot-digest.ts";
import type { Work } from "../../storage/store/work.ts";

/** The result for a state that cannot be read. It agrees with no other result, not even with itself. */
export const UNREADABLE = "unreadable";
/** The share of the budget that is available before any progress. */
const ADVANCE_SHARE = 1 / 4;
/** Written bytes count at this share, because the snapshot does not measure what it keeps of flushed keys. */
const WRITTEN_SHARE = 1 / 2;
/** A step that seems to take longer was interrupted, for example by a pause of the process. */
const STEP_MS_MAX = 10;

export interface ReplicaDigestDeps {
  readonly clock: Pick<Clock, "nowMs">;
  readonly background: Pick<Background, "queueAs">;
  readonly index: number;
  readonly term: number;
  /** The accounted size of the replica at that entry. */
  readonly sizeBytes: number;
  readonly budgetBytes: number;
  /** Returns false once the replica is closed. */
  readonly isWanted: () => boolean;
  readonly onUnreadable: (error: unknown) => void;
}

export class ReplicaDigest {
  readonly index: number;
  readonly term: number;
  /** null until the digest is complete. */
  result: string | null = null;
  /** The time that its steps have taken. */
  workMs = 0;
  steps = 0;
  /** The size of the entries that were applied since it began. */
  writtenBytes = 0;
  /** Resolves when the digest is complete or cancelled. */
  readonly ended: Promise<void>;
  readonly #deps: ReplicaDigestDeps;
  #running: {
    readonly source: ShardSnapshotSource;
    readonly digest: SnapshotDigest;
    readonly work: Work<string>;
    readonly onEnd: () => void;
  } | null = null;

  constructor(source: ShardSnapshotSource, deps: ReplicaDigestDeps) {
    this.index = deps.index;
    this.term = deps.term;
    this.#deps = deps;
    this.ended = new Promise((onEnd) => {
      const digest = new SnapshotDigest();
      this.#running = { source, digest, work: digest.read(source), onEnd };
    });
    this.#queueStep();
  }

  /** The estimated share of the work that is done, from 0 to 1. */
  get progress(): number {
    if (this.#running === null) return 1;
    return Math.min(1, this.#running.digest.hashedBytes / (this.#deps.sizeBytes + 1));
  }

  /** Hashes until the memory is within its budget or `isTimeUp`. Returns whether the next entry may be applied. */
  keepUp(isTimeUp: () => boolean): boolean {
    while (this.#isOverdrawn) {
      this.#step();
      if (isTimeUp()) return !this.#isOverdrawn;
    }
    return true;
  }

  /** Ends the work, and releases the snapshot. Idempotent. */
  close(): void {
    this.#running?.source.close();
    this.#running?.onEnd();
    this.#running = null;
  }

  get #isOverdrawn(): boolean {
    if (this.#running === null) return false;
    const spentBytes = Math.max(this.#running.source.copiedBytes, WRITTEN_SHARE * this.writtenBytes);
    return spentBytes > this.#deps.budgetBytes * (ADVANCE_SHARE + (1 - ADVANCE_SHARE) * this.progress);
  }

  #queueStep(): void {
    this.#deps.background.queueAs(this.#isOverdrawn ? "pressing" : "urgent", "replica check", () => {
      if (this.#deps.isWanted()) this.#step();
      else this.close();
      if (this.#running !== null) this.#queueStep();
    });
  }

  #step(): void {
    if (this.#running === null) return;
    const { clock, onUnreadable } = this.#deps;
    const beganAtMs = clock.nowMs();
    try {
      const next = this.#running.work.next();
      if (next.done === true) this.result = next.value;
    } catch (error) {
      this.result = UNREADABLE;
      onUnreadable(error);
    }
    this.steps++;
    this.workMs += Math.min(STEP_MS_MAX, clock.nowMs() - beganAtMs);
    if (this.result !== null) this.close();
  }
}
