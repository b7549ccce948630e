/**
 * The connections of one process to nodes over TCP, whoever dialled. Small frames leave at once (no Nagle), and a call of `write` is one write of
 * the socket.
 */

import { connect as netConnect, type Socket, type TcpNetConnectOpts } from "node:net";
import type { Address } from "../../foundation/base/address.ts";
import type { Connection, Streams } from "../transport/network.ts";
import { HostNames } from "./host-names.ts";
import type { SecureDial, SecureLinks } from "./secret/secure-links.ts";
import { SharedInput } from "./shared-input.ts";
import { TcpConnection } from "./tcp-connection.ts";
import type { UserTlsAcceptor } from "./user-tls.ts";

/** The kernel probes a connection that was idle for so long; the links above ping far more often. */
export const KEEP_ALIVE_DELAY_MS = 30_000;
/** How long `close` lets connections send what they hold. */
const CLOSE_GRACE_MS = 250;

export interface ConnectionsOptions {
  /** Looks up the hosts that are dialled. Default: one of its own. */
  readonly names?: HostNames;
  /** Encrypts connections, and refuses whoever does not know the secret. Default: there is none. */
  readonly security?: SecureLinks;
  /** Accepts clients that log in as users. Default: they are refused. */
  readonly users?: UserTlsAcceptor | null;
  /** Dials for a client that logs in as a user, in place of `security`. */
  readonly dialAsUser?: (to: TcpNetConnectOpts) => SecureDial;
}

export class TcpConnections {
  readonly #names: HostNames;
  readonly #security: SecureLinks | null;
  readonly #users: UserTlsAcceptor | null;
  readonly #dial: (to: TcpNetConnectOpts) => SecureDial | null;
  readonly #forgetSecret: () => void;
  readonly #connections = new Set<TcpConnection>();
  readonly #input = new SharedInput();
  readonly #accepted = new Set<TcpConnection>();
  #spokenFrom: string | null = null;
  #closing: Promise<void> | null = null;
  #onLastGone: () => void = () => {};

  constructor({ names = new HostNames(), security, users = null, dialAsUser }: ConnectionsOptions) {
    this.#names = names;
    this.#security = security ?? null;
    this.#users = users;
    this.#dial = dialAsUser ?? ((to) => security?.dial(to) ?? null);
    this.#forgetSecret = security?.onChange(() => this.#dropOutdated()) ?? (() => {});
  }

  /** The address of this machine from which the last connection to another one was made; null before the first. */
  get spokenFrom(): string | null {
    return this.#spokenFrom;
  }

  /** Connections that others have dialled. */
  get acceptedCount(): number {
    return this.#accepted.size;
  }

  connect(to: Address, timeoutMs: number): Connection {
    const options = {
      host: to.host,
      port: to.port,
      lookup: this.#names.forConnection,
      noDelay: true,
      keepAlive: true,
      keepAliveInitialDelay: KEEP_ALIVE_DELAY_MS,
    };
    const secure = this.#dial(options);
    const onread = this.#input.reading((bytes) => connection.receive(bytes));
    const socket = secure?.socket ?? netConnect({ ...options, onread });
    const connection: TcpConnection = this.#adopt(socket, to);
    socket.once("connect", () => {
      this.#names.reached(to.host, socket.remoteAddress ?? "");
      if (!connection.isLocal) this.#spokenFrom = socket.localAddress ?? null;
    });
    connection.dialling(secure, timeoutMs);
    if (this.#closing !== null) connection.destroy();
    return connection;
  }

  /** Somebody has dialled. */
  accept(socket: Socket, log: (message: string) => void): Connection {
    const connection = this.#adopt(socket, remoteOf(socket));
    this.#accepted.add(connection);
    connection.accepted(this.#security, this.#users, this.#input, log);
    return connection;
  }

  /** Resolves when all of them are gone. Idempotent. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    this.#forgetSecret();
    const left = new Promise<void>((resolve) => {
      this.#onLastGone = resolve;
    });
    for (const connection of this.#connections) connection.end();
    const grace = setTimeout(() => {
      for (const connection of this.#connections) connection.destroy();
    }, CLOSE_GRACE_MS);
    if (this.#connections.size > 0) await left;
    clearTimeout(grace);
  }

  #adopt(socket: Socket, remote: Address): TcpConnection {
    const connection = new TcpConnection(socket, remote, () => {
      this.#connections.delete(connection);
      this.#accepted.delete(connection);
      if (this.#connections.size === 0) this.#onLastGone();
    });
    this.#connections.add(connection);
    return connection;
  }

  /** Ends connections under a key that does not count any more. The links above dial again, with one that does. */
  #dropOutdated(): void {
    for (const connection of this.#connections)
      if (!connection.needsLogin && this.#security?.allows(connection.keyId) === false) connection.revoke();
  }
}

/** Streams of a process that nobody dials: no port is opened. */
export function openDialling(options: ConnectionsOptions): Streams {
  const connections = new TcpConnections(options);
  return {
    local: { host: "0.0.0.0", port: 0 },
    connect: (to, timeoutMs) => connections.connect(to, timeoutMs),
    onConnection: () => {},
    close: () => connections.close(),
  };
}

/** A socket that was reset before it could be looked at has no address any more. */
function remoteOf(socket: Socket): Address {
  return { host: socket.remoteAddress ?? "0.0.0.0", port: socket.remotePort ?? 0 };
}
