/**
 * Limits of one shard's state machine. Those marked *shared* affect the results of commands, so every replica
 * of a shard must always use the same values, or replicas diverge. The others concern one replica only.
 * The history, the sessions and the waiting bytes are stated for one of 16 shards: see limit-scale.ts.
 */
import type { HashSeed } from "../store/engine/key-hasher.ts";

export interface CacheOptions {
  /** Changes kept for watchers that resume. Default 1,024. A replica's own. */
  readonly changeHistoryMax: number;
  /** Bytes of keys and values in kept changes; the oldest go first. Default 4 MiB. A replica's own. */
  readonly changeHistoryBytesMax: number;
  /** Open sessions; beyond, the least recently used one is forgotten. Default 4,096. Shared. */
  readonly sessionsMax: number;
  /** Sequences of one session from its low water to its highest; beyond, commands are refused. Default 65,536. Shared. */
  readonly sessionWindowMax: number;
  /**
   * Bytes of the commands that claim keys, or wait behind those that do; beyond, a command that would have to wait is refused. Default 64 MiB.
   * Shared.
   */
  readonly waitingBytesMax: number;
  /** Keys the hash index, so that clients cannot choose colliding keys. A replica's own. */
  readonly hashSeed: HashSeed;
  /** Called during long work that cannot pause. It must not use the shard. A replica's own. @see TurnNotes.progress */
  readonly onProgress: (expectedMs?: number) => void;
  /** Called before the ordered index is begun. Returns whether it may take `bytes`. A replica's own. */
  readonly reserveIndex: (bytes: number) => boolean;
}

export const DEFAULT_CACHE_OPTIONS: CacheOptions = Object.freeze({
  changeHistoryMax: 1_024,
  changeHistoryBytesMax: 4 * 1024 * 1024,
  sessionsMax: 4_096,
  sessionWindowMax: 65_536,
  waitingBytesMax: 64 * 1024 * 1024,
  hashSeed: [0, 0] as const,
  onProgress: () => {},
  reserveIndex: () => true,
});

/** Fills in defaults and validates. Throws `RangeError` naming the option. */
export function resolveCacheOptions(given: Partial<CacheOptions> = {}): CacheOptions {
  const options: CacheOptions = { ...DEFAULT_CACHE_OPTIONS, ...given };
  const { hashSeed: _, onProgress: __, reserveIndex: ___, ...limits } = options;
  for (const [name, value] of Object.entries(limits)) {
    if (!Number.isSafeInteger(value) || value < 1) {
      throw new RangeError(`cache option ${name} must be an integer >= 1, got ${value}`);
    }
  }
  return Object.freeze(options);
}
