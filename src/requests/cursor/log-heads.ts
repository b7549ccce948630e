/**
 * How far the log of each shard has come, as its leader has confirmed. A cursor that has reached a head has everything that was acknowledged
 * before the head was requested.
 * @see docs/decisions/0077-log-cursor.md
 */
import { isHex64, type NodeId, SHARDS_MAX, type ShardId } from "../../foundation/base/ids.ts";
import { WireError } from "../../foundation/encoding/wire-error.ts";

/** The call by which a client gets the heads of all shards from any member. Needs `SINCE.logHeads`. */
export const METHOD_HEADS = "log.heads";
/** A round returns the heads that it has after this time. */
export const ROUND_MS_MAX = 1_500;

export interface LogHead {
  readonly shard: ShardId;
  /** The number of shards that this shard is one of. It may be 0 if the shard has never split or merged. */
  readonly shardCount: number;
  /** The revision of the last change of a key. */
  readonly revision: number;
  /** The sequence of the last entry. It is 0 before cluster version 7. */
  readonly sequence: number;
  /** The leader is unknown before cluster version 7. */
  readonly leader: NodeId | null;
}

/** The result of one round. It omits the shards whose leaders were not confirmed in time. */
export class LogHeads {
  readonly all: readonly LogHead[];
  readonly #byShard: ReadonlyMap<number, LogHead>;
  readonly #shardCounts: ReadonlySet<number>;

  constructor(all: readonly LogHead[] = []) {
    this.all = all;
    this.#byShard = new Map(all.map((head) => [head.shard, head]));
    this.#shardCounts = new Set(all.map(({ shardCount }) => shardCount));
  }

  /** Returns the head of `shard`. For a child that has merged, or has not split off yet, returns the head of the shard that has its keys. */
  holderOf(shard: ShardId): LogHead | undefined {
    const own = this.#byShard.get(shard);
    if (own !== undefined) return own;
    for (const count of this.#shardCounts) {
      const head = this.#byShard.get(shard % count);
      if (head?.shardCount === count) return head;
    }
    return undefined;
  }

  /** Returns whether the round has confirmed each of `shardCount` shards. */
  covers(shardCount: number): boolean {
    for (let shard = 0; shard < shardCount; shard++) if (!this.#byShard.has(shard)) return false;
    return true;
  }
}

export interface HeadSource {
  /**
   * Returns heads that were confirmed after this call began. It resolves within a few seconds, with fewer heads if leaders are unreachable.
   * A member waits at most `waitMs` for its peers. The result is null if this process lacks the right to ask, which happens only before cluster version 7.
   */
  ask(waitMs?: number): Promise<LogHeads | null>;
}

/** Encodes `head` as the value of a call. */
export function packHead({ shard, shardCount, revision, sequence, leader }: LogHead): readonly unknown[] {
  return [shard, shardCount, revision, sequence, leader];
}

/** Decodes the result of {@link packHead}. Throws `WireError` if it is malformed. */
export function unpackHead(value: unknown): LogHead {
  const [shard, shardCount, revision, sequence, leader] = listOf(value);
  const isValid =
    [shard, shardCount, revision, sequence].every(
      (each) => Number.isSafeInteger(each) && Number(each) >= 0,
    ) &&
    Number(shard) < SHARDS_MAX &&
    Number(shardCount) <= SHARDS_MAX &&
    typeof leader === "string" &&
    isHex64(leader);
  if (!isValid) throw new WireError("malformed head of a log", 0);
  return { shard, shardCount, revision, sequence, leader } as LogHead;
}

/** Returns `value` if it is an array. Throws `WireError` otherwise. */
export function listOf(value: unknown): readonly unknown[] {
  if (!Array.isArray(value)) throw new WireError("malformed heads of logs", 0);
  return value;
}
