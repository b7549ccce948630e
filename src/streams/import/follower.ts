/** Keeps Crema equal to one primary: a full sync if needed, then the stream, across broken connections. */
import { setTimeout as sleep } from "node:timers/promises";
import { isCheckpointKey } from "../../foundation/base/import-keys.ts";
import { readRdb } from "../../storage/rdb/rdb-records.ts";
import type { Write } from "./batch.ts";
import { Census } from "./census.ts";
import type { CheckpointWriter } from "./checkpoint.ts";
import { ImportFailed, Unavailable } from "./failures.ts";
import { ReplicationLink, ReplicationRefused, type StreamPosition } from "./replication-link.ts";
import { type Client, Outage } from "./resp/client.ts";
import { addressOf } from "./resp/endpoint.ts";
import type { Selection } from "./selection.ts";
import { SnapshotLoader } from "./snapshot-loader.ts";
import { ownsKey, type Primary, type Source, type SourceProgress } from "./source.ts";
import { StreamApplier } from "./stream-applier.ts";
import { mayChangeSelection } from "./write-screen.ts";

export interface FollowOptions {
  readonly selection: Selection;
  readonly skipsUnsupported: boolean;
  /** Whether a complete copy may be deleted when the import cannot continue. */
  readonly mayResync: boolean;
}

/** Ends the message of an import that cannot continue. */
export const RESYNC_ADVICE = "Add --resync to delete the imported keys and copy them again";

const SKIPS_SHOWN_MAX = 20;
/** The lag is unknown if the latest sample is older than this. An idle primary pings its replicas every 10 s by default. */
const SAMPLE_AGE_MS_MAX = 15_000;
const SAMPLE_INTERVAL_MS = 500;
const SAMPLES_MAX = 10_000;
/** Redis sends these by itself when keys and fields expire. */
const EXPIRY_COMMANDS = new Set(["DEL", "UNLINK", "HDEL"]);

export class Follower {
  state: "connecting" | "copying" | "following" = "connecting";
  /** The counts of the latest full sync. */
  census = new Census(0);
  writes = 0;
  skippedWrites = 0;
  /** When a write arrived that cannot be an expiry, by `performance.now()`. */
  lastClientWriteAtMs = 0;
  /** All writes that the source had at this time, by `performance.now()`, are applied. */
  currentAtMs = 0;
  /** Whether the source is a replica whose link to its primary is down. */
  isSourceCutOff = false;
  readonly #source: Source;
  readonly #index: number;
  readonly #target: Client;
  readonly #writer: CheckpointWriter;
  readonly #options: FollowOptions;
  /** Offsets of the source that are not applied yet, the oldest first. */
  #samples: { readonly offset: number; readonly atMs: number }[] = [];
  #sampledAtMs = Number.NEGATIVE_INFINITY;
  #hasCopied = false;
  #link: ReplicationLink | null = null;

  constructor(
    source: Source,
    index: number,
    target: Client,
    writer: CheckpointWriter,
    options: FollowOptions,
  ) {
    this.#source = source;
    this.#index = index;
    this.#target = target;
    this.#writer = writer;
    this.#options = options;
  }

  get address(): string {
    return addressOf(this.#primary.endpoint);
  }

  /** The size of the RDB file that is being copied, if known. */
  get snapshotBytes(): number | null {
    return this.#link?.snapshotBytes ?? null;
  }

  /** The bytes of the stream that are not applied, and the age of the oldest of them; null if that is unknown. */
  get lag(): { readonly bytes: number; readonly ms: number } | null {
    if (this.isSourceCutOff || performance.now() - this.#sampledAtMs > SAMPLE_AGE_MS_MAX) return null;
    const [oldest, newest] = [this.#samples[0], this.#samples.at(-1)];
    if (oldest === undefined || newest === undefined) return { bytes: 0, ms: 0 };
    return { bytes: newest.offset - this.#writer.checkpoint.offset, ms: performance.now() - oldest.atMs };
  }

  get #primary(): Primary {
    return this.#source.primaries[this.#index] as Primary;
  }

  /** Follows the primary. The promise never resolves, and rejects on a failure or when the session is aborted. */
  run(): Promise<never> {
    return Promise.race([
      this.#follow(),
      this.#sample(),
      this.#writer.keepAlive(this.#target.session.signal),
    ]);
  }

  async #follow(): Promise<never> {
    const { session } = this.#target;
    for (let outage: Outage | null = null; ;) {
      try {
        if (this.#link !== null || outage !== null) await this.#source.refresh();
        await this.#replicate();
      } catch (error) {
        // The outage begins anew if the link had worked.
        if (outage === null || this.state !== "connecting") {
          outage = new Outage();
          if (error instanceof Unavailable && !session.signal.aborted)
            session.notify(`${error.message}; reconnecting`);
        }
        this.state = "connecting";
        this.#link?.close();
        await outage.waitToRetry(error, session);
      }
    }
  }

  /** Connects, copies the keys if necessary, and applies the stream. Resolves only if a new copy is needed. */
  async #replicate(): Promise<void> {
    const writer = this.#writer;
    const { phase } = writer.checkpoint;
    const link = await this.#connect(phase === "following" ? writer.checkpoint : null);
    this.#link = link;
    if (link.isFullSync && phase === "following" && !this.#options.mayResync) {
      await writer.commit([], { gap: "the source could not continue its stream" });
      throw new ImportFailed(
        `${this.address} cannot continue where the import stopped: it has restarted, is another server, or its ` +
          `repl-backlog-size is too small. ${RESYNC_ADVICE}`,
      );
    }
    if (link.isFullSync) await this.#copy(link);
    else {
      const { offset } = await this.#source.progressOf(this.#index);
      await writer.commit([], { replicationId: link.start.replicationId, sourceOffset: offset, gap: null });
    }
    this.state = "following";
    await this.#applyStream(link).catch((error) => this.#onStreamFailure(error));
    this.state = "connecting";
    link.close();
  }

  async #connect(from: StreamPosition | null): Promise<ReplicationLink> {
    try {
      return await ReplicationLink.open(this.#primary.endpoint, from, this.#target.session.signal);
    } catch (error) {
      if (!(error instanceof ReplicationRefused)) throw error;
      const { replicationId, layout } = this.#writer.checkpoint;
      if (replicationId === "" && layout === "all") await this.#writer.remove();
      else await this.#writer.commit([], { gap: "the source has refused to send its writes" });
      throw new ReplicationRefused(
        `${error.message}\n--follow needs PSYNC. Without --follow, such a source is copied once, by SCAN and DUMP`,
      );
    }
  }

  async #applyStream(link: ReplicationLink): Promise<never> {
    const writer = this.#writer;
    const { notify } = this.#target.session;
    const applier = new StreamApplier({
      ...this.#options,
      writer,
      notify,
      clearOwnKeys: this.#primary.slots === null ? null : () => this.#clear(),
      onWrite: (write) => this.#count(write),
      onSkip: (command, unsupported) => {
        if (this.skippedWrites++ < SKIPS_SHOWN_MAX)
          notify(`skipped ${command} of ${this.address}: Crema does not support ${unsupported}`);
      },
    });
    for (;;) {
      link.acknowledge(writer.checkpoint.offset);
      this.#dropAppliedSamples();
      await applier.apply(await link.commands());
    }
  }

  /** Records that the copy lacks a write, and throws unless a new copy may get past it. A run tries that once. */
  async #onStreamFailure(error: unknown): Promise<void> {
    const { session } = this.#target;
    if (
      session.signal.aborted ||
      !(error instanceof Error) ||
      error instanceof Unavailable ||
      error.cause instanceof Unavailable
    )
      throw error;
    // This fails in the same way if the checkpoint is gone or another importer has taken over.
    await this.#writer.commit([], { gap: "the import has stopped at a write that it could not apply" });
    if (!(error instanceof ImportFailed)) throw error;
    if (!this.#options.mayResync || this.#hasCopied)
      throw new ImportFailed(
        `${error.message}\nIf this write cannot be applied, a run with --resync deletes the imported keys and copies them again.`,
        { cause: error },
      );
    session.notify(`${error.message}\ncopying again because of --resync`);
    await this.#writer.commit([], { phase: "diverged" });
  }

  async #copy(link: ReplicationLink): Promise<void> {
    const writer = this.#writer;
    const hasKeys = writer.checkpoint.replicationId !== "";
    this.state = "copying";
    this.census = new Census(0);
    this.#samples = [];
    this.#hasCopied = true;
    // After a diskless sync, the source holds its writes until an acknowledgement. This one confirms none of them.
    link.acknowledge(0);
    await writer.commit([], {
      phase: "copying",
      ...link.start,
      writesDone: 0,
      copiedKeys: 0,
      sourceOffset: 0,
      gap: null,
    });
    if (hasKeys) await this.#clear();
    const loader = new SnapshotLoader(
      writer,
      { ...this.#options, existing: "overwrite", holdsExpiry: true },
      this.census,
    );
    await loader.load(readRdb(this.census.counting(link.snapshot())));
    const { keys, unsupportedKeys } = this.census;
    await writer.commit([], {
      phase: "following",
      database: loader.streamDatabase,
      leftOut: loader.leftOut,
      skipped: unsupportedKeys,
    });
    const leftOut = unsupportedKeys === 0 ? "" : ` and left out ${unsupportedKeys} unsupported`;
    this.#target.session.notify(`copied ${keys} keys from ${this.address}${leftOut}; following its writes`);
  }

  /** Deletes the keys of this primary. */
  async #clear(): Promise<void> {
    const primary = this.#primary;
    if (primary.slots === null) return await this.#writer.commit([{ database: 0, args: ["FLUSHALL"] }]);
    for await (const keys of this.#target.scan()) {
      const own = keys.filter((key) => ownsKey(primary, key) && !isCheckpointKey(key));
      await this.#writer.commit(
        own.map((key) => ({ database: 0, args: ["DEL", key] })),
        { leftOut: [] },
      );
    }
  }

  /** Counts a write that may change selected keys. Clients may go on writing to keys outside the filter during the cut-over. */
  #count(write: Write): void {
    if (!mayChangeSelection(write, this.#options.selection)) return;
    this.writes++;
    if (!EXPIRY_COMMANDS.has(write.args[0] as string)) this.lastClientWriteAtMs = performance.now();
  }

  async #sample(): Promise<never> {
    for (const { signal } = this.#target.session; ;) {
      await sleep(SAMPLE_INTERVAL_MS, undefined, { signal });
      if (this.#writer.checkpoint.replicationId === "") continue;
      const atMs = performance.now();
      try {
        await this.#addSample(await this.#source.progressOf(this.#index), atMs);
      } catch (error) {
        // The replication link reports an outage.
        if (!(error instanceof Unavailable)) throw error;
      }
    }
  }

  async #addSample({ offset, isCutOff, silenceMs }: SourceProgress, atMs: number): Promise<void> {
    const writer = this.#writer;
    if (isCutOff !== writer.checkpoint.isSourceCutOff) await writer.commit([], { isSourceCutOff: isCutOff });
    if (isCutOff !== this.isSourceCutOff)
      this.#target.session.notify(
        `the link from ${this.address} to its primary is ${isCutOff ? "down" : "up again"}`,
      );
    this.isSourceCutOff = isCutOff;
    if (this.state === "connecting" || isCutOff) return;
    // A write that is only in flight is no backlog, so an offset is stored once it has waited for a whole interval.
    const overdue = this.#samples.at(-1)?.offset ?? 0;
    if (this.#samples.length === SAMPLES_MAX) this.#samples.pop();
    // A replica is current only as of the last message from its primary.
    this.#sampledAtMs = atMs - silenceMs;
    this.#samples.push({ offset, atMs: this.#sampledAtMs });
    this.#dropAppliedSamples();
    if (overdue > writer.checkpoint.sourceOffset) await writer.commit([], { sourceOffset: overdue });
  }

  #dropAppliedSamples(): void {
    const { offset } = this.#writer.checkpoint;
    while (this.state === "following" && (this.#samples[0]?.offset ?? Number.POSITIVE_INFINITY) <= offset)
      this.currentAtMs = this.#samples.shift()?.atMs ?? 0;
  }
}
