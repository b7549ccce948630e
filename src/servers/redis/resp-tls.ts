/** Encryption of the Redis door, by certificates as other servers have them: `rediss://` of the client libraries. */
import { constants } from "node:crypto";
import type { ServerOpts, Socket } from "node:net";
import { createServer, type TLSSocket, type Server as TlsServer } from "node:tls";

/** Whoever connects has so long to agree on the encryption. */
const HANDSHAKE_MS = 10_000;

/** In PEM. */
export interface TlsCertificate {
  /** Of this server, with those that lead to a known authority. */
  readonly cert: Buffer;
  readonly key: Buffer;
  /** Authorities that have to know the clients; null: clients need no certificate. */
  readonly ca: Buffer | null;
}

export interface TlsHandler {
  /** An encrypted connection, from which nothing was read. */
  accept(socket: TLSSocket): void;
  /** Somebody at `address` does not encrypt, or has no certificate that counts. */
  failed(address: string, reason: string): void;
}

export class TlsListener {
  readonly server: TlsServer;
  /** What carries the encrypted connections, those that are not yet agreed on among them. */
  readonly #carriers = new Set<Socket>();

  /** Throws when `certificate` is none, or its key belongs to another. */
  constructor(certificate: TlsCertificate, handler: TlsHandler, options: ServerOpts) {
    this.server = createServer({
      ...options,
      ...contextOf(certificate),
      requestCert: certificate.ca !== null,
      rejectUnauthorized: true,
      handshakeTimeout: HANDSHAKE_MS,
    });
    this.server.on("connection", (carrier: Socket) => {
      this.#carriers.add(carrier);
      carrier.once("close", () => this.#carriers.delete(carrier));
    });
    this.server.on("secureConnection", (socket) => handler.accept(socket));
    this.server.on("tlsClientError", (error: TlsError, socket) => {
      handler.failed(`${socket.remoteAddress}:${socket.remotePort}`, error.reason ?? error.message);
      socket.destroy();
    });
  }

  /** New connections get `certificate` from now on. Throws as the constructor, and then nothing has changed. */
  renew(certificate: TlsCertificate): void {
    this.server.setSecureContext(contextOf(certificate));
  }

  /** Ends everything that is open. */
  cut(): void {
    for (const carrier of this.#carriers) carrier.destroy();
  }
}

/** Of OpenSSL, whose message says where in its source it arose. */
interface TlsError extends Error {
  readonly reason?: string;
}

function contextOf({ cert, key, ca }: TlsCertificate) {
  // A ticket would let a client in without showing a certificate that may have expired since.
  return { cert, key, ...(ca === null ? {} : { ca, secureOptions: constants.SSL_OP_NO_TICKET }) };
}
