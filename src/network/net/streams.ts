/**
 * Peer connections over TCP, in both directions: the `Streams` port on `node:net`. Every connection it opened ends with it.
 */
import { createServer, isIP, type Server } from "node:net";
import { type Address, formatAddress } from "../../foundation/base/address.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import type { Connection, Streams } from "../transport/network.ts";
import { ACCEPT_BACKLOG, Accepting } from "./accepting.ts";
import { type ConnectionsOptions, KEEP_ALIVE_DELAY_MS, TcpConnections } from "./tcp-connections.ts";

export interface StreamsOptions extends ConnectionsOptions {
  /** Interface to listen on. */
  readonly host: string;
  /** 0 = any free one. */
  readonly port: number;
  /** Incoming connections at a time; further ones are closed at once. Default 8,192. */
  readonly connectionLimit?: number;
  /** For people: the listening socket reported an error, as when the process runs out of descriptors. It goes on listening. */
  readonly log?: (message: string) => void;
}

/** Connections over TCP know where they come from. */
export interface MachineStreams extends Streams {
  /** The address of this machine from which the last connection to another one was made; null before the first. */
  readonly spokenFrom: string | null;
}

export const CONNECTION_LIMIT_DEFAULT = 8_192;

/**
 * Listens and resolves once bound. Rejects with `CREMA_ADDRESS_IN_USE` when the port is taken, or
 * `CREMA_ADDRESS_UNAVAILABLE` when the host is no address of this machine. Connections that arrive before
 * `onConnection` is set are closed.
 */
export async function openStreams(options: StreamsOptions): Promise<MachineStreams> {
  const server = createServer({ noDelay: true, keepAlive: true, keepAliveInitialDelay: KEEP_ALIVE_DELAY_MS });
  await listen(server, options);
  return new TcpStreams(server, options);
}

class TcpStreams implements MachineStreams {
  readonly local: Address;
  readonly #server: Server;
  readonly #accepting: Accepting;
  readonly #connections: TcpConnections;
  #closing: Promise<void> | null = null;
  onConnection: (connection: Connection) => void = (connection) => connection.destroy();

  constructor(server: Server, options: StreamsOptions) {
    const bound = server.address();
    if (bound === null || typeof bound === "string")
      throw new TypeError("a TCP server has an address and a port");
    this.local = { host: isIP(options.host) === 0 ? bound.address : options.host, port: bound.port };
    this.#server = server;
    this.#connections = new TcpConnections(options);
    const log = options.log ?? (() => {});
    const limit = options.connectionLimit ?? CONNECTION_LIMIT_DEFAULT;
    // Not `maxConnections`: the server no longer counts a socket that has given its handle away.
    server.on("connection", (socket) => {
      if (this.#connections.acceptedCount >= limit) socket.destroy();
      else this.onConnection(this.#connections.accept(socket, log));
    });
    this.#accepting = new Accepting(server, log);
  }

  connect(to: Address, timeoutMs: number): Connection {
    return this.#connections.connect(to, timeoutMs);
  }

  get spokenFrom(): string | null {
    return this.#connections.spokenFrom;
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    this.#accepting.end();
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()));
    await this.#connections.close();
    await closed;
  }
}

function listen(server: Server, options: StreamsOptions): Promise<void> {
  return new Promise((resolve, reject) => {
    const failed = (error: NodeJS.ErrnoException): void => {
      server.close();
      reject(listenError(options, error));
    };
    server.once("error", failed);
    server.listen(
      { host: options.host, port: options.port, backlog: ACCEPT_BACKLOG, exclusive: true },
      () => {
        server.off("error", failed);
        resolve();
      },
    );
  });
}

function listenError(options: StreamsOptions, cause: NodeJS.ErrnoException): CremaError {
  const address = formatAddress(options);
  if (cause.code === "EADDRINUSE") {
    return new CremaError(
      "CREMA_ADDRESS_IN_USE",
      `TCP ${address} is in use by another process: stop it, or choose another port with --port`,
      { cause },
    );
  }
  return new CremaError(
    "CREMA_ADDRESS_UNAVAILABLE",
    `cannot bind TCP ${address} (${cause.code ?? cause.message}): check --host and --port`,
    { cause },
  );
}
