/** Opens consumers of the change stream in a node or a client, and ends them when that closes. */
import { firstRelease, SINCE } from "../../base/cluster-version.ts";
import { CremaError } from "../../base/errors.ts";
import type { BootNonce, NodeId } from "../../base/ids.ts";
import type { Rpc } from "../../transport/rpc.ts";
import type { ChangeSource } from "./change-source.ts";
import { ChangeStream } from "./change-stream.ts";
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
