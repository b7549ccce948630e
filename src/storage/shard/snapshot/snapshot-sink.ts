/**
 * Builds a shard from the chunks of a snapshot, beside the current one, and replaces that when it is
 * complete. The chunks come from another node, so anything out of order is an error of that snapshot and
 * leaves the shard unchanged.
 */

import { unreachable } from "../../../foundation/base/assert.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import type { ClockMarks } from "../../store/clock-marks.ts";
import type { Entry, Keyspace } from "../../store/keyspace.ts";
import { type Collection, collectionKindOf, kindOf } from "../../store/value-table.ts";
import type { WaitRecord } from "../blocking/wait-line.ts";
import { ChangeHistory } from "../change-history.ts";
import { LockTable } from "../locks/lock-table.ts";
import { createCopyState } from "../merge/child-copy.ts";
import { type MergeState, NO_MERGES } from "../merge/merge-state.ts";
import type { CacheOptions } from "../options.ts";
import type { ShardPlacement } from "../placement/shard-placement.ts";
import { ErrorReply } from "../reply.ts";
import { LibraryStore } from "../scripts/library-store.ts";
import type { Library } from "../scripts/script-runner.ts";
import { ScriptStore } from "../scripts/script-store.ts";
import { Session, WINDOW_SCALE } from "../sessions/session.ts";
import { SessionTable } from "../sessions/session-table.ts";
import type { ChildCopy, ShardState } from "../shard-state.ts";
import { NO_SPLITS, type SplitState } from "../split/split-state.ts";
import { AbsenceMarks } from "../transactions/absence-marks.ts";
import type { TwoPhaseParticipant } from "../transactions/two-phase-participant.ts";
import type {
  SnapshotBlock,
  SnapshotChunk,
  SnapshotEnd,
  SnapshotEntry,
  SnapshotHeader,
  SnapshotLibrary,
  SnapshotMore,
  SnapshotRecord,
  SnapshotReply,
  SnapshotSession,
  TransactionRecord,
} from "./snapshot-record.ts";

type Transactions = Pick<TwoPhaseParticipant, "restore">;

/** Takes the chunks of one snapshot in order. Without `finish` it changes nothing. */
export class ShardSnapshotSink {
  readonly #shard: ShardState;
  readonly #transactions: Transactions;
  readonly #options: CacheOptions;
  readonly #keyspace: Keyspace;
  readonly #sessions: SessionTable;
  readonly #underWay: TransactionRecord[] = [];
  readonly #waits: WaitRecord[] = [];
  readonly #locks: LockTable;
  readonly #absences = new AbsenceMarks();
  readonly #scripts = new ScriptStore();
  readonly #libraries: Library[] = [];
  #chunks = 0;
  #header: SnapshotHeader | null = null;
  #marks: ClockMarks | null = null;
  #recordsUntilMs = 0;
  #placement: ShardPlacement | null = null;
  #split: SplitState = NO_SPLITS;
  #merge: MergeState = NO_MERGES;
  #childCopy: ChildCopy | null = null;
  /** Takes the records of the child's copy, until their end. */
  #copySink: ShardSnapshotSink | null = null;
  #session: Session | null = null;
  #lastSequence = 0;
  #lastCreated = 0;
  /** The entry that came last, for what may follow of it. */
  #entry: Entry | null = null;
  #key = "";
  #ended = false;

  constructor(shard: ShardState, transactions: Transactions) {
    this.#shard = shard;
    this.#transactions = transactions;
    this.#options = shard.options;
    this.#keyspace = shard.keyspace.createEmpty();
    this.#locks = new LockTable(shard);
    this.#sessions = new SessionTable(shard.options.sessionsMax);
  }

  /** Takes the next chunk. Throws `CREMA_PROTOCOL` if it does not follow the previous one. */
  write(chunk: SnapshotChunk): void {
    if (chunk.sequence !== this.#chunks) {
      throw damaged(`expected chunk ${this.#chunks}, got chunk ${chunk.sequence}`);
    }
    for (const record of chunk.records) this.#take(record);
    // Not counted before, so that nothing can follow a chunk that failed.
    this.#chunks++;
    (this.#copySink ?? this).#keyspace.maintain();
  }

  /** Replaces the shard's whole state. Throws `CREMA_PROTOCOL` when the snapshot is not complete. */
  finish(): void {
    const header = this.#header;
    if (header === null || !this.#ended) throw damaged("it is truncated");
    const shard = this.#shard;
    shard.keyspace = this.#keyspace;
    shard.sessions = this.#sessions;
    this.#transactions.restore(this.#underWay);
    shard.locks = this.#locks;
    shard.absences = this.#absences;
    shard.scripts = this.#scripts;
    shard.libraries = new LibraryStore(this.#libraries);
    shard.machineTimeMs = header.machineTimeMs;
    shard.clockMarks = this.#marks;
    shard.recordsUntilMs = this.#recordsUntilMs;
    shard.merge = this.#merge;
    shard.childCopy = this.#childCopy;
    shard.place(this.#placement);
    shard.split = this.#split;
    shard.appliedIndex = header.appliedIndex;
    shard.lastChanges.replacedAll(header.revision);
    shard.marksCompleteSinceMs = header.machineTimeMs;
    shard.waits.restore(this.#waits);
    const { changeHistoryMax, changeHistoryBytesMax } = this.#options;
    shard.history = new ChangeHistory(changeHistoryMax, changeHistoryBytesMax, header.revision);
  }

  #take(record: SnapshotRecord): void {
    if (this.#ended) throw damaged("records follow its end");
    if (this.#copySink !== null) {
      this.#takeOfCopy(this.#copySink, record);
      return;
    }
    if ((this.#header === null) !== (record.type === "header")) throw damaged("its header is not first");
    switch (record.type) {
      case "header":
        this.#header = record;
        this.#sessions.restoreLastId(record.lastSessionId);
        return;
      case "clock":
        this.#marks = record.marks;
        return;
      case "placement":
        this.#placement = record.placement;
        return;
      case "splits":
        this.#split = record.state;
        return;
      case "merges":
        this.#merge = record.state;
        return;
      case "child-copy":
        this.#childCopy = { state: createCopyState(this.#shard, 0), progress: record.progress };
        this.#copySink = new ShardSnapshotSink(this.#childCopy.state, { restore() {} });
        return;
      case "recording":
        this.#recordsUntilMs = record.untilMs;
        return;
      case "script":
        this.#scripts.restore(record);
        return;
      case "library":
        this.#takeLibrary(record);
        return;
      case "session":
        this.#takeSession(record);
        return;
      case "reply":
        this.#takeReply(record);
        return;
      case "claim":
      case "staged":
      case "decision":
        if (this.#keyspace.size > 0) throw damaged("a transaction follows an entry");
        this.#underWay.push(record);
        return;
      case "wait":
        if (this.#keyspace.size > 0) throw damaged("a blocked client follows an entry");
        this.#waits.push(record);
        return;
      case "tokens":
      case "lock":
      case "lease":
        this.#locks.restore(record);
        return;
      case "absence":
        this.#absences.set(record.key, record.mark);
        return;
      case "entry":
        this.#takeEntry(record);
        return;
      case "more":
        this.#takeMore(record);
        return;
      case "block":
        this.#takeBlock(record);
        return;
      case "end":
        this.#takeEnd(record);
        return;
      default:
        unreachable(record);
    }
  }

  #takeOfCopy(sink: ShardSnapshotSink, record: SnapshotRecord): void {
    if (record.type === "child-copy") throw damaged("the copy of a child has a copy");
    sink.#take(record);
    if (record.type !== "end") return;
    sink.finish();
    this.#copySink = null;
  }

  #takeLibrary({ source }: SnapshotLibrary): void {
    const library = this.#shard.runner.readLibrary(source);
    if (library instanceof ErrorReply) throw damaged(`invalid function library: ${library.text}`);
    this.#libraries.push(library);
  }

  #takeSession(record: SnapshotSession): void {
    if (this.#keyspace.size > 0) throw damaged("a session follows an entry");
    if (record.id <= (this.#session?.id ?? 0) || record.id > this.#sessions.lastId) {
      throw damaged(`session ${record.id} is out of order`);
    }
    const session = new Session(record.id, record.node, record.boot, record.lastUsedIndex);
    session.acknowledge(record.lowWater);
    session.layoutVersion = record.layoutVersion ?? 0;
    this.#sessions.restore(session);
    this.#session = session;
    this.#lastSequence = record.lowWater - 1;
  }

  #takeReply(record: SnapshotReply): void {
    const session = this.#session;
    if (session === null || this.#keyspace.size > 0) throw damaged("a reply belongs to no session");
    if (
      record.sequence <= this.#lastSequence ||
      record.sequence - session.lowWater >= this.#options.sessionWindowMax * WINDOW_SCALE
    ) {
      throw damaged(`reply ${record.sequence} of session ${session.id} is out of order`);
    }
    this.#lastSequence = record.sequence;
    session.remember(record.sequence, record.reply);
  }

  #takeEntry(record: SnapshotEntry): void {
    this.#checkLast();
    const { key, value, version, createdRevision, expiresAtMs } = record;
    if (createdRevision <= this.#lastCreated || createdRevision > (this.#header?.revision ?? 0)) {
      throw damaged(`the key created at revision ${createdRevision} is out of order`);
    }
    if (this.#keyspace.has(key)) throw damaged("duplicate key");
    this.#lastCreated = createdRevision;
    const entry = this.#keyspace.insert(
      key,
      // What follows of a collection is added to it, not to the record.
      kindOf(value).freeze(value),
      version,
      createdRevision,
      this.#shard.meter?.fresh() ?? 0,
    );
    this.#keyspace.markOffHeap(entry);
    if (expiresAtMs !== null) this.#keyspace.setExpiry(key, entry, expiresAtMs, record.momentMs);
    this.#entry = entry;
    this.#key = key;
  }

  #takeBlock(block: SnapshotBlock): void {
    this.#checkLast();
    this.#entry = null;
    const heat = this.#shard.meter?.fresh() ?? 0;
    this.#lastCreated = this.#keyspace.loadBlock(block, this.#header?.revision ?? 0, heat);
  }

  #takeMore({ value }: SnapshotMore): void {
    const before = this.#entry;
    const kind = collectionKindOf(value);
    if (before !== null) this.#keyspace.willChange(this.#key, before);
    if (before === null || !kind.is(before.value)) throw damaged("members belong to no collection");
    const bytesBefore = before.valueBytes;
    kind.join(before.value, value);
    this.#keyspace.changed(this.#key, before, bytesBefore, before.version);
  }

  /** What follows the last entry does not belong to it. */
  #checkLast(): void {
    if (this.#entry === null || this.#entry.isString) return;
    const value = this.#entry.value as Collection;
    if (collectionKindOf(value).isWhole?.(value) === false)
      throw damaged("members of a collection are missing");
  }

  #takeEnd(record: SnapshotEnd): void {
    this.#checkLast();
    if (record.sessions !== this.#sessions.size || record.entries !== this.#keyspace.size) {
      throw damaged(
        `it declares ${record.sessions} sessions and ${record.entries} keys, but contains ${this.#sessions.size} and ${this.#keyspace.size}`,
      );
    }
    this.#ended = true;
  }
}

function damaged(how: string): CremaError {
  return new CremaError("CREMA_PROTOCOL", `the snapshot cannot be restored: ${how}`, { retryable: true });
}
