/**
 * The sockets of an HTTP listener and whether each has a request running. Closing a listener leaves its idle sockets
 * open, and Node.js does not count a socket that never carried a request as idle: browsers open such in advance.
 */
import type { Server } from "node:http";
import type { Socket } from "node:net";
import { Server as TlsServer } from "node:tls";

/** Knows when a socket may be closed without cutting an answer off. */
export class HttpConnections {
  /** Requests running on each open socket. */
  readonly #running = new Map<Socket, number>();
  /** TCP sockets whose TLS handshake is not finished, by their remote address. Requests name the TLS socket instead. */
  readonly #handshaking = new Map<string, Socket>();
  #closing = false;

  constructor(server: Server) {
    const isTls = server instanceof TlsServer;
    if (isTls) server.on("connection", (socket: Socket) => this.#beginHandshake(socket));
    server.on(isTls ? "secureConnection" : "connection", (socket: Socket) => {
      if (isTls) this.#handshaking.delete(remoteOf(socket));
      if (this.#closing) {
        socket.destroy();
        return;
      }
      this.#running.set(socket, 0);
      socket.on("close", () => this.#running.delete(socket));
    });
    server.on("request", ({ socket }, response) => {
      this.#add(socket, 1);
      response.on("close", () => this.#add(socket, -1));
    });
  }

  /** Closes every socket without a request now, and the others when their answer is sent. */
  closeWhenIdle(): void {
    this.#closing = true;
    for (const socket of this.#handshaking.values()) socket.destroy();
    for (const [socket, running] of this.#running) if (running === 0) socket.destroy();
  }

  /** Closes every socket now. */
  destroyAll(): void {
    for (const socket of this.#running.keys()) socket.destroy();
  }

  #beginHandshake(socket: Socket): void {
    const remote = remoteOf(socket);
    this.#handshaking.set(remote, socket);
    socket.on("close", () => {
      if (this.#handshaking.get(remote) === socket) this.#handshaking.delete(remote);
    });
  }

  #add(socket: Socket, change: 1 | -1): void {
    const running = this.#running.get(socket);
    if (running === undefined) return;
    this.#running.set(socket, running + change);
    if (this.#closing && running + change === 0) socket.destroySoon();
  }
}

function remoteOf({ remoteAddress, remotePort }: Socket): string {
  return `${remoteAddress} ${remotePort}`;
}
