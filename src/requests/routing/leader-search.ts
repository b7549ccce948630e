/** Finds the leader of a lane's shard: from what this node knows, or by asking the shard's replicas in turn. */
import { groupOfShard, type NodeId, type ShardId } from "../../foundation/base/ids.ts";
import type { LogOp } from "../../storage/shard/log-op.ts";
import { commandBytes } from "../replica/request-limits.ts";
import type { LaneDeps } from "./lane-deps.ts";

/** The number of routes that are tried without a pause. The lane then waits for a leader update or the next sweep. */
const HOPS_AT_ONCE_MAX = 3;
/** The number of sweeps without a reply, while requests are in flight, after which the leader is reported as silent. */
const SILENT_SWEEPS_MAX = 12;
/** Another replica is asked for the leader every so many silent sweeps, because a node without a replica learns of elections late. */
const PROBE_EVERY_SWEEPS = 4;
/** Each multiple of these bytes or steps in a request extends the waits for a silent leader by their base length. */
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

  /** Returns the destination of requests: this node if it leads, or the known leader if its link is up, or null. */
  route(): NodeId | null {
    const { self, shards, leaders } = this.#node;
    if (shards.group(this.#shard)?.isLeader === true) return self;
    const { leader } = leaders.get(groupOfShard(this.#shard));
    if (leader === null || leader === self) return null;
    return this.#node.channel(leader) === null ? null : leader;
  }

  /** Returns the next replica to ask, other than this node and `except`. */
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

  /** Counts a sweep without a reply from `leader`. Calls `askAnother` periodically, and finally reports the leader as silent. */
  onSilence(leader: NodeId, oldest: LogOp | null, askAnother: () => void): void {
    if (++this.#silentSweeps === PROBE_EVERY_SWEEPS) this.#slowdown = slowdownFor(oldest);
    if (this.#silentSweeps % (PROBE_EVERY_SWEEPS * this.#slowdown) === 0) askAnother();
    if (this.#silentSweeps < SILENT_SWEEPS_MAX * this.#slowdown) return;
    this.#silentSweeps = 0;
    this.#node.leaderSilent(this.#shard, leader);
  }
}

/** Returns the factor by which waits grow for `command`. A large request takes long, and resending it would delay its reply further. */
function slowdownFor(command: LogOp | null): number {
  if (command === null) return 1;
  const steps = "steps" in command ? command.steps.length : 0;
  // The commit of a staged transaction has no steps of its own, but a condition for each of their keys.
  const conditions = "conditions" in command ? command.conditions.length : 0;
  return (
    1 + Math.floor(commandBytes(command) / SLOWDOWN.bytes + Math.max(steps, conditions) / SLOWDOWN.steps)
  );
}
