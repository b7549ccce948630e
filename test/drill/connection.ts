/** A pipelined Redis connection that passes values as buffers, so that the load leaves the processors to the nodes. It never retries. */
import { createConnection, type Socket } from "node:net";

/** A RESP2 reply. An error reply and a lost connection are both an `Error`. */
export type Reply = Buffer | number | null | Error | Reply[];
/** A command and its arguments. Strings are ASCII. */
export type Request = readonly (string | Buffer)[];

/** The longest silence while requests are pending. A node's own timeouts are much shorter. */
const SILENCE_MS_MAX = 60_000;

export class Connection {
  readonly #socket: Socket;
  readonly #pending: ((reply: Reply) => void)[] = [];
  #unread: Buffer = Buffer.alloc(0);
  #offset = 0;

  constructor(port: number) {
    let failure = new Error("the connection was closed");
    this.#socket = createConnection({ host: "127.0.0.1", port, noDelay: true, timeout: SILENCE_MS_MAX })
      .on("data", (chunk) => this.#receive(chunk))
      .on("timeout", () => this.#socket.destroy(new Error(`no reply for ${SILENCE_MS_MAX / 1_000} s`)))
      .on("error", (error) => {
        failure = error;
      })
      .on("close", () => {
        for (const resolve of this.#pending.splice(0)) resolve(failure);
      });
  }

  get isClosed(): boolean {
    return this.#socket.destroyed;
  }

  send(request: Request): Promise<Reply> {
    if (this.isClosed) return Promise.resolve(new Error("the connection was closed"));
    const socket = this.#socket;
    if (socket.writableCorked === 0) {
      socket.cork();
      setImmediate(() => socket.uncork());
    }
    let text = `*${request.length}\r\n`;
    for (const part of request) {
      text += `$${part.length}\r\n`;
      if (typeof part === "string") text += `${part}\r\n`;
      else {
        socket.write(text, "latin1");
        socket.write(part);
        text = "\r\n";
      }
    }
    socket.write(text, "latin1");
    return new Promise((resolve) => this.#pending.push(resolve));
  }

  close(): void {
    this.#socket.destroy();
  }

  #receive(chunk: Buffer): void {
    this.#unread = this.#unread.length === 0 ? chunk : Buffer.concat([this.#unread, chunk]);
    this.#offset = 0;
    let parsedBytes = 0;
    for (let reply = this.#parse(); reply !== undefined; reply = this.#parse()) {
      parsedBytes = this.#offset;
      this.#pending.shift()?.(reply);
    }
    this.#unread = this.#unread.subarray(parsedBytes);
  }

  /** Returns the next reply, or undefined if it is incomplete. */
  #parse(): Reply | undefined {
    const bytes = this.#unread;
    const lineEnd = bytes.indexOf(0x0a, this.#offset);
    if (lineEnd < 0) return undefined;
    const line = bytes.toString("latin1", this.#offset, lineEnd - 1);
    this.#offset = lineEnd + 1;
    if (line[0] === "-") return new Error(line.slice(1));
    if (line[0] === "+") return Buffer.from(line.slice(1));
    const number = Number(line.slice(1));
    if (line[0] === ":") return number;
    if (number < 0) return null;
    if (line[0] === "$") {
      this.#offset += number + 2;
      return this.#offset > bytes.length ? undefined : bytes.subarray(lineEnd + 1, this.#offset - 2);
    }
    const items: Reply[] = [];
    while (items.length < number) {
      const item = this.#parse();
      if (item === undefined) return undefined;
      items.push(item);
    }
    return items;
  }
}
