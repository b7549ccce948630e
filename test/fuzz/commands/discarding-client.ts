/** A Redis client that waits for replies without keeping them: a generated command may have a reply of any size. */
import { once } from "node:events";
import { connect, type Socket } from "node:net";

/** It closes the connection when a reply gets longer, as a real client would run out of memory. */
const REPLY_BYTES_MAX = 48 * 2 ** 20;
const AGGREGATES = "*~>%";

export class DiscardingClient {
  readonly #port: number;
  #socket: Socket | null = null;
  #line = "";
  /** Bytes of a bulk string, and elements, that are still to come. */
  #skip = 0;
  #missing = 0;
  #received = 0;
  #done = () => {};

  constructor(port: number) {
    this.#port = port;
  }

  /** Sends the commands as a pipeline. Resolves after the last reply, or when the connection has ended. */
  async send(commands: readonly (readonly string[])[]): Promise<void> {
    this.#socket ??= await this.#open();
    this.#missing = commands.length;
    this.#received = 0;
    const answered = new Promise<void>((resolve) => {
      this.#done = resolve;
    });
    const encode = (args: readonly string[]) =>
      `*${args.length}\r\n${args.map((arg) => `$${arg.length}\r\n${arg}\r\n`).join("")}`;
    this.#socket.write(Buffer.from(commands.map(encode).join(""), "latin1"));
    await answered;
  }

  close(): void {
    this.#socket?.destroy();
    this.#socket = null;
  }

  async #open(): Promise<Socket> {
    const socket = connect({ port: this.#port, host: "127.0.0.1", noDelay: true });
    await once(socket, "connect");
    this.#line = "";
    this.#skip = 0;
    socket.on("data", (data) => this.#take(data));
    // The server may close a connection for a request beyond its limits; `close` follows.
    socket.on("error", () => {});
    socket.on("close", () => {
      if (this.#socket !== socket) return;
      this.#socket = null;
      this.#done();
    });
    return socket;
  }

  #take(data: Buffer): void {
    this.#received += data.length;
    if (this.#received > REPLY_BYTES_MAX) this.#socket?.destroy();
    for (let at = 0; at < data.length; ) {
      if (this.#skip > 0) {
        const skipped = Math.min(this.#skip, data.length - at);
        this.#skip -= skipped;
        at += skipped;
        continue;
      }
      const end = data.indexOf(10, at);
      if (this.#line.length < 32)
        this.#line += data.toString("latin1", at, Math.min(at + 32, end < 0 ? data.length : end));
      if (end < 0) return;
      at = end + 1;
      this.#endLine();
    }
    if (this.#missing <= 0 && this.#skip === 0) this.#done();
  }

  #endLine(): void {
    const type = this.#line.charAt(0);
    const length = Number.parseInt(this.#line.slice(1), 10);
    this.#line = "";
    this.#missing--;
    if ((type === "$" || type === "=") && length >= 0) this.#skip = length + 2;
    else if (AGGREGATES.includes(type) && length > 0) this.#missing += type === "%" ? 2 * length : length;
  }
}
