/** Keeps Crema equal to one primary: a full sync if needed, then the stream, across broken connections. */
import { setTimeout as sleep } from "node:timers/promises";
import { Census } from "./census.ts";
import { type CheckpointWriter, isCheckpointKey } from "./checkpoint.ts";
import { ImportFailed, quoted, Unavailable } from "./failures.ts";
import { ReplicationLink } from "./replication-link.ts";
import { Backoff, type Client } from "./resp/client.ts";
import { addressOf } from "./resp/endpoint.ts";
import { SnapshotLoader } from "./snapshot-loader.ts";
import { ownsKey, type Primary, type Source } from "./source.ts";
import { StreamApplier } from "./stream-applier.ts";

export interface FollowOptions {
  readonly skipsUnsupported: boolean;
  /** Whether a complete copy may be deleted when the source cannot continue its stream. */
  readonly mayResync: boolean;
}

const SAMPLE_INTERVAL_MS = 500;
const SAMPLES_MAX = 10_000;
/** Redis sends these by itself when keys and fields expire. */
const EXPIRY_COMMANDS = new Set(["DEL", "UNLINK", "HDEL"]);

export class Follower {
  state: "connecting" | "copying" | "following" = "connecting";
  /** Of the latest full sync. */
  census = new Census(0);
  writes = 0;
  skippedWrites = 0;
  /** When a write arrived that cannot be an expiry, by `performance.now()`. */
  lastClientWriteAtMs = 0;
  /** The latest time at which the source had nothing that is still unapplied, by the same clock. */
  currentAtMs = 0;
  readonly #source: Source;
  readonly #index: number;
  readonly #target: Client;
  readonly #writer: CheckpointWriter;
  readonly #options: FollowOptions;
  /** Offsets of the source that are not applied yet, the oldest first. */
  #samples: { readonly offset: number; readonly atMs: number }[] = [];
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

  /** The bytes of the stream that are not applied, and the age of the oldest of them. */
  get lag(): { readonly bytes: number; readonly ms: number } {
    const [oldest, newest] = [this.#samples[0], this.#samples.at(-1)];
    if (oldest === undefined || newest === undefined) return { bytes: 0, ms: 0 };
    return { bytes: newest.offset - this.#writer.checkpoint.offset, ms: performance.now() - oldest.atMs };
  }

  get #primary(): Primary {
    return this.#source.primaries[this.#index] as Primary;
  }

  /** Ends only by throwing, also when the session is aborted. */
  run(): Promise<never> {
    return Promise.race([this.#follow(), this.#sample()]);
  }

  async #follow(): Promise<never> {
    const { session } = this.#target;
    for (let backoff: Backoff | null = null; ; ) {
      try {
        if (backoff !== null) await this.#source.refresh();
        await this.#replicate();
      } catch (error) {
        // The outage begins anew if the link had worked.
        if (backoff === null || this.state !== "connecting") {
          backoff = new Backoff();
          if (error instanceof Unavailable && !session.signal.aborted)
            session.notify(`${error.message}; reconnecting`);
        }
        this.state = "connecting";
        this.#link?.close();
        await backoff.after(error, session);
      }
    }
  }

  async #replicate(): Promise<never> {
    const writer = this.#writer;
    const { phase } = writer.checkpoint;
    const from = phase === "following" ? writer.checkpoint : null;
    const link = await ReplicationLink.open(this.#primary.endpoint, from, this.#target.session.signal);
    this.#link = link;
    if (link.isFullSync && phase === "following" && !this.#options.mayResync)
      throw new ImportFailed(
        `${this.address} cannot continue where the import stopped: it has restarted, is another server, or its ` +
          "repl-backlog-size is too small. Add --resync to delete the imported keys and copy them again",
      );
    if (link.isFullSync) await this.#copy(link);
    else await writer.commit([], { replicationId: link.start.replicationId });
    this.state = "following";
    const applier = new StreamApplier({
      target: this.#target,
      writer,
      skipsUnsupported: this.#options.skipsUnsupported,
      clearOwnKeys: this.#primary.slots === null ? null : () => this.#clear(),
      onWrite: (name, isSkipped) => this.#count(name, isSkipped),
    });
    for (;;) {
      link.acknowledge(writer.checkpoint.offset);
      this.#dropAppliedSamples();
      await applier.apply(await link.commands());
    }
  }

  async #copy(link: ReplicationLink): Promise<void> {
    const writer = this.#writer;
    const hasKeys = writer.checkpoint.replicationId !== "";
    this.state = "copying";
    this.census = new Census(0);
    this.#samples = [];
    await writer.commit([], { phase: "copying", ...link.start, writesDone: 0 });
    if (hasKeys) await this.#clear();
    const { skipsUnsupported } = this.#options;
    const loader = new SnapshotLoader(
      writer,
      { existing: "overwrite", holdsExpiry: true, skipsUnsupported },
      this.census,
    );
    await loader.load(link.snapshot());
    await writer.commit([], { phase: "following", database: loader.streamDatabase });
    const { keys, unsupportedKeys } = this.census;
    const leftOut = unsupportedKeys === 0 ? "" : ` and left out ${unsupportedKeys} unsupported`;
    this.#target.session.notify(`copied ${keys} keys from ${this.address}${leftOut}; following its writes`);
  }

  /** Deletes the keys of this primary. */
  async #clear(): Promise<void> {
    const primary = this.#primary;
    if (primary.slots === null) return await this.#writer.commit([{ database: 0, args: ["FLUSHALL"] }]);
    for await (const keys of this.#target.scan()) {
      const own = keys.filter((key) => ownsKey(primary, key) && !isCheckpointKey(0, key));
      await this.#writer.commit(own.map((key) => ({ database: 0, args: ["DEL", key] })));
    }
  }

  #count(name: string, isSkipped: boolean): void {
    if (!isSkipped) this.writes++;
    else if (this.skippedWrites++ === 0)
      this.#target.session.notify(
        `skipping unsupported writes of ${this.address}, beginning with ${quoted(name)}`,
      );
    if (!EXPIRY_COMMANDS.has(name)) this.lastClientWriteAtMs = performance.now();
  }

  async #sample(): Promise<never> {
    for (const { signal } = this.#target.session; ; await sleep(SAMPLE_INTERVAL_MS, undefined, { signal })) {
      if (this.state !== "following") continue;
      const atMs = performance.now();
      try {
        const offset = await this.#source.offsetOf(this.#index);
        if (this.#samples.length === SAMPLES_MAX) this.#samples.pop();
        this.#samples.push({ offset, atMs });
        this.#dropAppliedSamples();
      } catch (error) {
        // The replication link reports an outage.
        if (!(error instanceof Unavailable)) throw error;
      }
    }
  }

  #dropAppliedSamples(): void {
    const { offset } = this.#writer.checkpoint;
    while (this.state === "following" && (this.#samples[0]?.offset ?? Number.POSITIVE_INFINITY) <= offset)
      this.currentAtMs = this.#samples.shift()?.atMs ?? 0;
  }
}
