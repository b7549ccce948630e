/** A node's part in the checks of its own replicas: it computes their digests, and obeys the verdicts. */
import type { RaftGroup } from "../../consensus/host/raft-group.ts";
import type { Member } from "../../fleet/member/member.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import { type ShardId, shardOfGroup } from "../../foundation/base/ids.ts";
import { sleep, type Timer } from "../../foundation/ports/clock.ts";
import type { Background } from "../../foundation/scheduler/background.ts";
import { membersOf } from "../../requests/replica/quarantine/replica-health.ts";
import { ReplicaDigest } from "../../requests/replica/replica-digest.ts";
import type { AppliedEntry } from "../../requests/replica/shard-machine.ts";
import type { ShardService } from "../../requests/replica/shard-service.ts";
import {
  BEGIN,
  type BegunCheck,
  DIGEST,
  type DigestEntry,
  type DigestState,
  VERDICT,
  type Verdict,
} from "./check-calls.ts";

/** The longest time for which a request waits for a running digest. */
const HOLD_MS = 250;
/** A digest gets this share of the memory that a copy of the shard may use, because both can run at once. */
const BUDGET_SHARE = 1 / 2;

export interface DigestingMember extends Member {
  readonly shards: ShardService;
  readonly background: Background;
}

export class OwnDigests {
  readonly counters = { digests: 0, workMs: 0, differences: 0 };
  readonly #node: DigestingMember;
  /** The replicas whose last verdict found a difference and no majority, with the sequence of the first such comparison. */
  readonly #disputed = new WeakMap<RaftGroup<unknown>, number>();

  constructor(node: DigestingMember) {
    this.#node = node;
    node.calls.handle(BEGIN, (shard) => this.begin(shard));
    node.calls.handle(DIGEST, (entry) => this.stateOf(entry));
    node.calls.handle(VERDICT, (verdict) => this.obey(verdict));
  }

  /** Describes the shards of this node whose replicas differ without a majority, or is null. */
  get problem(): string | null {
    const shards = [...this.#node.groups.groups()]
      .filter((group) => this.#disputed.has(group) && membersOf(group).length > 1)
      .map(({ id }) => shardOfGroup(id))
      .sort((left, right) => left - right);
    if (shards.length === 0) return null;
    return `the replicas of shard ${shards.join(", ")} differ, and no majority agrees; see 'crema check-replicas'`;
  }

  /** Begins a digest if the entry that was just applied asks for one. */
  onApplied(shard: ShardId, { index, commands }: AppliedEntry, term: number): void {
    for (const { session, command } of commands)
      if (session === 0 && command.type === "take-digest") this.#start({ shard, index, term });
  }

  /** @see BEGIN */
  async begin(shard: ShardId): Promise<BegunCheck> {
    const { shards, clock } = this.#node;
    const group = shards.group(shard);
    const refusal = (why: string) =>
      new CremaError("CREMA_NOT_READY", `the shard cannot commit an entry (${why})`, { retryable: true });
    if (group?.isReadyLeader !== true) throw refusal("not-leader");
    const begunAt = (index: number): BegunCheck => {
      const { voters, votersOutgoing } = group.raft.configuration;
      return { shard, index, term: group.raft.term, voters, votersOutgoing, members: membersOf(group) };
    };
    if (membersOf(group).length === 1) return begunAt(0);
    let timeout: Timer | undefined;
    return new Promise<BegunCheck>((resolve, reject) => {
      timeout = clock.setTimer(BEGIN.timeoutMs, () => reject(refusal("timeout")));
      shards.takeDigest(group, {
        answered: (_reply, index) => resolve(begunAt(index)),
        dropped: (why) => reject(refusal(why)),
      });
    }).finally(() => timeout?.cancel());
  }

  /** @see DIGEST */
  async stateOf(entry: DigestEntry): Promise<DigestState> {
    const { shards, clock } = this.#node;
    const running = this.#digestAt(entry);
    if (running?.result === null) await Promise.race([running.ended, sleep(clock, HOLD_MS)]);
    const digest = this.#digestAt(entry);
    const group = shards.group(entry.shard);
    const history = {
      restoredAt: shards.machine(entry.shard)?.appliedAfter ?? 0,
      disputedAt: (group && this.#disputed.get(group)) ?? null,
    };
    if (digest !== null) {
      const { result, steps, progress, workMs } = digest;
      return {
        state: result === null ? "hashing" : "done",
        digest: result,
        steps,
        progress,
        workMs,
        ...history,
      };
    }
    const applied = group?.raft.applied ?? 0;
    const position = applied < entry.index ? "behind" : "missed";
    const state = shards.canReadLocally(entry.shard) ? position : "rebuilding";
    return { state, digest: null, steps: applied, progress: 0, workMs: 0, ...history };
  }

  /** Quarantines the replica if it differs from a majority. A verdict on a state that has since been replaced is ignored. */
  obey(verdict: Verdict): void {
    const { shards, nodeId, events } = this.#node;
    const { shard, index, agreeing } = verdict;
    const group = shards.group(shard);
    if (group === undefined || group.isRestoring || this.#digestAt(verdict) === null) return;
    const hasMajority = agreeing.length > 0;
    if (hasMajority) this.#disputed.delete(group);
    else if (this.#disputed.has(group)) return;
    if (agreeing.includes(nodeId)) return;
    if (hasMajority) group.haltAsDiffering(membersOf(group).filter((member) => !agreeing.includes(member)));
    else this.#disputed.set(group, index + (group.machine.sequenceOffset ?? 0));
    this.counters.differences++;
    events.emit({ type: "replica-differs", shard, index, hasMajority });
  }

  #digestAt({ shard, index, term }: DigestEntry): ReplicaDigest | null {
    const digest = this.#node.shards.machine(shard)?.digest;
    return digest?.index === index && digest.term === term ? digest : null;
  }

  #start({ shard, index, term }: DigestEntry): void {
    const { shards, clock, background, groups, log } = this.#node;
    const [group, machine] = [shards.group(shard), shards.machine(shard)];
    // No check waits for an entry that is replayed from the disk.
    if (group === undefined || machine === undefined || index <= group.heldAtStart) return;
    const { sizeBytes } = machine;
    machine.digest?.close();
    const digest = new ReplicaDigest(machine.cache.beginDigestSnapshot(), {
      clock,
      background,
      index,
      term,
      sizeBytes,
      budgetBytes: BUDGET_SHARE * groups.memory.budgetFor(sizeBytes),
      isWanted: () => !group.closed,
      onUnreadable: (error) =>
        log("error", `shard ${shard}: cannot read the state of this replica: ${String(error)}`),
    });
    machine.digest = digest;
    void digest.ended.then(() => {
      if (digest.result !== null) this.counters.digests++;
      this.counters.workMs += digest.workMs;
    });
  }
}
