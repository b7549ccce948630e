/**
 * The Redis client of the tests. It pipelines, says exactly which requests were answered, and never retries. Its subclasses differ only in
 * the values that they make of replies: plain text for tests of behaviour, and the types on the wire for tests of the protocol.
 * Load generators use test/bench/load/counting-client.ts, which keeps no replies.
 */
import { once } from "node:events";
import { connect, type Socket } from "node:net";

/** A status line. */
export class Status {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

/** An error line. */
export class ErrorReply {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

/** An error reply of a {@link RespClient}. It is a value, and the test decides what it means. */
export class RespError {
  readonly message: string;

  constructor(message: string) {
    this.message = message;
  }
}

/** The connection ended before the reply came, so the request may or may not have run. */
export class ConnectionLost extends Error {
  override readonly name = "ConnectionLost";
}

export type Value = null | number | string | Status | ErrorReply | Value[] | Map<Value, Value>;
export type RespValue = string | number | null | RespError | readonly RespValue[];
/** A port of this machine, or host:port. */
export type RedisServer = number | string;

export const OK = new Status("OK");

/** Encodes a request whose arguments are binary strings. */
export function encodeRequest(...args: readonly string[]): string {
  return `*${args.length}\r\n${args.map((arg) => `$${arg.length}\r\n${arg}\r\n`).join("")}`;
}

/** How strings travel, and the values that stand for them. */
export interface ReplyStyle {
  readonly encoding: "utf8" | "latin1";
  /** Whether bulk strings stay buffers. */
  readonly keepsBytes?: boolean;
  status(text: string): unknown;
  error(text: string): unknown;
  /** Whether a reply that nothing waits for, such as a message, is kept for the next call. */
  readonly keepsPushes: boolean;
}

interface Waiter {
  readonly wantsRaw: boolean;
  resolve(reply: unknown): void;
  reject(error: Error): void;
}

export class PipelinedClient<Reply> {
  readonly socket: Socket;
  /** Whether the connection has ended. */
  closed = false;
  readonly #style: ReplyStyle;
  readonly #waiters: Waiter[] = [];
  /** The bytes that have not been parsed, and the size below which they cannot hold a whole reply. */
  #unread: Buffer[] = [];
  #unreadBytes = 0;
  #neededBytes = 1;
  #failure = "the server closed the connection";

  constructor(socket: Socket, style: ReplyStyle) {
    this.socket = socket;
    this.#style = style;
    socket.on("data", (chunk: Buffer) => {
      this.#unread.push(chunk);
      this.#unreadBytes += chunk.length;
      this.#deliver();
    });
    socket.on("error", ({ message }) => {
      this.#failure = message;
    });
    socket.on("close", () => this.#onClose());
  }

  /** Sends a command. All commands of one turn travel in one write. Rejects with {@link ConnectionLost}. */
  sendAll(parts: readonly (string | Buffer)[]): Promise<Reply> {
    const { socket } = this;
    const { encoding } = this.#style;
    if (this.closed) return this.reply();
    if (socket.writableCorked === 0) {
      socket.cork();
      queueMicrotask(() => socket.uncork());
    }
    let text = `*${parts.length}\r\n`;
    for (const part of parts) {
      text += `$${Buffer.byteLength(part, encoding)}\r\n`;
      if (typeof part === "string") text += `${part}\r\n`;
      else {
        socket.write(text, encoding);
        socket.write(part);
        text = "\r\n";
      }
    }
    socket.write(text, encoding);
    return this.reply();
  }

  /** Sends a binary string as it is. */
  write(bytes: string): void {
    this.socket.write(bytes, "latin1");
  }

  /** Resolves with the next reply. */
  reply(): Promise<Reply> {
    return this.#next(false) as Promise<Reply>;
  }

  /** Resolves with the bytes of the next reply. */
  rawReply(): Promise<string> {
    return this.#next(true) as Promise<string>;
  }

  /** Resolves with all unread bytes once the server has closed the connection. */
  async untilClosed(): Promise<string> {
    if (!this.closed) await new Promise((resolve) => this.socket.once("close", resolve));
    this.#unreadBytes = 0;
    return Buffer.concat(this.#unread.splice(0)).toString("latin1");
  }

  /** Ends the connection, and rejects the unanswered requests at once. */
  close(): void {
    this.socket.destroy();
    this.#onClose();
  }

  #next(wantsRaw: boolean): Promise<unknown> {
    return new Promise((resolve, reject) => {
      this.#waiters.push({ wantsRaw, resolve, reject });
      this.#deliver();
      if (this.closed) this.#onClose();
    });
  }

  #deliver(): void {
    while (this.#unreadBytes >= this.#neededBytes && (this.#waiters.length > 0 || !this.#style.keepsPushes)) {
      const bytes = this.#unread.length === 1 ? this.#unread[0] : Buffer.concat(this.#unread);
      const { value, end } = parse(bytes, 0, this.#style);
      const isWhole = end <= bytes.length;
      const rest = isWhole ? bytes.subarray(end) : bytes;
      this.#unread = rest.length === 0 ? [] : [rest];
      this.#unreadBytes = rest.length;
      this.#neededBytes = isWhole ? 1 : end;
      const waiter = isWhole ? this.#waiters.shift() : undefined;
      waiter?.resolve(waiter.wantsRaw ? bytes.toString("latin1", 0, end) : value);
    }
  }

  #onClose(): void {
    this.closed = true;
    const unread = JSON.stringify(this.#unread[0]?.toString("latin1", 0, 200) ?? "");
    for (const { reject } of this.#waiters.splice(0))
      reject(new ConnectionLost(`closed before a reply, after ${unread}: ${this.#failure}`));
  }
}

/** Sends and receives UTF-8 text. */
export class RespClient extends PipelinedClient<RespValue> {
  readonly door: RedisServer;

  constructor(door: RedisServer) {
    const [host, port] = typeof door === "number" ? ["127.0.0.1", door] : door.split(":");
    const error = (text: string) => new RespError(text);
    const socket = connect({ port: Number(port), host, noDelay: true });
    super(socket, { encoding: "utf8", status: String, error, keepsPushes: false });
    this.door = door;
  }

  static async open(door: RedisServer): Promise<RespClient> {
    const client = new RespClient(door);
    await once(client.socket, "connect");
    return client;
  }

  send(...parts: readonly string[]): Promise<RespValue> {
    return this.sendAll(parts);
  }

  /** Like {@link send}, but an error reply is thrown. */
  async ask(...parts: readonly string[]): Promise<RespValue> {
    const value = await this.sendAll(parts);
    if (value instanceof RespError) throw new Error(value.message);
    return value;
  }
}

/** Sends and receives binary strings, and tells a status from a bulk string. */
export class RespTestClient extends PipelinedClient<Value> {
  constructor(socket: Socket) {
    const [status, error] = [(text: string) => new Status(text), (text: string) => new ErrorReply(text)];
    super(socket, { encoding: "latin1", status, error, keepsPushes: true });
  }

  static async open(port: number): Promise<RespTestClient> {
    const client = new RespTestClient(connect({ port, host: "127.0.0.1", noDelay: true }));
    await once(client.socket, "connect");
    return client;
  }

  /** Sends one request at once, and waits for its reply. */
  ask(...args: readonly string[]): Promise<Value> {
    this.write(encodeRequest(...args));
    return this.reply();
  }

  destroy(): void {
    this.socket.destroy();
  }
}

/** Parses the RESP2 or RESP3 reply at `start`. If it is incomplete, `end` is a size that `bytes` must reach first. */
function parse(bytes: Buffer, start: number, style: ReplyStyle): { value: unknown; end: number } {
  const lineEnd = bytes.indexOf("\r\n", start);
  if (lineEnd < 0) return { value: null, end: bytes.length + 1 };
  const type = String.fromCharCode(bytes[start]);
  const line = bytes.toString("latin1", start + 1, lineEnd);
  const number = Number(line);
  let end = lineEnd + 2;
  if (type === "+") return { value: style.status(line), end };
  if (type === "-") return { value: style.error(line), end };
  if (type === ":" || type === ",") return { value: number, end };
  if (type === "(") return { value: line, end };
  if (type === "#") return { value: line === "t" ? 1 : 0, end };
  if (type === "_" || number < 0) return { value: null, end };
  if (type === "$" || type === "=") {
    // A verbatim string begins with its format.
    const body = bytes.subarray(type === "=" ? end + 4 : end, end + number);
    end += number + 2;
    return { value: style.keepsBytes || end > bytes.length ? body : body.toString(style.encoding), end };
  }
  if (!"*~>%".includes(type)) throw new Error(`not a reply: ${JSON.stringify(type + line.slice(0, 50))}`);
  const items: unknown[] = [];
  while (items.length < (type === "%" ? 2 * number : number) && end <= bytes.length) {
    const item = parse(bytes, end, style);
    items.push(item.value);
    end = item.end;
  }
  if (type !== "%") return { value: items, end };
  return { value: new Map(items.flatMap((key, at) => (at % 2 === 0 ? [[key, items[at + 1]]] : []))), end };
}
