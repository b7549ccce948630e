/**
 * Keeps a read replica's copy in files. Generation N is `N.snapshot` and `N.log`; the newest complete snapshot counts.
 *
 * Only consistent batches are logged, so every prefix of a log is a consistent copy. Whatever interrupts a log (a shard that is sent
 * again, a failed write, a slow disk) ends it, and the next consistent batch begins a new generation. The stream never waits for the disk.
 */

import { Buffer } from "node:buffer";
import type { LogLevel } from "../../fleet/member/node-events.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import { WireError } from "../../foundation/encoding/wire-error.ts";
import { type Clock, sleep } from "../../foundation/ports/clock.ts";
import { GenerationFiles } from "../../storage/log-files/generation-files.ts";
import { LogEnd } from "../../storage/log-files/log-end.ts";
import { FrameSplitter } from "../../streams/changes/format/change-frame.ts";
import { encodeBatch } from "../../streams/changes/stream/batch-codec.ts";
import type { StreamBatch } from "../../streams/changes/stream/stream-batch.ts";
import type { Files } from "./files.ts";
import { type CopyExtent, CopyMarkFile } from "./mark-file.ts";
import type { ReplicaCopy, SourceFacts } from "./replica-copy.ts";
import { describeCopy, loadFrame, snapshotOf } from "./stored-copy.ts";

/** The pause between two synced writes to a log. */
const FLUSH_MS = 100;
const QUEUE_BYTES_MAX = 64 * 1024 * 1024;
const SNAPSHOT_WRITE_BYTES = 4 * 1024 * 1024;
/** Batches without events are logged this often, for the lag after a restart. */
const HEARTBEAT_MS = 1_000;
const RETRY_MS = 10_000;
/**
 * A snapshot and its log may take this many times the data, plus a constant. The next snapshot then adds the data once more, and each of
 * the two logs a quarter of it, which makes three times.
 */
const GENERATION_SHARE = 1.5;
const GENERATION_BASE_BYTES = 16 * 1024 * 1024;
/** A snapshot that is less than this many times as long as its log is written without pauses, up to a limit for each turn. */
const SNAPSHOT_PACE = 4;
const PIECES_PER_TURN_MAX = 16;

const FILES = new GenerationFiles(
  ["draft", "snapshot", "log"],
  (kind, generation) => `${generation}.${kind}`,
);

export interface StoreDeps {
  readonly files: Files;
  readonly clock: Clock;
  readonly copy: ReplicaCopy;
  readonly prefixes: readonly string[] | null;
  /** A new generation begins when the log is larger than this, and than its snapshot, or when both have outgrown the data. */
  readonly checkpointLogBytes: number;
  readonly log: (level: LogLevel, message: string) => void;
}

class Generation {
  readonly number: number;
  snapshotBytes = 0;
  /** By how much the snapshot was larger than the accounted size of its data. */
  excessBytes = 0;
  logBytes = 0;
  syncedBytes = 0;
  queue: Uint8Array[] = [];
  queuedBytes = 0;
  flushing: Promise<void> | null = null;
  /** Whether the generation's log accepts no more batches. */
  isEnded = false;

  constructor(number: number) {
    this.number = number;
  }
}

export class ReplicaStore {
  /** The reason why the copy cannot be stored, or null. */
  problem: string | null = null;
  /** Why the loaded copy is older than the one that was stored; null if it is not, or has caught up since. */
  loss: string | null = null;
  readonly #deps: StoreDeps;
  readonly #markFile: CopyMarkFile;
  readonly #end: LogEnd<CopyExtent>;
  #current: Generation | null = null;
  /** The generation whose snapshot is being written. Meanwhile both logs get all batches. */
  #next: Generation | null = null;
  #checkpoint: Promise<void> | null = null;
  #lastNumber = 0;
  #retryAtMs = Number.NEGATIVE_INFINITY;
  #loggedAtMs = Number.NEGATIVE_INFINITY;
  #loggedSource: SourceFacts | null = null;

  constructor(deps: StoreDeps) {
    this.#deps = deps;
    this.#markFile = new CopyMarkFile(deps.files);
    this.#end = new LogEnd(this.#markFile, deps.clock, (message) => deps.log("warn", message));
  }

  get isCurrent(): boolean {
    return this.#current?.isEnded === false;
  }

  /** Fills the copy, and returns the `asOfMs` of its last batch; 0 if there is none. `check` may throw to end the load. */
  async load(check: () => void): Promise<number> {
    const { files, log } = this.#deps;
    const names = await files.list();
    const generation = new Generation(Math.max(0, ...FILES.generations(names, "snapshot")));
    this.#lastNumber = generation.number;
    let asOfMs = 0;
    if (generation.number !== 0) {
      const snapshot = await this.#read(FILES.nameOf("snapshot", generation.number), check);
      if (snapshot.damage !== null || snapshot.asOfMs === null)
        throw new CremaError(
          "CREMA_STORE_DAMAGED",
          `${files.path}/${generation.number}.snapshot is damaged (${snapshot.damage ?? "truncated"}): empty the data directory to copy the source again`,
        );
      generation.excessBytes = Math.max(0, snapshot.bytes - this.#deps.copy.size.bytes);
      const logName = FILES.nameOf("log", generation.number);
      const tail = names.includes(logName) ? await this.#read(logName, check) : null;
      generation.snapshotBytes = snapshot.bytes;
      generation.logBytes = tail?.bytes ?? 0;
      generation.syncedBytes = generation.logBytes;
      generation.isEnded = tail?.damage != null;
      if (generation.isEnded)
        log(
          "warn",
          `${files.path}/${logName} ends after ${tail?.bytes} valid bytes (${tail?.damage}); the replica resumes from there`,
        );
      this.#current = generation;
      asOfMs = tail?.asOfMs ?? snapshot.asOfMs;
    }
    this.loss = this.#markFile.lossIn(names, {
      generation: generation.number,
      logBytes: generation.logBytes,
    });
    if (this.loss !== null) log("error", this.loss);
    await this.#removeAllBut(generation);
    return asOfMs;
  }

  /** Call after each batch, with the result of `ReplicaCopy.apply`. */
  record(batch: StreamBatch, continues: boolean): void {
    const { clock, copy, prefixes } = this.#deps;
    const nowMs = clock.nowMs();
    if (!continues) for (const each of [this.#current, this.#next]) if (each !== null) each.isEnded = true;
    if (!batch.position.isConsistent) return;
    // A cut includes every write that the source had acknowledged when this process asked for it.
    if (batch.cut > 0) this.loss = null;
    if (copy.source !== this.#loggedSource) this.#append(describeCopy(copy, prefixes));
    this.#loggedSource = copy.source;
    if (batch.events.length > 0 || nowMs - this.#loggedAtMs >= HEARTBEAT_MS) {
      this.#append(encodeBatch(batch));
      this.#loggedAtMs = nowMs;
    }
    const current = this.#current;
    const isDue = current === null || current.isEnded || this.#isTooLarge(current);
    if (isDue && nowMs >= this.#retryAtMs) this.#checkpoint ??= this.#beginGeneration(batch);
  }

  /** Resolves when everything that was recorded is durable, or has failed. */
  async settle(): Promise<void> {
    await this.#checkpoint;
    await this.#current?.flushing;
  }

  #isTooLarge({ snapshotBytes, logBytes, excessBytes }: Generation): boolean {
    const { copy, checkpointLogBytes } = this.#deps;
    if (logBytes > Math.max(checkpointLogBytes, snapshotBytes)) return true;
    const bytes =
      snapshotBytes + logBytes - excessBytes - Math.max(checkpointLogBytes, GENERATION_BASE_BYTES);
    return bytes > 0 && bytes > GENERATION_SHARE * copy.size.bytes;
  }

  async #read(name: string, check: () => void) {
    const { files, copy, prefixes } = this.#deps;
    const frames = new FrameSplitter();
    const result = { bytes: 0, asOfMs: null as number | null, damage: null as string | null };
    try {
      for await (const piece of files.read(name)) {
        for (const frame of frames.push(piece)) {
          result.asOfMs = loadFrame(copy, prefixes, frame)?.asOfMs ?? result.asOfMs;
          result.bytes += frame.length;
        }
        check();
      }
      if (frames.pendingBytes > 0) result.damage = "incomplete frame";
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      result.damage = error.message;
    }
    return result;
  }

  #append(frame: Uint8Array): void {
    for (const generation of [this.#current, this.#next]) {
      if (generation === null || generation.isEnded) continue;
      if (generation.queuedBytes > QUEUE_BYTES_MAX) {
        this.#failed(generation, "the disk is too slow");
        continue;
      }
      generation.queue.push(frame);
      generation.queuedBytes += frame.length;
      generation.logBytes += frame.length;
      generation.flushing ??= this.#flush(generation);
    }
  }

  async #flush(generation: Generation): Promise<void> {
    const { files, clock } = this.#deps;
    try {
      while (generation.queue.length > 0) {
        generation.queuedBytes = 0;
        const bytes = Buffer.concat(generation.queue.splice(0));
        await files.append(FILES.nameOf("log", generation.number), bytes);
        generation.syncedBytes += bytes.length;
        await this.#markEnd(generation);
        await sleep(clock, FLUSH_MS);
      }
    } catch (error) {
      // Nothing may follow a write that is missing.
      generation.queue = [];
      this.#failed(generation, error);
    }
    generation.flushing = null;
  }

  async #beginGeneration(batch: StreamBatch): Promise<void> {
    const { files, clock, copy, prefixes } = this.#deps;
    const next = new Generation(++this.#lastNumber);
    const snapshot = snapshotOf(copy, prefixes, batch);
    const draft = FILES.nameOf("draft", next.number);
    const dataBytes = copy.size.bytes;
    this.#next = next;
    try {
      const pieces: Uint8Array[] = [];
      let writtenBytes = 0;
      for (const piece of snapshot.pieces) {
        pieces.push(piece);
        next.snapshotBytes += piece.length;
        const isBehind = SNAPSHOT_PACE * next.logBytes > next.snapshotBytes + SNAPSHOT_WRITE_BYTES;
        if (!isBehind || pieces.length % PIECES_PER_TURN_MAX === 0)
          await new Promise<void>((resolve) => clock.defer(resolve));
        // Each write waits for a sync, during which the log grows.
        if (next.snapshotBytes - writtenBytes < SNAPSHOT_WRITE_BYTES * (isBehind ? SNAPSHOT_PACE : 1))
          continue;
        await files.append(draft, Buffer.concat(pieces.splice(0)));
        writtenBytes = next.snapshotBytes;
      }
      await files.append(draft, Buffer.concat(pieces));
      await files.rename(draft, FILES.nameOf("snapshot", next.number));
      next.excessBytes = Math.max(0, next.snapshotBytes - dataBytes);
      const previous = this.#current;
      this.#current = next;
      this.#next = null;
      if (!next.isEnded) this.problem = null;
      await this.#markEnd(next);
      await previous?.flushing;
    } catch (error) {
      this.#next = null;
      this.#failed(next, error);
      await next.flushing;
    }
    snapshot.close();
    await this.#removeAllBut(this.#current).catch((error: unknown) => this.#report(error));
    this.#checkpoint = null;
  }

  /** Records the synced end of the log. A mark that shows a loss stays until the loss is repaired, so that a restart finds it again. */
  async #markEnd(generation: Generation): Promise<void> {
    if (generation !== this.#current || this.loss !== null) return;
    await this.#end.advanceNow({ generation: generation.number, logBytes: generation.syncedBytes });
  }

  async #removeAllBut(kept: Generation | null): Promise<void> {
    const { files } = this.#deps;
    for (const name of FILES.select(await files.list(), (each) => each !== kept?.number))
      await files.remove(name);
  }

  #failed(generation: Generation, why: unknown): void {
    generation.isEnded = true;
    this.#retryAtMs = this.#deps.clock.nowMs() + RETRY_MS;
    this.#report(why);
  }

  #report(why: unknown): void {
    const problem = `the copy cannot be stored, so a restart would resume from an older one: ${why instanceof Error ? why.message : String(why)}`;
    if (this.problem === null) this.#deps.log("error", problem);
    this.problem = problem;
  }
}
