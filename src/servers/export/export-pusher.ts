/**
 * The connect mode of the TCP export. Of the nodes that name a collector, the one that holds a lock connects to it. The collector says
 * where to continue, so the cluster keeps no position, and a second connection during a takeover can only repeat changes.
 */

import { once } from "node:events";
import { connect, isIP, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { connect as connectTls, type SecureContextOptions } from "node:tls";
import { formatAddress } from "../../foundation/base/address.ts";
import { BACKOFF, Backoff } from "../../foundation/base/backoff.ts";
import type { Collector } from "../../foundation/config/export-options.ts";
import type { AdminApi } from "../admin/admin-api.ts";
import type { Logger } from "../redis/logger.ts";
import type { ExportAccess } from "./export-access.ts";
import { jsonFrame, serveExport } from "./export-connection.ts";

const CONNECT_MS_MAX = 5_000;
/** How long a failure is reported. Retries fail more often than this, so an older failure means that another node has taken over. */
const FAILURE_KEPT_MS = 20_000;

export interface PusherDeps {
  readonly collector: Collector;
  readonly token: string;
  readonly admin: Pick<AdminApi, "openChanges" | "nodeId" | "clusterId">;
  readonly access: ExportAccess;
  readonly logger: Logger;
  /** Called for each connection, so that renewed files are used. */
  tlsOptions(): Promise<SecureContextOptions>;
  /** Whether the whole cluster is stopping. Its locks are released before the end of the stream is sent. */
  isClusterStopping(): boolean;
  /** Waits for a cluster-wide lock. Its `signal` aborts when it is lost. */
  lock(
    name: string,
    signal: AbortSignal,
  ): Promise<{ readonly signal: AbortSignal; release(): Promise<unknown> }>;
}

export class ExportPusher {
  readonly #deps: PusherDeps;
  readonly #closing = new AbortController();
  readonly #backoff = new Backoff(BACKOFF.socket);
  /** The last failure that was logged. It is not logged again until a connection has worked. */
  #lastFailure = "";
  #failedAtMs = 0;

  constructor(deps: PusherDeps) {
    this.#deps = deps;
    void this.#run();
  }

  /** Why the collector gets no changes; null if it does, as far as this node knows. */
  get problem(): string | null {
    if (this.#lastFailure === "" || performance.now() - this.#failedAtMs > FAILURE_KEPT_MS) return null;
    return `the export of the change stream to ${formatAddress(this.#deps.collector)} has stalled: ${this.#lastFailure}`;
  }

  /** Stops the export. The lock is released in the background, or when the node closes. */
  close(): void {
    this.#closing.abort();
  }

  async #run(): Promise<void> {
    const { signal } = this.#closing;
    while (!signal.aborted) {
      // Before the node has joined, there is no lock to ask for.
      if (this.#deps.admin.clusterId !== null)
        await this.#pushWhileLocked(signal).catch((error: Error) => this.#report(error));
      await sleep(this.#backoff.delayMs, undefined, { signal }).catch(() => {});
    }
  }

  /** Takes the lock and pushes changes. Releases the lock after each failure, because another node may reach the collector. */
  async #pushWhileLocked(closing: AbortSignal): Promise<void> {
    const lock = await this.#deps.lock(`crema:changes-to:${formatAddress(this.#deps.collector)}`, closing);
    const lost = new AbortController();
    lock.signal.addEventListener("abort", () => {
      if (!this.#deps.isClusterStopping()) lost.abort();
    });
    try {
      this.#report(await this.#push(AbortSignal.any([closing, lost.signal])));
    } finally {
      await lock.release();
    }
  }

  async #push(signal: AbortSignal): Promise<Error> {
    const { admin, access, token, logger, collector } = this.#deps;
    const socket = await this.#connect(signal);
    const cut = (): void => void socket.destroy(new Error("this node has lost the lock"));
    const ended = serveExport(socket, {
      openChanges: (options, rights) => admin.openChanges(options, rights),
      admit: () => access.configured(),
      onStarted: () => {
        this.#backoff.reset();
        this.#lastFailure = "";
        logger.info({ collector: formatAddress(collector) }, "pushing the change stream");
      },
    });
    signal.addEventListener("abort", cut);
    socket.write(
      jsonFrame({ hello: { cluster: admin.clusterId, node: admin.nodeId, token: token || null } }),
    );
    return ended.finally(() => signal.removeEventListener("abort", cut));
  }

  async #connect(signal: AbortSignal): Promise<Socket> {
    const { host, port, usesTls } = this.#deps.collector;
    const name = isIP(host) === 0 ? { servername: host } : {};
    const socket = usesTls
      ? connectTls({ host, port, ...name, ...(await this.#deps.tlsOptions()), rejectUnauthorized: true })
      : connect({ host, port });
    const timer = setTimeout(() => socket.destroy(new Error("connecting timed out")), CONNECT_MS_MAX);
    try {
      await once(socket, usesTls ? "secureConnect" : "connect", { signal });
      return socket;
    } catch (error) {
      socket.destroy();
      throw error;
    } finally {
      clearTimeout(timer);
    }
  }

  #report({ message: reason }: Error): void {
    this.#backoff.next();
    this.#failedAtMs = performance.now();
    if (this.#closing.signal.aborted || reason === this.#lastFailure) return;
    this.#lastFailure = reason;
    this.#deps.logger.warn(
      { collector: formatAddress(this.#deps.collector), reason },
      "cannot push the change stream; retrying",
    );
  }
}
