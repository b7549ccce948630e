/** One pipelined connection to Redis or Crema. It never repeats a request. */
import type { Socket } from "node:net";
import { requestText } from "../../../execution/resp/request-text.ts";
import { Unavailable } from "../failures.ts";
import { addressOf, checkedReply, type Endpoint, loginCommands, openSocket } from "./endpoint.ts";
import { type Reply, ReplyParser } from "./reply-parser.ts";

export type Command = readonly string[];

const REPLY_TIMEOUT_MS = 30_000;

interface Waiter {
  readonly count: number;
  readonly replies: Reply[];
  resolve(replies: Reply[]): void;
  reject(error: unknown): void;
}

export class Connection {
  readonly endpoint: Endpoint;
  readonly #socket: Socket;
  readonly #parser: ReplyParser;
  readonly #waiters: Waiter[] = [];
  #unsent = "";
  #failure: unknown = null;

  private constructor(endpoint: Endpoint, socket: Socket) {
    const address = addressOf(endpoint);
    this.endpoint = endpoint;
    this.#socket = socket;
    this.#parser = new ReplyParser(address);
    socket.on("data", (chunk: string) => this.#receive(chunk));
    socket.on("error", ({ message }) =>
      this.#fail(new Unavailable(`lost the connection to ${address}: ${message.trim()}`)),
    );
    socket.on("close", () => this.#fail(new Unavailable(`${address} closed the connection`)));
    socket.setTimeout(REPLY_TIMEOUT_MS).on("timeout", () => {
      if (this.#waiters.length > 0) this.#fail(new Unavailable(`${address} does not reply`));
    });
  }

  /** Connects, logs in and selects `database`. */
  static async open(endpoint: Endpoint, database: number, signal: AbortSignal): Promise<Connection> {
    const connection = new Connection(endpoint, await openSocket(endpoint, signal));
    try {
      await connection.callAll([
        ...loginCommands(endpoint),
        database === 0 ? ["PING"] : ["SELECT", `${database}`],
      ]);
      return connection;
    } catch (error) {
      connection.close();
      throw error;
    }
  }

  /** Sends commands and returns their replies, including error replies. All commands of one turn share one socket write. */
  sendAll(commands: readonly Command[]): Promise<Reply[]> {
    if (this.#failure !== null) return Promise.reject(this.#failure);
    if (commands.length === 0) return Promise.resolve([]);
    if (this.#unsent === "") setImmediate(() => this.#flush());
    for (const command of commands) this.#unsent += requestText(command);
    return new Promise((resolve, reject) =>
      this.#waiters.push({ count: commands.length, replies: [], resolve, reject }),
    );
  }

  /** Like {@link sendAll}, but throws the first error. */
  async callAll(commands: readonly Command[]): Promise<Reply[]> {
    const replies = await this.sendAll(commands);
    return replies.map((reply, at) => checkedReply(reply, commands[at]?.[0] ?? "", this.endpoint));
  }

  close(): void {
    this.#socket.destroy();
  }

  #flush(): void {
    if (this.#failure === null) this.#socket.write(this.#unsent, "latin1");
    this.#unsent = "";
  }

  #receive(chunk: string): void {
    this.#parser.push(chunk);
    try {
      for (let reply = this.#parser.next(); reply !== undefined; reply = this.#parser.next()) {
        const [waiter] = this.#waiters;
        if (waiter === undefined)
          throw new Unavailable(`${addressOf(this.endpoint)} sent a reply without a request`);
        if (waiter.replies.push(reply) === waiter.count) this.#waiters.shift()?.resolve(waiter.replies);
      }
    } catch (error) {
      this.#fail(error);
    }
  }

  #fail(error: unknown): void {
    this.#failure ??= error;
    this.#socket.destroy();
    for (const waiter of this.#waiters.splice(0)) waiter.reject(this.#failure);
  }
}
