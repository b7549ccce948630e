/** Opens consumers of the change stream in a node or a client, and ends them when that closes. */

import { firstRelease, SINCE } from "../../base/cluster-version.ts";
import { CremaError } from "../../base/errors.ts";
import type { BootNonce, NodeId } from "../../base/ids.ts";
import type { CallOptions } from "../../contracts/call-options.ts";
import type { ChangeFeed, ChangeOptions } from "../../contracts/change-feed.ts";
import type { HashModulo } from "../../placement/shard-map.ts";
import type { Rpc } from "../../transport/rpc.ts";
import { ChangeReader } from "../feed/change-reader.ts";
import type { ChangeSource } from "./change-source.ts";
import { ChangeStream } from "./change-stream.ts";
import { formatPosition } from "./position.ts";
import { type ChangeRequest, METHOD_CHANGES } from "./protocol.ts";
import { DEFAULT_STREAM_OPTIONS, type StreamOptions } from "./stream-options.ts";

export class Changes {
  readonly #source: ChangeSource;
  readonly #boot: BootNonce;
  readonly #open = new Set<ChangeStream>();
  #opened = 0;
  #closedBy: CremaError | null = null;

  constructor(source: ChangeSource, boot: BootNonce) {
    this.#source = source;
    this.#boot = boot;
  }

  get hashModulo(): HashModulo {
    return this.#source.hashModulo;
  }

  /** Whether the cluster version allows the change stream. */
  get isAvailable(): boolean {
    return this.#source.version.allows(SINCE.changeStream);
  }

  /** Throws `CREMA_NOT_READY`, `CREMA_PROTOCOL` before the upgrade, and `CREMA_CLUSTER_MISMATCH` for another cluster's position. */
  open(options: Partial<StreamOptions> = {}): ChangeStream {
    if (this.#closedBy !== null) throw this.#closedBy;
    if (this.#source.cluster() !== null && !this.isAvailable) {
      const needed = `cluster version ${SINCE.changeStream} (release ${firstRelease(SINCE.changeStream)})`;
      throw new CremaError("CREMA_PROTOCOL", `the change stream needs ${needed}; run 'crema upgrade'`);
    }
    const name = `${this.#boot}:${++this.#opened}`;
    const settings = { ...DEFAULT_STREAM_OPTIONS, ...options };
    const stream: ChangeStream = new ChangeStream(this.#source, name, settings, () =>
      this.#open.delete(stream),
    );
    this.#open.add(stream);
    return stream;
  }

  /** A consumer whose batches are plain data. Throws for invalid options, and as {@link open} does. */
  feed(options?: ChangeOptions): ChangeFeed {
    return new ChangeReader(this, options);
  }

  /** A position that includes every write acknowledged before this call. Rejects with CREMA_TIMEOUT, or as {@link open} throws. */
  async position({ timeoutMs, signal }: CallOptions & { readonly timeoutMs: number }): Promise<string> {
    if (!(timeoutMs > 0)) throw new RangeError(`timeoutMs must be > 0, got ${timeoutMs}`);
    // No prefix: the stream carries no records.
    const stream = this.open({ from: "now", prefixes: [] });
    const abort = (): void => stream.close(new CremaError("CREMA_ABORTED", "the call was aborted"));
    const late = `some shard did not report its position within ${timeoutMs} ms`;
    const timer = this.#source.clock.setTimer(timeoutMs, () =>
      stream.close(new CremaError("CREMA_TIMEOUT", late, { retryable: true })),
    );
    signal?.addEventListener("abort", abort);
    if (signal?.aborted) abort();
    try {
      return formatPosition(await stream.opened);
    } finally {
      timer.cancel();
      signal?.removeEventListener("abort", abort);
      stream.close();
    }
  }

  /** Fails all streams with `reason`. */
  close(reason = new CremaError("CREMA_CLOSED", "the node or client was closed")): void {
    this.#closedBy ??= reason;
    for (const stream of this.#open) stream.close(this.#closedBy);
  }
}

/** Sends a request to another node. */
export function callChanges(
  calls: Rpc,
  node: NodeId,
  request: ChangeRequest,
  timeoutMs: number,
): Promise<unknown> {
  return calls.call(node, METHOD_CHANGES, request, { timeoutMs, needs: SINCE.changeStream });
}
