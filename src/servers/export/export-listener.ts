/** The listen mode of the TCP export: subscribers connect to `--changes-port`. */
import { createServer, type Server, type Socket } from "node:net";
import type { Address } from "../../foundation/base/address.ts";
import { Accepting } from "../../network/net/accepting.ts";
import type { AdminApi } from "../admin/admin-api.ts";
import { listen, type SharedListen } from "../redis/listen.ts";
import type { Logger } from "../redis/logger.ts";
import { type TlsCertificate, TlsListener } from "../redis/resp-tls.ts";
import type { ExportAccess } from "./export-access.ts";
import { serveExport } from "./export-connection.ts";

/** The connection limit, including connections that have not sent their request yet. Further ones are closed. */
const CONNECTIONS_MAX = 64;

export interface ListenerDeps {
  readonly admin: Pick<AdminApi, "openChanges">;
  readonly access: ExportAccess;
  readonly logger: Logger;
  /** Reports a connection that was refused before it got any data. It must limit its rate. */
  readonly onRefused: (describe: () => string) => void;
}

export class ExportListener {
  readonly #deps: ListenerDeps;
  readonly #tls: TlsListener | null;
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  #accepting: Accepting | null = null;

  constructor(deps: ListenerDeps, certificate: TlsCertificate | null) {
    this.#deps = deps;
    const accept = (socket: Socket): void => void this.#serve(socket);
    const failed = (address: string, reason: string): void =>
      deps.onRefused(() => `subscriber ${address}: ${reason}`);
    this.#tls = certificate && new TlsListener(certificate, { accept, failed }, {});
    this.#server = this.#tls?.server ?? createServer(accept);
    this.#server.maxConnections = CONNECTIONS_MAX;
  }

  /** Resolves with the address that was bound. */
  async listen(wanted: Address, shared?: SharedListen): Promise<Address> {
    if (shared !== undefined) return shared(this.#server, wanted, "--changes-port");
    const address = await listen(this.#server, wanted, "--changes-port");
    this.#accepting = new Accepting(this.#server, (message) => this.#deps.logger.warn({}, message));
    return address;
  }

  renewCertificate(certificate: TlsCertificate): void {
    this.#tls?.renew(certificate);
  }

  /** Closes the port and all connections. Subscribers resume through another node. */
  async close(): Promise<void> {
    this.#accepting?.end();
    const closed = new Promise((resolve) => this.#server.close(resolve));
    for (const socket of this.#sockets) socket.destroy();
    this.#tls?.cut();
    await closed;
  }

  async #serve(socket: Socket): Promise<void> {
    const { admin, access, logger, onRefused } = this.#deps;
    const address = `${socket.remoteAddress}:${socket.remotePort}`;
    this.#sockets.add(socket);
    socket.once("close", () => this.#sockets.delete(socket));
    let hasStarted = false;
    const { message: reason } = await serveExport(socket, {
      openChanges: (options, rights) => admin.openChanges(options, rights),
      admit: (credentials) => access.admit(credentials),
      onStarted: () => {
        hasStarted = true;
        logger.info({ address }, "a subscriber follows the change stream");
      },
    });
    if (hasStarted) logger.info({ address, reason }, "a subscriber of the change stream has gone");
    else onRefused(() => `subscriber ${address}: ${reason}`);
  }
}
