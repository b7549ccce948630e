/**
 * What one reader gets of the shards that this node led when he asked: first the keys of each, then every effect since.
 *
 * Why nothing is missing and nothing comes twice: the snapshot of a shard and the recording of its effects begin in the same turn,
 * between two entries, and a replica applies committed entries only, each once and in order, whether it goes on leading or not.
 * If the replica goes or is overwritten, the feed ends for good, and its reader begins anew.
 */
import { CremaError } from "../../../foundation/base/errors.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import type { Clock } from "../../../foundation/ports/clock.ts";
import { libraryText } from "../../../storage/rdb/libraries-dump.ts";
import { PIECE_BYTES, RdbKeys } from "../../../storage/rdb/rdb-file.ts";
import type { CacheMachine } from "../../../storage/shard/cache-machine.ts";
import type { Effect, EffectListener, EffectSetting } from "../../../storage/shard/effects/effect.ts";
import type { ShardSnapshotSource } from "../../../storage/shard/snapshot/snapshot-source.ts";
import type { FeedContent } from "../redis-feed/feed.ts";
import { BACKLOG_BYTES_MAX, FeedBacklog } from "../redis-feed/feed-backlog.ts";

/** Of one answer. */
const READ_BYTES_MAX = 512 * 1024;
/** A question for effects is answered after so long, if need be with none. */
const QUIET_MS = 1_000;
/** A replica that has known no leader for so long may be far behind. */
export const LEADERLESS_MS_MAX = 15_000;

/** A shard that is fed from here. */
export interface FedShard {
  readonly shard: ShardId;
  readonly cache: CacheMachine;
  readonly setting: EffectSetting;
  /** Whether `cache` still is the replica on this node. */
  readonly isHeld: () => boolean;
  readonly hasLeader: () => boolean;
}

interface Followed extends FedShard {
  readonly stop: () => void;
  ledAtMs: number;
}

export class ServedFeed implements EffectListener {
  /** When its reader was last heard of. */
  askedAtMs: number;
  readonly #clock: Clock;
  readonly #followed: Followed[] = [];
  #backlog = new FeedBacklog();
  /** The shard whose keys are being read. */
  #keys: {
    readonly snapshot: ShardSnapshotSource;
    readonly pieces: Iterator<string, void>;
    rest: string;
  } | null = null;
  /** Answers the question that waits for effects. */
  #wake: (() => void) | null = null;
  /** Why it has ended; null: it goes on. */
  #failure: CremaError | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.askedAtMs = clock.nowMs();
  }

  /** From this very moment. */
  begin(fed: FedShard, content: FeedContent): void {
    if (content !== "keys" && fed.cache.recordsUntilMs !== 0) this.lost("the cluster was upgraded");
    if (fed.cache.splitter.count !== 0) this.lost(`shard ${fed.shard} has split`);
    this.check();
    this.#keys?.snapshot.close();
    const snapshot = content === "effects" ? null : fed.cache.beginWholeSnapshot();
    this.#keys = snapshot && { snapshot, pieces: shardPieces(snapshot, fed.setting), rest: "" };
    if (content === "keys") return;
    const stop = fed.cache.followEffects(fed.setting, this);
    this.#followed.push({ ...fed, stop, ledAtMs: this.#clock.nowMs() });
  }

  /** Some more of the keys of the shard that was begun last, perhaps nothing; null: that was all. */
  nextKeys(): string | null {
    if (this.#failure !== null) throw this.#failure;
    const keys = this.#keys;
    const text = keys === null ? undefined : keys.rest || keys.pieces.next().value;
    if (keys === null || text === undefined) {
      this.#keys = null;
      return null;
    }
    keys.rest = text.slice(READ_BYTES_MAX);
    return text.slice(0, READ_BYTES_MAX);
  }

  /** Some more effects, never at once; none if there were none for a while. */
  async nextEffects(): Promise<string> {
    await new Promise<void>((resolve) => {
      const timer = this.#clock.setTimer(QUIET_MS, () => this.#answer());
      this.#wake = () => {
        timer.cancel();
        resolve();
      };
      // Not at once: a reader in this process would leave nobody else a turn.
      if (!this.#backlog.isEmpty || this.#failure !== null) this.#clock.defer(() => this.#answer());
    });
    if (this.#failure !== null) throw this.#failure;
    return this.#backlog.read(READ_BYTES_MAX);
  }

  /** Throws unless all effects come, and will. */
  check(): void {
    const nowMs = this.#clock.nowMs();
    for (const followed of this.#followed) {
      if (followed.hasLeader()) followed.ledAtMs = nowMs;
      if (!followed.isHeld()) this.lost(`shard ${followed.shard} has moved or was restored from a snapshot`);
      else if (nowMs - followed.ledAtMs > LEADERLESS_MS_MAX)
        this.lost(`shard ${followed.shard} has no leader`);
    }
    if (this.#failure !== null) throw this.#failure;
  }

  take(effects: readonly Effect[]): void {
    if (this.#failure !== null) return;
    this.#backlog.add(effects);
    if (this.#backlog.bytes > BACKLOG_BYTES_MAX)
      this.lost(`the change backlog exceeded ${BACKLOG_BYTES_MAX} bytes`);
    else this.#answer();
  }

  lost(reason: string): void {
    if (this.#failure !== null) return;
    this.#failure = new CremaError("CREMA_WATCH_LAGGED", reason, { retryable: true });
    this.#backlog = new FeedBacklog();
    this.#answer();
    // Not from within an entry.
    this.#clock.defer(() => {
      this.#keys?.snapshot.close();
      this.#keys = null;
      for (const { stop } of this.#followed.splice(0)) stop();
    });
  }

  /** The answer is made when the present piece of work is over, and leaves together with those to the writers. */
  #answer(): void {
    this.#wake?.();
    this.#wake = null;
  }
}

interface DumpSetting {
  readonly tellsLibraries: boolean;
  /** Converts a machine time into milliseconds since 1970. */
  readonly wallMsOf: (machineMs: number) => number;
}

/**
 * Encodes the snapshot of one shard as part of an RDB file, for clusters that have no change stream yet.
 *
 * Yields one shard's part of the file, in pieces that are quick to produce and may be empty. `snapshot` must deliver each
 * collection in one record.
 */
function* shardPieces(snapshot: ShardSnapshotSource, setting: DumpSetting): Generator<string, void> {
  const keys = new RdbKeys(false);
  for (let chunk = snapshot.next(PIECE_BYTES); chunk !== null; chunk = snapshot.next(PIECE_BYTES)) {
    for (const record of chunk.records) {
      if (record.type === "library" && setting.tellsLibraries) yield keys.take() + libraryText(record.source);
      if (record.type !== "entry") continue;
      const { key, value, expiresAtMs, momentMs } = record;
      yield* keys.add(key, value, expiresAtMs === null ? null : (momentMs ?? setting.wallMsOf(expiresAtMs)));
    }
    yield keys.take();
  }
}
