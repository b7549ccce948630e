/**
 * The cache machine behind the face a Raft group drives: bytes in, replies out, snapshots as checked bytes.
 */

import type {
  MachineRecovery,
  SnapshotSink,
  SnapshotSource,
  StateMachine,
} from "../../consensus/host/state-machine.ts";
import type { KeptCheckpoint } from "../../consensus/log-store/log-store.ts";
import { assert } from "../../foundation/base/assert.ts";
import type { LogIndex } from "../../foundation/base/ids.ts";
import type { Message } from "../../foundation/base/message.ts";
import { STORED_SINCE } from "../../foundation/base/stored-versions.ts";
import { ByteWriter } from "../../foundation/encoding/byte-writer.ts";
import type { TurnWatch } from "../../foundation/scheduler/turn-watch.ts";
import { layoutVersionOf } from "../../foundation/sharding/layout-version.ts";
import { CacheMachine } from "../../storage/shard/cache-machine.ts";
import type { Change, KeyNote } from "../../storage/shard/change.ts";
import type { EntryRules } from "../../storage/shard/current-entry.ts";
import { WHOLE_ENTRY } from "../../storage/shard/entry-steps.ts";
import { NO_COMMANDS, type ShardCommands } from "../../storage/shard/execution/command-table.ts";
import type { SessionOp } from "../../storage/shard/log-op.ts";
import type { CacheOptions } from "../../storage/shard/options.ts";
import type { LateReply, Reply } from "../../storage/shard/reply.ts";
import { NO_RUNNER, type ScriptRunner } from "../../storage/shard/scripts/script-runner.ts";
import type { ShardState } from "../../storage/shard/shard-state.ts";
import type { ChildShardState } from "../../storage/shard/split/shard-splitter.ts";
import { NO_OWN_PARTS, type OwnParts } from "../../storage/shard/transactions/own-parts.ts";
import { encodeClockMarks } from "../../storage/shard-codec/clock-marks-codec.ts";
import { type Batch, decodeBatch, encodeRules } from "../../storage/shard-codec/log-op-codec.ts";
import { decodeSnapshotChunk, encodeSnapshotChunk } from "../../storage/shard-codec/snapshot-codec.ts";
import type { ClockMarks } from "../../storage/store/clock-marks.ts";
import type { HeatMeter } from "../../storage/store/heat.ts";
import { LongPolls } from "./long-polls.ts";
import { HeldChanges } from "./quarantine/held-changes.ts";
import type { ReplicaDigest } from "./replica-digest.ts";

const SLICE_BYTES_USUAL = 72 * 1024;
/** The buffer of a longer slice is not used for the next ones. */
const SLICE_BYTES_KEPT = 128 * 1024;
/** For an entry of short commands. */
export const DECODED_BYTES_PER_MS = 16 * 1024;
const LONG_ENTRY_BYTES = 64 * DECODED_BYTES_PER_MS;
const TRAILER_BYTES_MAX = 32;

/** The state of a machine that was set aside. Only a salvage may read it. */
export interface SetAsideState {
  readonly cache: CacheMachine;
  /** Keys that the failed step had changed. */
  readonly changedKeys: ReadonlySet<string>;
}

/** Records the entries of a replica for the change stream. It is not called while the shard records nothing. */
export interface EntryTap {
  beforeEntry(): void;
  /** Only after an entry that has succeeded. */
  afterEntry(): void;
  /** The state is about to be replaced. */
  stop(): void;
}

/** The commands of a log entry, and their replies in the same order. */
export interface AppliedEntry {
  readonly index: LogIndex;
  readonly commands: readonly SessionOp[];
  readonly replies: readonly (Reply | LateReply)[];
}

/** What the machine of a replica asks of its node, and reports to it. */
export interface ShardHost {
  /** Whether {@link onChange} has a use for changes now. Otherwise it may miss some. */
  isWatched(): boolean;
  /** Whether the bytes of an entry stay unchanged until it has been applied. The frequent operations are then applied from those bytes. */
  readonly hasImmutableEntries: boolean;
  /** @see CacheMachine.countsLoggedReads */
  readonly countsLoggedReads: () => boolean;
  readonly ownParts: OwnParts;
  /** The rules of the entries that this replica proposes as leader; null outside a node. */
  rulesOf(pendingBytes: number): EntryRules | null;
  /** The clock marks for those entries; null: the logged ones are recent enough. */
  marksOf(): ClockMarks | null;
  /** An entry with `commands` is about to be applied. */
  onCommands(commands: readonly SessionOp[]): void;
  /** @see StateMachine.onApplied */
  onApplied(entry: AppliedEntry, term: number): void;
  /** Called for every change in order of revision, when its entry has been applied. */
  onChange(change: Change): void;
  /** As {@link onChange}, for an event of a key that does not change it. */
  onNote(key: string, note: KeyNote): void;
  /** The entry that was just applied has published `messages`, or has split or merged the shard. */
  onMessages(messages: readonly Message[], changesLayout: boolean): void;
  /** The replica has a new state, which does not follow from the entries that it has applied. */
  onRestored(): void;
  /** The state was replaced by a snapshot: revisions may have jumped. */
  onReplaced(): void;
  /** The replica may hold more or less than before: an entry was applied, or a snapshot has replaced it. @see Capacity.changed */
  onHolding(plainBytes: number): void;
  /** @see StateMachine.onLeading */
  onLeading(): void;
  /** The entry that is being applied has split off a child. */
  onSplit(half: ChildShardState): void;
  /** The shard has `layoutVersion` now, or is about to. Called before any reply that follows from that. */
  onLayout(layoutVersion: number): void;
}

/** For a machine outside a node, such as one that is being rebuilt. */
export const NO_HOST: ShardHost = Object.freeze({
  isWatched: () => true,
  hasImmutableEntries: false,
  countsLoggedReads: () => true,
  ownParts: NO_OWN_PARTS,
  rulesOf: () => null,
  marksOf: () => null,
  onCommands() {},
  onApplied() {},
  onChange() {},
  onNote() {},
  onMessages() {},
  onRestored() {},
  onReplaced() {},
  onHolding() {},
  onLeading() {},
  onSplit() {},
  onLayout() {},
});

export interface ShardMachineDeps {
  readonly host?: ShardHost;
  /** Records the use of keys, for eviction. */
  readonly meter?: HeatMeter | null;
  /** Is notified of what the event loop is spent on. */
  readonly turns?: TurnWatch | null;
  /** Runs the scripts of clients. */
  readonly scripts?: ScriptRunner<ShardState>;
  readonly commands?: ShardCommands;
  readonly options?: Partial<CacheOptions>;
}

export class ShardMachine implements StateMachine<Reply> {
  /** This replica has every write that was acknowledged before this time on the monotonic clock. @see ReplicaConfirmations */
  confirmedAtMs = Number.NEGATIVE_INFINITY;
  /** Replaced whole when a snapshot is installed: never keep a reference across turns. */
  cache: CacheMachine;
  /** The phase of the repair after a forced recovery, by the cluster map; null: none is pending. @see repair-gate.ts */
  repair: "closed" | "tags" | null = null;
  tap: EntryTap | null = null;
  /** The latest digest of the present state, running or complete. */
  digest: ReplicaDigest | null = null;
  /** @see StateMachine.foundingCheckpoint */
  foundingCheckpoint: KeptCheckpoint | null = null;
  /** Of nodes whose clients wait here. */
  readonly questions = new LongPolls();
  /** Of processes that wait for locks here. */
  readonly lockQuestions = new LongPolls();
  /** Commands applied here since the start. */
  commandsApplied = 0;
  /** @see StateMachine.limitScale */
  limitScale = 1;
  /** null unless the machine has halted and kept its state. */
  setAside: SetAsideState | null = null;
  /** @see StateMachine.allowsFollowerCommit */
  readonly allowsFollowerCommit = true;
  readonly recovery: MachineRecovery<Reply> = this.#recovery();
  readonly #host: ShardHost;
  readonly #held = new HeldChanges();
  readonly #scripts: ScriptRunner<ShardState>;
  readonly #options: Partial<CacheOptions>;
  readonly #meter: HeatMeter | null;
  readonly #turns: TurnWatch | null;
  /** What the entry at an index holds, which was looked at before it is applied. */
  #next: Batch | null = null;
  #nextIndex = 0;
  /** The entry between `apply` and `onApplied`. */
  #applied: AppliedEntry | null = null;
  #appliedAfter: number | null = null;
  readonly #trailer = new ByteWriter(TRAILER_BYTES_MAX);

  constructor({
    host = NO_HOST,
    meter = null,
    turns = null,
    scripts = NO_RUNNER,
    commands = NO_COMMANDS,
    options = {},
  }: ShardMachineDeps = {}) {
    this.#host = host;
    this.#options = options;
    this.#scripts = scripts;
    this.#meter = meter;
    this.#turns = turns;
    this.cache = new CacheMachine(options, meter, scripts, commands);
    this.cache.observers.add(this.#held);
  }

  get timeMs(): number {
    return this.cache.machineTimeMs;
  }

  get allowsLeases(): boolean {
    return this.repair === null;
  }

  get splitCount(): number {
    return this.cache.splitter.count;
  }

  get sequenceOffset(): number {
    return this.cache.merger.state.sequenceOffset;
  }

  /** The sequence at which the present state was created or restored. The host has been told of all later messages. */
  get appliedAfter(): number {
    return this.#appliedAfter ?? this.cache.sequence;
  }

  get sizeBytes(): number {
    const { cache } = this;
    return cache.accountedBytes + (cache.merger.copiedKeys?.accountedBytes(cache.costs) ?? 0);
  }

  prepare(index: LogIndex, data: Uint8Array, isTimeUp: () => boolean): boolean {
    this.#turns?.begins("apply", "");
    if (this.digest?.keepUp(isTimeUp) === false) return false;
    if (this.#next === null || this.#nextIndex !== index) {
      if (data.length > DECODED_BYTES_PER_MS) this.#turns?.progress(data.length / DECODED_BYTES_PER_MS);
      this.#next = decodeBatch(data, this.#host.hasImmutableEntries);
      this.#nextIndex = index;
      // Ending the turn sends the commit index, so the other replicas apply a long entry at the same time as this one.
      if (data.length > LONG_ENTRY_BYTES && isTimeUp()) return false;
    }
    const { stampMs, commands } = this.#next;
    if (this.cache.prepare(index, stampMs, commands, isTimeUp)) return true;
    if (this.#turns?.isNotable === true) this.#turns.rename(namesOf(commands));
    return false;
  }

  apply(index: LogIndex, data: Uint8Array): readonly (Reply | LateReply)[] {
    if (this.#next === null) this.#turns?.begins("apply", "");
    this.#held.begin(data.length, this.#host.isWatched());
    this.cache.countsLoggedReads = this.#host.countsLoggedReads;
    this.cache.ownParts = this.#host.ownParts;
    const batch =
      this.#next !== null && this.#nextIndex === index
        ? this.#next
        : decodeBatch(data, this.#host.hasImmutableEntries);
    this.#next = null;
    this.commandsApplied += batch.commands.length;
    if (this.digest !== null) this.digest.writtenBytes += data.length;
    if (data.length > 0) this.limitScale = batch.rules.limitScale;
    this.#host.onCommands(batch.commands);
    this.#appliedAfter ??= this.cache.sequence;
    const { layoutVersion } = this.cache;
    const wasRecorded = this.cache.recordsUntilMs !== 0;
    if (wasRecorded) this.tap?.beforeEntry();
    if (batch.marks !== undefined) this.cache.clockMarks = batch.marks;
    // An entry of cluster version 2 was stamped by a clock that the logged marks do not describe.
    else if (batch.rules.version < STORED_SINCE.wallClockExpiry && data.length > 0)
      this.cache.clockMarks = null;
    const replies = this.cache.apply(index, batch.stampMs, batch.commands, batch.rules);
    if (wasRecorded || this.cache.recordsUntilMs !== 0) this.tap?.afterEntry();
    const { hasResharded } = this.cache;
    const changesLayout = hasResharded && this.cache.layoutVersion !== layoutVersion;
    if (this.#held.messages.count > 0 || changesLayout)
      this.#host.onMessages(this.#held.messages.take(), changesLayout);
    this.#held.release(this.#host);
    if (hasResharded) this.#announceLayout();
    this.#host.onHolding(this.cache.wasPlain ? data.length : Number.POSITIVE_INFINITY);
    if (this.questions.size !== 0) this.questions.look(this.cache);
    if (this.lockQuestions.size !== 0) this.lockQuestions.look(this.cache);
    const isShort = this.cache.wasPlain && data.length <= DECODED_BYTES_PER_MS;
    if (!isShort && this.#turns?.isNotable === true) this.#turns.rename(namesOf(batch.commands));
    this.#applied = { index, commands: batch.commands, replies };
    return replies;
  }

  onApplied(term: number): void {
    const entry = this.#applied;
    this.#applied = null;
    if (entry !== null) this.#host.onApplied(entry, term);
  }

  onLeading(): void {
    this.#host.onLeading();
  }

  trailer(pendingBytes: number): Uint8Array | null {
    const rules = this.#host.rulesOf(pendingBytes);
    if (rules === null) return null;
    // First, because it may submit a command, which can end in another call of this method.
    const marks = this.#host.marksOf();
    this.#trailer.reset();
    encodeRules(this.#trailer, rules);
    if (marks !== null) encodeClockMarks(this.#trailer, marks);
    return this.#trailer.view();
  }

  beginSnapshot(): SnapshotSource {
    const source = this.cache.beginSnapshot("blocks");
    const writer = new ByteWriter(SLICE_BYTES_USUAL);
    return {
      next: (maxBytes) => {
        const chunk = source.next(maxBytes);
        if (chunk === null) return null;
        encodeSnapshotChunk(writer, chunk);
        return writer.length > SLICE_BYTES_KEPT ? writer.take() : writer.view();
      },
      copiedBytes: () => source.copiedBytes,
      close: () => source.close(),
    };
  }

  beginRestore(): SnapshotSink {
    const restored = new CacheMachine(this.#options, this.#meter, this.#scripts, this.cache.commands);
    const sink = restored.beginRestore();
    return {
      write: (slice) => sink.write(decodeSnapshotChunk(slice)),
      finish: () => sink.finish(),
      install: () => this.#replace(restored),
    };
  }

  #announceLayout(): void {
    const { splitter, merger } = this.cache;
    const half = splitter.takeChildState();
    if (half !== null) this.#host.onSplit(half);
    const order = merger.state.pending ?? splitter.state.pending;
    const { halvings } = merger.state.pending ?? merger.state;
    const count = (order?.placement.shardCount ?? 0) / (merger.state.pending?.role === "retire" ? 2 : 1);
    const version = order === null ? this.cache.layoutVersion : layoutVersionOf(halvings, count);
    if (version !== 0) this.#host.onLayout(version);
  }

  #replace(cache: CacheMachine): void {
    this.digest?.close();
    this.digest = null;
    this.tap?.stop();
    this.cache = cache;
    this.setAside = null;
    this.#next = null;
    this.cache.observers.add(this.#held);
    this.#appliedAfter = null;
    this.#held.messages.rollBack(0);
    this.#host.onRestored();
    this.#host.onReplaced();
    this.#announceLayout();
    this.#host.onHolding(Number.POSITIVE_INFINITY);
  }

  #recovery(): MachineRecovery<Reply> {
    return {
      step: () => this.cache.steps.current,
      applyGuarded: (index, data, guard) => {
        const { steps } = this.cache;
        this.#next = null;
        steps.current = WHOLE_ENTRY;
        steps.guard = guard;
        try {
          return this.apply(index, data);
        } finally {
          steps.guard = null;
        }
      },
      setAside: (keep) => {
        const state = { cache: this.cache, changedKeys: this.#held.takeKeys(this.cache.steps.revision) };
        this.#replace(new CacheMachine(this.#options, this.#meter, this.#scripts, this.cache.commands));
        if (keep) this.setAside = state;
      },
      blank: () =>
        new ShardMachine({
          meter: this.#meter,
          scripts: this.#scripts,
          commands: this.cache.commands,
          options: this.#options,
        }),
      adopt: (rebuilt) => {
        assert(rebuilt instanceof ShardMachine, "a shard is rebuilt in the machine of a shard");
        rebuilt.cache.observers.remove(rebuilt.#held);
        this.#replace(rebuilt.cache);
      },
    };
  }
}

/** Such as `clear, 12 set`: the commands of one entry by their types. */
function namesOf(commands: readonly SessionOp[]): string {
  const counts = new Map<string, number>();
  for (const { command } of commands) counts.set(command.type, (counts.get(command.type) ?? 0) + 1);
  return [...counts].map(([type, count]) => (count === 1 ? type : `${count} ${type}`)).join(", ");
}
