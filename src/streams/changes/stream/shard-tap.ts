/** Connects one replica to its backlog, for as long as the shard's replicated state says that changes are recorded. */
import type { ShardId } from "../../../foundation/base/ids.ts";
import { ByteWriter } from "../../../foundation/encoding/byte-writer.ts";
import type { Clock } from "../../../foundation/ports/clock.ts";
import type { EntryTap, ShardMachine } from "../../../requests/replica/shard-machine.ts";
import { TextHash } from "../../../storage/store/text-hash.ts";
import { endFrame, FRAME_KINDS } from "../format/change-frame.ts";
import { beginEntryFrame, type EntryHead } from "../format/entry-frame.ts";
import { type BacklogMemory, ChangeLog } from "./change-log.ts";
import { ChangeRecorder } from "./change-recorder.ts";
import { LargeEntry } from "./large-entry.ts";

/** The size limit of one entry's records, which are encoded within its turn. The largest command fits. */
const ENTRY_BYTES_MAX = 32 * 1024 * 1024;
/** The limit on an entry's deferred values. The longest string fits, and its batch in a backup stays below `CHANGE_FRAME_BYTES_MAX`. */
const DEFERRED_BYTES_MAX = 768 * 1024 * 1024;
const WRITER_BYTES_KEPT = 256 * 1024;

export interface TapDeps {
  readonly shard: ShardId;
  readonly machine: ShardMachine;
  readonly memory: BacklogMemory;
  readonly clock: Pick<Clock, "wallMs">;
  /** Whether entries that exceed the backlog are kept for the automatic backup. */
  readonly keepsLargeEntries?: boolean;
  /** The term of an applied entry. For a compacted one it is the term of the log's base, which may be later. */
  readonly termAt: (index: number) => number;
  /** Whether the Raft log has lost the term of an applied entry. Elections and changes of voters move its base past the last data entry. */
  readonly isCompacted: (index: number) => boolean;
  /** Whether the machine is halted. It may then hold a salvaged state, which no consumer has. */
  readonly isHalted: () => boolean;
  /** Called when the log has a new head, or has ended. */
  readonly onAdvance: () => void;
}

const hash = new TextHash();
let frames = new ByteWriter();

export class ShardTap implements EntryTap {
  readonly #deps: TapDeps;
  #recording: { readonly log: ChangeLog; readonly recorder: ChangeRecorder } | null = null;

  constructor(deps: TapDeps) {
    this.#deps = deps;
  }

  /** The backlog, which reaches up to the last applied entry; null while the shard records nothing. */
  get log(): ChangeLog | null {
    this.beforeEntry();
    return this.startedLog;
  }

  /** As {@link log}, but it does not start a recording that is due. */
  get startedLog(): ChangeLog | null {
    return this.#recording?.log ?? null;
  }

  /** The last applied entry. Equal on all replicas, unless {@link ChangeLog.isHeadUncertain}. */
  head(): EntryHead {
    const head = this.#computeHead();
    const logged = this.startedLog?.head;
    // The entry may have been compacted since it was recorded.
    return logged?.sequence === head.sequence ? { ...head, check: logged.check } : head;
  }

  #computeHead(): EntryHead {
    const { shard, machine, termAt } = this.#deps;
    const { appliedIndex, sequence, revision, machineTimeMs, clockMarks } = machine.cache;
    // The term distinguishes histories within Raft. The rest covers a group that was founded again, and a skipped command.
    hash.number(termAt(appliedIndex));
    hash.number(revision);
    hash.number(machineTimeMs);
    hash.number(clockMarks?.epochMs ?? 0);
    return { shard, sequence, check: hash.take()[0], timeMs: this.wallMsOf(machineTimeMs) };
  }

  /** Converts machine time to milliseconds since 1970. This node's clock is used only while the shard has no clock marks. */
  wallMsOf(machineMs: number): number {
    const { clockMarks, machineTimeMs } = this.#deps.machine.cache;
    const wallMs = Math.round(machineMs + (clockMarks?.epochMs ?? this.#deps.clock.wallMs() - machineTimeMs));
    return Math.min(Math.max(1, wallMs), Number.MAX_SAFE_INTEGER);
  }

  beforeEntry(): void {
    const { machine, isHalted } = this.#deps;
    if (this.#recording === null && machine.cache.recordsUntilMs !== 0 && !isHalted()) this.#start();
  }

  afterEntry(): void {
    if (this.#deps.machine.cache.recordsUntilMs === 0) this.stop();
    else if (this.#recording === null) this.#start();
    else this.#append(this.#recording.log, this.#recording.recorder);
    this.#deps.onAdvance();
  }

  stop(): void {
    if (this.#recording === null) return;
    const { log } = this.#recording;
    this.#recording = null;
    log.restartAt(log.head);
    this.#deps.machine.cache.recordChanges(null);
    this.#deps.onAdvance();
  }

  #start(): void {
    const { shard, machine, memory, isCompacted } = this.#deps;
    const entryBytesMax = Math.min(ENTRY_BYTES_MAX, memory.bytesMax / 2);
    const deferredBytesMax = this.#deps.keepsLargeEntries === true ? DEFERRED_BYTES_MAX : 0;
    const settings = {
      shard,
      entryBytesMax,
      deferredBytesMax,
      wallMsOf: (machineMs: number) => this.wallMsOf(machineMs),
    };
    const log = new ChangeLog(memory, this.#computeHead(), !isCompacted(machine.cache.appliedIndex));
    machine.cache.recordChanges((state) => {
      this.#recording = { log, recorder: new ChangeRecorder(state, settings) };
      return this.#recording.recorder;
    });
  }

  #append(log: ChangeLog, recorder: ChangeRecorder): void {
    const groups = recorder.takeGroups();
    const deferred = recorder.takeDeferred();
    const head = this.#computeHead();
    if (groups === null) {
      log.restartAt(head);
      return;
    }
    const start = beginEntryFrame(frames, FRAME_KINDS.entry, head);
    frames.raw(groups);
    endFrame(frames, start);
    if (deferred === null) log.append(head, frames.view());
    else log.appendLarge(head, new LargeEntry(head, frames.view(), deferred));
    if (frames.roomBytes > WRITER_BYTES_KEPT) frames = new ByteWriter();
    else frames.reset();
  }
}
