/**
 * Reads a store from its records, and finds out what was confirmed or where exactly it is damaged. If a
 * group's data is damaged, this node loses that data. Its term, vote and end of log are in the headers and
 * become its tombstone. If a promise may be missing, the whole store is refused, because it must not vote any
 * more.
 */

import { CremaError } from "../../foundation/base/errors.ts";
import type { GroupId } from "../../foundation/base/ids.ts";
import { WireError } from "../../foundation/encoding/wire-error.ts";
import type { Entry } from "../raft/entry.ts";
import type { SnapshotMetadata } from "../raft/messages.ts";
import type { HardState } from "../raft/ready.ts";
import { startingVote, type Tombstone } from "../raft/tombstone.ts";
import { ReplayMemory } from "./replay-memory.ts";
import { type CheckpointAt, endOfLog, type IndexedGroup, StoreIndex } from "./store-index.ts";
import {
  decodeStoreRecord,
  type GroupChange,
  type NodeChange,
  type Section,
  type StoredMachine,
  type StoreRecord,
} from "./store-record.ts";

export interface ReplayedGroup {
  readonly group: GroupId;
  readonly base: SnapshotMetadata;
  readonly machine: StoredMachine;
  readonly hardState: HardState;
  readonly entries: readonly Entry[];
}

/** A group that cannot be opened from this store. */
export interface ReplayDamage {
  readonly group: GroupId;
  /** What is damaged, and where, for people. */
  readonly what: string;
  /** The promises of the lost replica. */
  readonly tombstone: Tombstone;
}

/** A group that opens from an older checkpoint, because the newest one cannot be used. */
export interface ReplayFallback {
  readonly group: GroupId;
  readonly what: string;
}

export interface Replayed {
  readonly node: NodeChange | null;
  readonly groups: readonly ReplayedGroup[];
  readonly tombstones: readonly { readonly group: GroupId; readonly tombstone: Tombstone }[];
  readonly damaged: readonly ReplayDamage[];
  readonly fallbacks: readonly ReplayFallback[];
  /** All kept checkpoints that could be identified, used or not. */
  readonly checkpoints: readonly {
    readonly group: GroupId;
    readonly index: number;
    readonly machine: StoredMachine;
  }[];
}

/** Every record was synced before it was confirmed. */
export const EVERY_RECORD = Number.MAX_SAFE_INTEGER;

/** What is known about a log before it is read. */
export interface Synced {
  /**
   * Records after this one were not synced, so any of them may be missing after a power loss.
   * {@link EVERY_RECORD}: none may be missing.
   */
  readonly to: number;
  /** The first record that is needed; null: the first one that is there. */
  readonly from: number | null;
}

const ALL_SYNCED: Synced = Object.freeze({ to: EVERY_RECORD, from: null });

/** Why `machine` cannot be used; null if it can. */
export type MachineCheck = (machine: StoredMachine) => string | null;

export class StoreReplay {
  readonly index: StoreIndex;
  readonly #records = new Map<number, StoreRecord>();
  readonly synced: Synced;
  readonly #keepsEntries: boolean;
  #isEmpty = true;

  /** Without `keepsEntries`, records that hold only entries are indexed and dropped; {@link StoreReplay.readEntries} reads the needed ones again. */
  constructor(checkpointsKept: number, synced = ALL_SYNCED, keepsEntries = true) {
    this.#keepsEntries = keepsEntries;
    this.index = new StoreIndex(checkpointsKept);
    this.synced = synced;
  }

  /**
   * Adds the next record. Returns false if an unsynced record before it is missing; then this one and all
   * that follow must be discarded. Throws CREMA_STORE_DAMAGED if a synced record is missing, or if nobody can
   * tell which group the damage concerns.
   */
  add(bytes: Uint8Array): boolean {
    const due = this.#isEmpty ? this.synced.from : this.index.lastSequence + 1;
    const record = this.#decode(bytes, due);
    if (due !== null && record.sequence !== due) {
      if (due > this.synced.to) return false;
      throw damaged(`record ${due} is missing: the next record is ${record.sequence}`);
    }
    this.#isEmpty = false;
    if (
      this.#keepsEntries ||
      record.sections.some(({ header }) => header.type !== "group" || header.base !== null)
    )
      this.#records.set(record.sequence, record);
    this.index.note(record.sequence, bytes.length, record.sections);
    return true;
  }

  /** There are no more records. Throws CREMA_STORE_DAMAGED if synced records are missing at the end. */
  end(): void {
    const { to } = this.synced;
    const { lastSequence } = this.index;
    if (to !== EVERY_RECORD && lastSequence < to)
      throw damaged(`record ${lastSequence + 1} is missing, although all records up to ${to} were synced`);
  }

  /**
   * Keeps the entries that follow each group's newest usable checkpoint. `read` yields the records from a sequence on. `check` must answer as it
   * will in {@link StoreReplay.finish}.
   */
  async readEntries(check: MachineCheck, read: (from: number) => AsyncIterable<Uint8Array>): Promise<void> {
    const wanted = new Map<GroupId, { readonly records: Set<number>; readonly memory: ReplayMemory }>();
    let from = Number.POSITIVE_INFINITY;
    for (const [group, { checkpoints, segments }] of this.index.groups) {
      const usable = checkpoints.findLast((each) => typeof this.#checkpoint(group, each, check) !== "string");
      const needed = segments.filter(({ last }) => usable !== undefined && last > usable.base.index);
      const memory = new ReplayMemory(needed.reduce((sum, { bytes }) => sum + bytes, 0));
      wanted.set(group, { records: new Set(needed.map(({ at }) => at)), memory });
      from = Math.min(from, needed[0]?.at ?? from);
    }
    if (from === Number.POSITIVE_INFINITY) return;
    for await (const bytes of read(from)) {
      const { sequence, sections } = this.#decode(bytes, from++);
      const isWhole = this.#records.has(sequence);
      const kept = sections.flatMap((section) => {
        const group = section.header.type === "group" ? wanted.get(section.header.group) : undefined;
        if (group?.records.has(sequence) === true) return [withEntriesIn(group.memory, section)];
        return isWhole ? [section] : [];
      });
      if (kept.length > 0) this.#records.set(sequence, { sequence, sections: kept });
    }
  }

  /** `check` is called for the checkpoints that would be used. Throws CREMA_STORE_DAMAGED. */
  finish(check: MachineCheck): Replayed {
    const groups: ReplayedGroup[] = [];
    const damagedGroups: ReplayDamage[] = [];
    const fallbacks: ReplayFallback[] = [];
    for (const [group, indexed] of this.index.groups) {
      const opened = this.#open(group, indexed, check);
      if (typeof opened === "string") {
        damagedGroups.push({ group, what: opened, tombstone: this.#owed(group, indexed) });
        continue;
      }
      groups.push(opened.replayed);
      if (opened.fallback !== null) fallbacks.push({ group, what: opened.fallback });
    }
    return {
      node: this.#node(),
      groups,
      tombstones: this.index.tombstones(),
      damaged: damagedGroups,
      fallbacks,
      checkpoints: this.#checkpoints(),
    };
  }

  #decode(bytes: Uint8Array, due: number | null): StoreRecord {
    try {
      return decodeStoreRecord(bytes);
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      throw damaged(`record ${due ?? "at the beginning"}: ${error.message}`);
    }
  }

  #node(): NodeChange | null {
    const at = this.index.nodeAt;
    if (at === 0) {
      // Records are dropped from the front only once the node's own data is further behind.
      if (this.index.firstSequence === 1) return null;
      throw damaged("the node's metadata is missing");
    }
    const section = this.#section(at, ({ header }) => header.type === "node");
    const change = section.damaged ? null : section.read();
    if (change?.type !== "node") throw damaged(`record ${at}: the node's metadata`);
    return change;
  }

  /** The newest usable checkpoint with the log after it, or the reason why there is none. */
  #open(
    group: GroupId,
    indexed: IndexedGroup,
    check: MachineCheck,
  ): { readonly replayed: ReplayedGroup; readonly fallback: string | null } | string {
    const wrong: string[] = [];
    for (const checkpoint of [...indexed.checkpoints].reverse()) {
      const found = this.#checkpoint(group, checkpoint, check);
      if (typeof found === "string") {
        wrong.push(found);
        continue;
      }
      const entries = this.#entries(group, indexed, found.base.index);
      if (typeof entries === "string") return [...wrong, entries].join("; ");
      const { base, machine } = found;
      const replayed = { group, base, machine, hardState: indexed.hardState, entries };
      return { replayed, fallback: wrong.length === 0 ? null : wrong.join("; ") };
    }
    return wrong.length === 0 ? "its first record is missing" : wrong.join("; ");
  }

  #checkpoints(): Replayed["checkpoints"] {
    const found: { group: GroupId; index: number; machine: StoredMachine }[] = [];
    for (const [group, { checkpoints }] of this.index.groups)
      for (const checkpoint of checkpoints) {
        const opened = this.#checkpoint(group, checkpoint, () => null);
        if (typeof opened !== "string")
          found.push({ group, index: opened.base.index, machine: opened.machine });
      }
    return found;
  }

  #checkpoint(
    group: GroupId,
    { at, base }: CheckpointAt,
    check: MachineCheck,
  ): { readonly base: SnapshotMetadata; readonly machine: StoredMachine } | string {
    const where = `record ${at}: the checkpoint at index ${base.index}`;
    const section = this.#section(
      at,
      ({ header }) =>
        "group" in header && header.group === group && "base" in header && header.base?.index === base.index,
    );
    if (section.damaged) return `${where} is damaged`;
    const change = section.read();
    if ((change.type !== "group" && change.type !== "checkpoint") || change.base === null)
      return `${where} is not a checkpoint`;
    const reason = check(change.machine);
    return reason === null ? { base: change.base, machine: change.machine } : `${where}: ${reason}`;
  }

  /** The entries after `base`, each from the last record that wrote it. */
  #entries(group: GroupId, { segments }: IndexedGroup, base: number): Entry[] | string {
    const entries: Entry[] = [];
    let next = base + 1;
    for (const segment of segments) {
      if (segment.last < next) continue;
      if (segment.first > next) return `index ${next} is missing before record ${segment.at}`;
      const section = this.#section(segment.at, ({ header }) => isGroup(header, group, segment.first));
      if (section.damaged) return `record ${segment.at}: entries ${next} to ${segment.last} are damaged`;
      const change = section.read() as GroupChange;
      for (const entry of change.entries)
        if (entry.index >= next && entry.index <= segment.last) entries.push(entry);
      next = segment.last + 1;
    }
    return entries;
  }

  #section(at: number, wanted: (section: Section) => boolean): Section {
    const section = this.#records.get(at)?.sections.find(wanted);
    if (section === undefined)
      throw new CremaError("CREMA_INTERNAL", `record ${at} does not hold its section`);
    return section;
  }

  /** Term and vote come from the newest header with them, the end of the log from the headers. */
  #owed(group: GroupId, indexed: IndexedGroup): Tombstone {
    const end = endOfLog(indexed);
    const before = this.index.tombstoneOf(group);
    const further =
      before !== null &&
      (before.lastTerm > end.term || (before.lastTerm === end.term && before.lastIndex > end.index));
    const last = further ? { lastIndex: before.lastIndex, lastTerm: before.lastTerm } : null;
    if (indexed.hardStateAt === 0) throw damaged(`group ${group}: its term and vote are missing`);
    const { term, vote } = startingVote(indexed.hardState, before);
    return { term, vote, lastIndex: last?.lastIndex ?? end.index, lastTerm: last?.lastTerm ?? end.term };
  }
}

/** The section of a group with a copy of its entries, which does not refer to their record. */
function withEntriesIn(memory: ReplayMemory, section: Section): Section {
  if (section.damaged) return section;
  const read = section.read() as GroupChange;
  const entries = read.entries.map((entry) =>
    entry.kind === "data" ? { ...entry, data: memory.keep(entry.data) } : entry,
  );
  const change = { ...read, entries };
  return { header: section.header, bytes: section.bytes, damaged: false, read: () => change };
}

function isGroup(header: Section["header"], group: GroupId, first: number): boolean {
  return header.type === "group" && header.group === group && header.entries > 0 && header.first === first;
}

function damaged(what: string): CremaError {
  return new CremaError("CREMA_STORE_DAMAGED", what);
}
