/**
 * The members for which a leader keeps more of its log than usual. A member that is briefly away keeps its entries while they are
 * cheaper than a snapshot. A member that receives a snapshot, or is about to lose its entries, has a {@link CatchUp}, which paces the
 * writers until the member is level again.
 * @see docs/decisions/0079-catching-up.md
 */
import type { LogIndex, NodeId } from "../../../foundation/base/ids.ts";
import type { Raft } from "../../raft/raft.ts";
import type { MemberProgress } from "../../raft/status.ts";
import type { HostOptions } from "../options.ts";
import type { SnapshotSource, StateMachine } from "../state-machine.ts";
import { CatchUp, offsetOf } from "./catch-up.ts";
import type { CatchUpMemory } from "./catch-up-memory.ts";
import type { CreditSource } from "./credit-source.ts";

/** A member that has slowed the writers counts as slow if it needs another snapshot within this time without having been silent. */
const SLOW_MEMORY_MS = 600_000;
/** After its snapshot, a member is waited for as long as the stream of the snapshot would be. */
const SILENT_MS_MAX = 30_000;
/** Each attempt slows the writers briefly, so repeated ones wait: one step more after each abandoned catch-up but the first. */
const RETRY_DELAY_MS = Object.freeze({ step: 10_000, max: 30_000 });

/** `slowing`: the writers have begun to wait for the member. `abandoned`: the member is too slow, and will need another snapshot. */
export type CatchUpEvent = "slowing" | "abandoned";

export interface LaggingMembersDeps {
  readonly raft: Raft;
  readonly machine: StateMachine<unknown>;
  readonly options: Pick<HostOptions, "logBytesMax">;
  readonly memory: CatchUpMemory;
  readonly creditSources: Set<CreditSource>;
  readonly onEvent: (node: NodeId, event: CatchUpEvent) => void;
}

export class LaggingMembers {
  readonly #deps: LaggingMembersDeps;
  readonly #catchUps = new Map<NodeId, CatchUp>();
  /** The remaining time for which each member is remembered as having slowed the writers. */
  readonly #slowForMs = new Map<NodeId, number>();
  /** The members whose last catch-ups were abandoned: how many, and the remaining time until the next one may begin. */
  readonly #abandoned = new Map<NodeId, { readonly count: number; waitMs: number }>();
  /** The applied index at the previous tick. A distant member of a busy group never holds the very latest entry. */
  #appliedBefore = 0;

  constructor(deps: LaggingMembersDeps) {
    this.#deps = deps;
  }

  get catchUps(): ReadonlyMap<NodeId, CatchUp> {
    return this.#catchUps;
  }

  /** The members that are still behind after a catch-up was abandoned. */
  get abandoned(): Iterable<NodeId> {
    return this.#abandoned.keys();
  }

  /** Whether a member catches up with a shard that is larger than the log of any successor. A copy that has failed before does not count. */
  get hasLongCopy(): boolean {
    const { machine, options } = this.#deps;
    if (this.#catchUps.size === 0 || machine.sizeBytes <= options.logBytesMax) return false;
    return [...this.#catchUps.keys()].some((node) => !this.#abandoned.has(node));
  }

  /** Returns the index after which the log must be kept, or infinity. */
  neededAfter(): number {
    const { raft, memory, machine } = this.#deps;
    let index = Number.POSITIVE_INFINITY;
    for (const { position } of this.#catchUps.values()) index = Math.min(index, position);
    for (const position of raft.memberPositions())
      if (position < index && this.#lagOf(position) <= memory.reachFor(machine.sizeBytes)) index = position;
    return index;
  }

  /** Whether `node` must wait for its next snapshot, because it was too slow for the last ones. */
  isBackingOff(node: NodeId): boolean {
    return (this.#abandoned.get(node)?.waitMs ?? 0) > 0;
  }

  /** Begins the catch-up of `node`, which needs the entries after `index`, and `snapshot` before them unless that is null. */
  begin(node: NodeId, index: LogIndex, snapshot: SnapshotSource | null): CatchUp {
    const { raft, machine, memory, creditSources } = this.#deps;
    this.end(node);
    const catchUp = new CatchUp({
      log: raft,
      machine,
      index,
      snapshot,
      budgetBytes: memory.budgetFor(machine.sizeBytes),
      mayBeSlow: snapshot === null || this.#slowForMs.has(node),
      isRetry: this.#abandoned.has(node),
    });
    this.#catchUps.set(node, catchUp);
    this.#appliedBefore = raft.applied;
    creditSources.add(catchUp);
    return catchUp;
  }

  end(node: NodeId): void {
    const catchUp = this.#catchUps.get(node);
    if (catchUp === undefined) return;
    this.#catchUps.delete(node);
    this.#deps.creditSources.delete(catchUp);
    catchUp.cancel();
  }

  /** Ends all catch-ups, because the leadership has ended. */
  clear(): void {
    for (const node of this.#catchUps.keys()) this.end(node);
    this.#slowForMs.clear();
    this.#abandoned.clear();
  }

  tick(elapsedMs: number): void {
    const { raft, options } = this.#deps;
    const watched = this.#catchUps.size + this.#slowForMs.size + this.#abandoned.size;
    if (watched === 0 && raft.logBytes <= options.logBytesMax) return;
    const { progress } = raft.status();
    for (const [node, abandoned] of this.#abandoned) {
      abandoned.waitMs -= elapsedMs;
      if ((progress.get(node)?.match ?? raft.applied) >= this.#appliedBefore) this.#abandoned.delete(node);
    }
    for (const [node, leftMs] of this.#slowForMs) {
      if (leftMs > 0 && progress.get(node)?.recentActive === true)
        this.#slowForMs.set(node, leftMs - elapsedMs);
      else this.#slowForMs.delete(node);
    }
    for (const [node, catchUp] of this.#catchUps) {
      if (!this.#advance(node, catchUp, progress.get(node), elapsedMs)) this.end(node);
    }
    for (const [node, member] of progress)
      if (!this.#catchUps.has(node) && this.#isFarBehind(member)) this.begin(node, member.match, null);
    this.#appliedBefore = raft.applied;
  }

  /** Returns whether the catch-up continues. */
  #advance(node: NodeId, catchUp: CatchUp, member: MemberProgress | undefined, elapsedMs: number): boolean {
    const { raft, onEvent } = this.#deps;
    if (member === undefined) return false;
    catchUp.ageMs += elapsedMs;
    if (catchUp.phase === "log" && member.match >= catchUp.position) {
      catchUp.position = member.match;
      catchUp.replayedTo(offsetOf(raft, member.match));
      if (member.match >= this.#appliedBefore) return false;
    }
    catchUp.silentMs = member.recentActive ? 0 : catchUp.silentMs + elapsedMs;
    if (catchUp.phase !== "snapshot" && catchUp.silentMs > SILENT_MS_MAX) {
      raft.snapshotFinished(node, false, catchUp.position);
      return false;
    }
    if (catchUp.hasDelayed) {
      catchUp.hasDelayed = false;
      if (!catchUp.hasSlowed) onEvent(node, "slowing");
      catchUp.hasSlowed = true;
      if (catchUp.phase !== "snapshot") this.#slowForMs.set(node, SLOW_MEMORY_MS);
    }
    if (!catchUp.isOverrun) return true;
    const count = this.#abandoned.get(node)?.count ?? 0;
    this.#abandoned.set(node, {
      count: count + 1,
      waitMs: Math.min(RETRY_DELAY_MS.max, count * RETRY_DELAY_MS.step),
    });
    raft.snapshotFinished(node, false, catchUp.position);
    onEvent(node, "abandoned");
    return false;
  }

  /** Whether `member` takes entries, but has used more than half of the lag that the log allows. */
  #isFarBehind({ state, recentActive, match }: MemberProgress): boolean {
    const { raft, memory, machine, options } = this.#deps;
    if (state !== "replicate" || !recentActive || match + 1 < raft.firstIndex) return false;
    const lagBytes = this.#lagOf(match);
    const reachBytes = memory.reachFor(machine.sizeBytes);
    return lagBytes > Math.max(options.logBytesMax, reachBytes / 2) && lagBytes <= reachBytes;
  }

  #lagOf(index: number): number {
    const { raft } = this.#deps;
    return offsetOf(raft, raft.applied) - offsetOf(raft, index);
  }
}
