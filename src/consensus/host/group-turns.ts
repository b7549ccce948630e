/**
 * The turns in which the groups of a node are served: whoever has something to do is marked, and at the end of the event loop's turn all
 * that were marked write together, send together, and apply as long as there is time.
 */

import { release } from "../../foundation/base/buffers/buffer-pool.ts";
import type { GroupId, NodeId } from "../../foundation/base/ids.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import type { TurnNotes } from "../../foundation/scheduler/turn-watch.ts";
import type { GroupWrite, KeptCheckpoint, LogStore } from "../log-store/log-store.ts";
import type { Entry } from "../raft/entry.ts";
import { entryBytes } from "../raft/log.ts";
import type { PersistRequest } from "../raft/ready.ts";
import type { HostProbe } from "./multi-raft-events.ts";
import type { HostOptions } from "./options.ts";
import type { RaftGroup } from "./raft-group.ts";
import { type RaftFrames, RaftOutbox } from "./raft-outbox.ts";
import type { WriteWatch } from "./write-watch.ts";

/** Groups that became dirty again within one turn are served again at most this often before the event loop goes on. */
const ROUNDS_PER_TURN_MAX = 8;
/** The bounds of {@link GroupTurns.graceMs}. A shorter turn endangers no deadline, and a longer one was probably a pause of the process. */
const GRACE_MS = Object.freeze({ min: 500, max: 10_000 });

/** How frames leave this node. */
export interface FrameFlush extends RaftFrames {
  /** A {@link flush} will follow at the end of this turn: what others write until then can leave with it. */
  awaitWriter(): void;
  flush(): void;
}

export interface GroupTurnsParts {
  readonly clock: Clock;
  readonly turns: TurnNotes;
  readonly store: LogStore;
  readonly transport: FrameFlush;
  readonly options: Pick<HostOptions, "applySliceMs">;
  readonly probe: HostProbe | null;
  readonly writes: WriteWatch;
  readonly counters: {
    turns: number;
    writes: number;
    entriesAppended: number;
    messagesSent: number;
    messagesDropped: number;
  };
  /** `node` needs a snapshot of `group`. */
  readonly onSnapshotWanted: (group: GroupId, node: NodeId) => void;
  readonly onWriteTimed: (tookMs: number) => void;
  /** `group` met an error: it is to stop. */
  readonly fail: (group: RaftGroup<unknown>, error: unknown) => void;
}

export class GroupTurns {
  readonly #parts: GroupTurnsParts;
  readonly #outbox: RaftOutbox;
  /** Groups to be served, in the order in which they were marked, each once: {@link RaftGroup.isDirty} says which are here. */
  #dirty: RaftGroup<unknown>[] = [];
  /** The list of the round before, empty: lists that are used again allocate nothing. */
  #served: RaftGroup<unknown>[] = [];
  /** Groups with something to apply for which the last turn had no time. */
  readonly #late = new Set<RaftGroup<unknown>>();
  /** Work that begins the next turn. */
  #preludes: (() => void)[] = [];
  /** Entries that were cut from their logs in this turn. A message in the outbox may still carry them. */
  #cut: (readonly Entry[])[] = [];
  #turnScheduled = false;
  #inTurn = false;
  #closed = false;
  /** The last reading of the clock. A turn renews it only after work that can take long: its preludes, applying entries, or installing a snapshot. */
  #nowMs = 0;
  #isTimingWrite = false;
  #grace = { ms: 0, untilMs: 0 };
  /** Where groups began, which the store has not been told yet. Always empty in memory mode. */
  readonly #beginnings = new Map<GroupId, GroupWrite>();

  constructor(parts: GroupTurnsParts) {
    this.#parts = parts;
    this.#outbox = new RaftOutbox(parts.transport, parts.counters);
  }

  /** Where a group began is written with the first turn that serves it. */
  began(beginning: GroupWrite): void {
    this.#beginnings.set(beginning.group, beginning);
  }

  /** The replica of `group` is gone. */
  forget(group: GroupId): void {
    this.#beginnings.delete(group);
  }

  close(): void {
    this.#closed = true;
    this.#dirty = [];
    this.#late.clear();
  }

  mark(group: RaftGroup<unknown>): void {
    if (!group.isDirty) {
      group.isDirty = true;
      this.#dirty.push(group);
    }
    if (!this.#inTurn) this.#schedule();
  }

  /** Runs `work` at the start of the next turn, so that what it proposes or sends leaves with that turn. */
  before(work: () => void): void {
    this.#preludes.push(work);
    this.#schedule();
  }

  /** Releases the data of entries that a log has dropped, once the messages of this turn have been written. */
  releaseAfterTurn(entries: readonly Entry[]): void {
    this.#cut.push(entries);
    if (!this.#inTurn) this.#releaseCut();
  }

  #releaseCut(): void {
    for (const entries of this.#cut)
      for (const entry of entries) if (entry.kind === "data") release(entry.data);
    this.#cut = [];
  }

  /**
   * Returns the time by which requests may exceed their deadlines at `nowMs`. After a long entry that is the time which it took here: the
   * other replicas need about as long for it, and answer nothing meanwhile.
   */
  graceMs(nowMs: number): number {
    return nowMs < this.#grace.untilMs ? this.#grace.ms : 0;
  }

  #noteOverrun(nowMs: number, overrunMs: number): void {
    if (overrunMs < Math.max(GRACE_MS.min, this.graceMs(nowMs))) return;
    const ms = Math.min(overrunMs, GRACE_MS.max);
    this.#grace = { ms, untilMs: nowMs + ms };
  }

  #schedule(): void {
    if (this.#turnScheduled || this.#inTurn || this.#closed) return;
    this.#turnScheduled = true;
    this.#parts.transport.awaitWriter();
    this.#parts.clock.defer(this.#turn);
  }

  readonly #turn = (): void => {
    this.#turnScheduled = false;
    if (this.#closed) {
      // Others may have written, and wait for it.
      this.#parts.transport.flush();
      return;
    }
    this.#parts.counters.turns++;
    this.#parts.turns.beginsDeferred();
    this.#nowMs = this.#parts.clock.nowMs();
    this.#parts.turns.begins("raft", "", this.#nowMs);
    this.#inTurn = true;
    if (this.#preludes.length > 0) this.#runPreludes();
    const deadlineMs = this.#nowMs + this.#parts.options.applySliceMs;
    let hasWork: boolean;
    for (let round = 0; ; round++) {
      hasWork = this.#dirty.length > 0 || this.#late.size > 0;
      if (!hasWork || round === ROUNDS_PER_TURN_MAX || this.#nowMs > deadlineMs) break;
      this.#round(deadlineMs);
    }
    if (this.#nowMs > deadlineMs) this.#noteOverrun(this.#nowMs, this.#nowMs - deadlineMs);
    this.#outbox.sendAll();
    if (this.#cut.length > 0) this.#releaseCut();
    this.#parts.transport.flush();
    this.#inTurn = false;
    this.#parts.turns.endsDeferred();
    if (hasWork || this.#dirty.length > 0 || this.#preludes.length > 0) this.#schedule();
  };

  #runPreludes(): void {
    const preludes = this.#preludes;
    this.#preludes = [];
    for (const work of preludes) work();
    this.#nowMs = this.#parts.clock.nowMs();
  }

  #round(deadlineMs: number): void {
    const dirty = this.#dirty;
    this.#dirty = this.#served;
    for (const group of dirty) group.isDirty = false;
    const writes: GroupWrite[] = [];
    const receipts: Receipt[] = [];
    for (const group of dirty) {
      if (group.closed) continue;
      try {
        this.#collect(group, writes, receipts);
      } catch (error) {
        this.#parts.fail(group, error);
      }
    }
    if (writes.length > 0) {
      this.#write(writes, receipts);
      // The sync overlaps with applying and sending.
      this.#parts.store.startWriting?.();
    }
    if (this.#late.size > 0) {
      const late = [...this.#late];
      this.#late.clear();
      this.#apply(late, deadlineMs);
    }
    this.#apply(dirty, deadlineMs);
    dirty.length = 0;
    this.#served = dirty;
  }

  /** Applies what `groups` have, as long as there is time. A group that finds none is first in the next turn. */
  #apply(groups: readonly RaftGroup<unknown>[], deadlineMs: number): void {
    for (const group of groups) {
      if (!group.hasWorkToApply) continue;
      if (this.#nowMs > deadlineMs) {
        this.#late.add(group);
        continue;
      }
      try {
        if (!group.applyUntil(deadlineMs) || group.raft.hasReady()) this.mark(group);
      } catch (error) {
        this.#parts.fail(group, error);
      }
      this.#nowMs = this.#parts.clock.nowMs();
    }
  }

  #collect(group: RaftGroup<unknown>, writes: GroupWrite[], receipts: Receipt[]): void {
    group.beginTurn();
    let taken = this.#takeReady(group);
    if (!this.#parts.store.durable) {
      // In memory mode the log itself is the medium, so its acknowledgements need not wait for another round.
      for (; taken !== null && !group.closed; taken = this.#takeReady(group)) {
        this.#parts.counters.writes++;
        group.raft.persisted(taken.persist.receipt);
      }
      return;
    }
    const beginning = this.#beginnings.size === 0 ? null : this.#takeBeginning(group.id);
    if (taken === null && beginning === null) return;
    const persist = taken?.persist;
    const entries = persist?.entries ?? [];
    const installed = persist?.snapshot ?? null;
    let bytes = 0;
    for (const entry of entries) bytes += entryBytes(entry);
    if (taken !== null) group.appended(bytes);
    writes.push({
      group: group.id,
      base: installed ?? beginning?.base ?? null,
      checkpoint: (installed === null ? beginning : taken)?.checkpoint ?? null,
      entries,
      hardState: persist?.hardState ?? beginning?.hardState ?? null,
    });
    receipts.push({ group, receipt: persist?.receipt ?? 0 });
  }

  /** Does what the core of `group` asks for, except writing. Returns what is to be written, or null. */
  #takeReady(group: RaftGroup<unknown>): Unwritten | null {
    const ready = group.raft.ready();
    this.#parts.probe?.ready(group, ready);
    const checkpoint = group.takeReady(ready);
    for (const message of ready.messages)
      if (!group.acks.isRepeated(message)) this.#outbox.post(group.id, message);
    for (const node of ready.snapshotsWanted) this.#parts.onSnapshotWanted(group.id, node);
    // `ready()` leaves only committed entries behind, for which applying checks again. A listener of a rare event may have used the core.
    const hadEvents =
      ready.leadership !== null ||
      ready.configuration !== null ||
      ready.snapshotsWanted.length > 0 ||
      ready.readsLost.length > 0;
    if (hadEvents && group.raft.hasReady()) this.mark(group);
    const { persist } = ready;
    if (persist === null) return null;
    this.#parts.counters.entriesAppended += persist.entries.length;
    if (persist.snapshot !== null) this.#nowMs = this.#parts.clock.nowMs();
    return { persist, checkpoint };
  }

  #takeBeginning(id: GroupId): GroupWrite | null {
    const beginning = this.#beginnings.get(id) ?? null;
    this.#beginnings.delete(id);
    return beginning;
  }

  #write(writes: readonly GroupWrite[], receipts: readonly Receipt[]): void {
    this.#parts.counters.writes++;
    this.#parts.writes.given();
    const { clock, store } = this.#parts;
    const beganMs = this.#isTimingWrite ? null : clock.nowMs();
    if (beganMs !== null) this.#isTimingWrite = true;
    store.write(writes, (error) => {
      if (beganMs !== null) {
        this.#isTimingWrite = false;
        this.#parts.onWriteTimed(clock.nowMs() - beganMs);
      }
      this.#parts.writes.confirmed();
      for (const { group, receipt } of receipts) {
        if (group.closed) continue;
        if (error !== null) {
          this.#parts.fail(group, error);
          continue;
        }
        if (receipt === 0) continue;
        try {
          group.raft.persisted(receipt);
        } catch (thrown) {
          this.#parts.fail(group, thrown);
        }
        if (group.raft.hasReady()) this.mark(group);
      }
    });
  }
}

/** What a write of the store confirms; 0: only where the group began. */
interface Receipt {
  readonly group: RaftGroup<unknown>;
  readonly receipt: number;
}

/** What a core wants written, and what the store keeps of a snapshot that it has installed. */
interface Unwritten {
  readonly persist: PersistRequest;
  readonly checkpoint: KeptCheckpoint | null;
}
