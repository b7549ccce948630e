/** How a lane finds the leader of its shard: from what this node knows, or by asking the shard's replicas in turn. */
import { groupOfShard, type NodeId, type ShardId } from "../../foundation/base/ids.ts";
import type { LogOp } from "../../storage/shard/log-op.ts";
import { commandBytes } from "../replica/request-limits.ts";
import type { LaneDeps } from "./lane-deps.ts";

/** Routes tried at once one after the other; then the lane waits for news or the next sweep. */
const HOPS_AT_ONCE_MAX = 3;
/** Sweeps without any answer, while requests are in flight, until the leader is doubted. */
const SILENT_SWEEPS_MAX = 12;
/** After so many, and again and again, another replica is asked who leads: a node without one hears of a new leader late. */
const CALM_SWEEPS = 4;
/** Each so many bytes or steps of a request lengthen both waits by their usual time. */
const SLOWDOWN = Object.freeze({ bytes: 1024 * 1024, steps: 2_000 });

export class LeaderSearch {
  readonly #shard: ShardId;
  readonly #node: LaneDeps;
  #hopsAtOnce = 0;
  #silentSweeps = 0;
  #slowdown = 1;
  #probes = 0;

  constructor(shard: ShardId, node: LaneDeps) {
    this.#shard = shard;
    this.#node = node;
  }

  /** Whom to send to: this node when it leads, else the leader it has heard of when the link is up. */
  route(): NodeId | null {
    const { self, shards, leaders } = this.#node;
    if (shards.group(this.#shard)?.isLeader === true) return self;
    const { leader } = leaders.get(groupOfShard(this.#shard));
    if (leader === null || leader === self) return null;
    return this.#node.channel(leader) === null ? null : leader;
  }

  /** The next replica to ask, other than this node and `except`. */
  nextReplica(except: NodeId | null): NodeId | undefined {
    const others = this.#node
      .replicas(this.#shard)
      .filter((node) => node !== this.#node.self && node !== except);
    return others[this.#probes++ % Math.max(1, others.length)];
  }

  /** Counts a change of route. Returns whether it may be followed at once. */
  mayHop(): boolean {
    return this.#hopsAtOnce++ < HOPS_AT_ONCE_MAX;
  }

  onReply(): void {
    this.#hopsAtOnce = 0;
    this.#silentSweeps = 0;
  }

  onSweep(): void {
    this.#hopsAtOnce = 0;
  }

  /** `leader` has answered nothing since the last sweep. Now and then this calls `askAnother`, and later reports the leader. */
  onSilence(leader: NodeId, oldest: LogOp | null, askAnother: () => void): void {
    if (++this.#silentSweeps === CALM_SWEEPS) this.#slowdown = slowdownFor(oldest);
    if (this.#silentSweeps % (CALM_SWEEPS * this.#slowdown) === 0) askAnother();
    if (this.#silentSweeps < SILENT_SWEEPS_MAX * this.#slowdown) return;
    this.#silentSweeps = 0;
    this.#node.leaderSilent(this.#shard, leader);
  }
}

/** A large request takes long to answer, and sending it again would delay the answer further. */
function slowdownFor(command: LogOp | null): number {
  if (command === null) return 1;
  const steps = "steps" in command ? command.steps.length : 0;
  return 1 + Math.floor(commandBytes(command) / SLOWDOWN.bytes + steps / SLOWDOWN.steps);
}
