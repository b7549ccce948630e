/** A pipelined Redis connection that only counts its replies, so that the load leaves the processors to the nodes. */
import { createConnection, type Socket } from "node:net";
import { ReplyCounter } from "./reply-counter.ts";

/** Encoded Redis commands, and the number of their replies. */
export interface RedisRequest {
  readonly parts: readonly (string | Buffer)[];
  readonly replies: number;
}

/** The time after which a client gives up a request, and closes its connection. */
export const TIMEOUT_MS = 5_000;

interface Pending {
  repliesLeft: number;
  error: Error | null;
  readonly sentMs: number;
  resolve(): void;
  reject(error: Error): void;
}

export class CountingClient {
  /** Called for each reply that no request waits for, such as a message of a subscription. */
  onPush: () => void = () => {};
  readonly closed: Promise<void>;
  readonly #socket: Socket;
  readonly #pending: Pending[] = [];
  #replyBytes = 0;

  /** The connection is closed when the replies to one request exceed `replyBytesMax`. */
  constructor(port: number, timeoutMs = TIMEOUT_MS, replyBytesMax = Number.POSITIVE_INFINITY) {
    const counter = new ReplyCounter(["any"], (text) => {
      if (this.#pending[0] !== undefined) this.#pending[0].error ??= new Error(text);
    });
    counter.onReply = () => this.#onReply();
    let failure = new Error("closed by the node");
    this.#socket = createConnection({ host: "127.0.0.1", port, noDelay: true })
      .on("data", (chunk) => {
        this.#replyBytes += chunk.length;
        if (this.#replyBytes > replyBytesMax) this.#socket.destroy(new Error("the reply is too long"));
        else counter.push(chunk, chunk.length);
      })
      .on("error", (error) => {
        failure = error;
      });
    const watchdog = setInterval(() => {
      if (performance.now() - this.#pending[0]?.sentMs > timeoutMs)
        this.#socket.destroy(new Error("timeout"));
    }, 250);
    this.closed = new Promise((resolve) =>
      this.#socket.on("close", () => {
        clearInterval(watchdog);
        for (const { reject } of this.#pending.splice(0)) reject(failure);
        resolve();
      }),
    );
  }

  get isClosed(): boolean {
    return this.#socket.destroyed;
  }

  /** Rejects with the first error reply, or with the reason for which the connection has closed. */
  send({ parts, replies }: RedisRequest): Promise<void> {
    const socket = this.#socket;
    if (socket.destroyed) return Promise.reject(new Error("closed by the node"));
    if (socket.writableCorked === 0) {
      socket.cork();
      process.nextTick(() => socket.uncork());
    }
    for (const part of parts) socket.write(part, "latin1");
    return new Promise((resolve, reject) =>
      this.#pending.push({ repliesLeft: replies, error: null, sentMs: performance.now(), resolve, reject }),
    );
  }

  close(): void {
    this.#socket.destroy();
  }

  #onReply(): void {
    const oldest = this.#pending[0];
    if (oldest === undefined) this.onPush();
    else if (--oldest.repliesLeft === 0) {
      this.#pending.shift();
      this.#replyBytes = 0;
      if (oldest.error === null) oldest.resolve();
      else oldest.reject(oldest.error);
    }
  }
}
