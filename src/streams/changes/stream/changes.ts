/** Opens consumers of the change stream in a node or a client, and ends them when that closes. */

import { addAbortListener, removeAbortListener } from "../../../foundation/base/abort-signal.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import type { BootNonce } from "../../../foundation/base/ids.ts";
import { BACKLOG_BYTES, type Backlogs } from "../../../foundation/scheduler/backlogs.ts";
import type { HashModulo } from "../../../foundation/sharding/shard-map.ts";
import type { CallOptions } from "../../../requests/contracts/call-options.ts";
import type { ChangeFeed, ChangeOptions, ExportFeed, ReadRights } from "../change-feed.ts";
import { ChangeReader } from "../feed/change-reader.ts";
import type { ChangeSource } from "./change-source.ts";
import { ChangeStream } from "./change-stream.ts";
import { formatPosition } from "./position.ts";
import { DEFAULT_STREAM_OPTIONS, type StreamOptions } from "./stream-options.ts";

/** A `program` is a caller of `changes()`, and an `export` is a receiver over TCP or HTTP. */
type Consumer = "internal" | "program" | "export";

/** A consumer that has not asked for a batch for this long has stalled. A program may be stopping the node from within its loop. */
const STALL_MS = Object.freeze({ program: 500, export: 10_000 });

export class Changes {
  readonly #source: ChangeSource;
  readonly #boot: BootNonce;
  readonly #backlogs: Backlogs;
  readonly #open = new Map<ChangeStream, Consumer>();
  #opened = 0;
  #closedBy: CremaError | null = null;

  constructor(source: ChangeSource, boot: BootNonce, backlogs: Backlogs) {
    this.#backlogs = backlogs;
    this.#source = source;
    this.#boot = boot;
  }

  get hashModulo(): HashModulo {
    return this.#source.hashModulo;
  }

  /** Opens a stream. Throws CREMA_NOT_READY, or CREMA_CLUSTER_MISMATCH for a foreign position. */
  open(options: Partial<StreamOptions> = {}, consumer: Consumer = "internal"): ChangeStream {
    if (this.#closedBy !== null) throw this.#closedBy;
    const name = `${this.#boot}:${++this.#opened}`;
    const settings = { ...DEFAULT_STREAM_OPTIONS, ...options };
    const stream: ChangeStream = new ChangeStream(this.#source, name, settings, () =>
      this.#open.delete(stream),
    );
    this.#open.set(stream, consumer);
    return stream;
  }

  /**
   * Opens a consumer whose batches are plain data. Throws for invalid options, and as {@link open} does. It continues through `current` when
   * a restored cluster has replaced this one.
   */
  feed(options?: ChangeOptions, current: () => Changes = () => this): ChangeFeed {
    return new ChangeReader(
      { hashModulo: this.hashModulo, open: (resolved) => current().open(resolved, "program") },
      options,
    );
  }

  /** Opens a {@link feed} for a receiver on the network. `rights` is null if the receiver may read everything. */
  export(options: ChangeOptions, rights: ReadRights | null): ExportFeed {
    let stream: ChangeStream | undefined;
    const open = (resolved: Partial<StreamOptions>): ChangeStream => {
      stream = this.open(resolved, "export");
      return stream;
    };
    const countUnread: ExportFeed["countUnread"] = (unsentBytes, cutOff) => {
      const release = (): void => backlog.setOwn(0);
      const backlog = this.#backlogs.open(() => {
        release();
        cutOff();
      });
      // One receiver never exceeds the bound by itself, or it could not get past a large transaction.
      backlog.setOwn(Math.min(BACKLOG_BYTES / 2, unsentBytes + (stream?.queuedBytes ?? 0)));
      return release;
    };
    return Object.assign(new ChangeReader({ hashModulo: this.hashModulo, open }, options, rights), {
      countUnread,
    });
  }

  /** The number of receivers that are connected and take no data. */
  get stalledExports(): number {
    return [...this.#open].filter(
      ([{ unreadMs }, consumer]) => consumer === "export" && unreadMs > STALL_MS.export,
    ).length;
  }

  /** Flushes the feeds before a stop. The returned function says whether each has delivered all acknowledged writes, or has stalled. */
  finish(): () => boolean {
    const conditions = [...this.#open].flatMap(([stream, consumer]) => {
      if (consumer === "internal") return [];
      const isDelivered = stream.hurry();
      return () => isDelivered() || stream.unreadMs > STALL_MS[consumer];
    });
    return () => conditions.every((holds) => holds());
  }

  /** Returns a position that includes every write acknowledged before this call. Rejects with CREMA_TIMEOUT, or as {@link open} throws. */
  async position({ timeoutMs, signal }: CallOptions & { readonly timeoutMs: number }): Promise<string> {
    if (!(timeoutMs > 0)) throw new RangeError(`timeoutMs must be > 0, got ${timeoutMs}`);
    // A stream without prefixes carries no records.
    const stream = this.open({ from: "now", prefixes: [], onGap: "skip" });
    const abort = (): void =>
      stream.close(new CremaError("CREMA_ABORTED", "the call was aborted", { cause: signal?.reason }));
    const late = `some shard did not report its position within ${timeoutMs} ms`;
    const timer = this.#source.clock.setTimer(timeoutMs, () =>
      stream.close(new CremaError("CREMA_TIMEOUT", late, { retryable: true })),
    );
    addAbortListener(signal, abort);
    if (signal?.aborted) abort();
    try {
      return formatPosition(await stream.opened);
    } finally {
      timer.cancel();
      removeAbortListener(signal, abort);
      stream.close();
    }
  }

  /** Fails all streams with `reason`. */
  close(reason = new CremaError("CREMA_CLOSED", "the node or client was closed")): void {
    this.#closedBy ??= reason;
    for (const stream of this.#open.keys()) stream.close(this.#closedBy);
  }
}
