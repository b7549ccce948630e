/** A client that asks as a replica of Redis does, and keeps what it is sent. */
import { createConnection, type Socket } from "node:net";
import { onTestFinished } from "vitest";
import { requestText } from "../../src/execution/resp/request-text.ts";
import { RespRequestParser } from "../../src/execution/resp/resp-request-parser.ts";
import { waitUntil } from "./wait-until.ts";

/** Answers to REPLCONF, then what PSYNC says, then the length of the file or its mark. */
const HEAD = /^(?:\+.*\r\n)*\$(?:EOF:(.{40})|(\d+))\r\n/;

export class TestReplica {
  /** Everything up to the end of the file. */
  received = "";
  file: string | null = null;
  readonly commands: string[][] = [];
  isClosed = false;
  readonly socket: Socket;
  readonly #parser = new RespRequestParser((args) => this.commands.push(args));

  constructor(port: number, ...requests: readonly string[]) {
    this.socket = createConnection({ port, host: "127.0.0.1", noDelay: true });
    onTestFinished(() => void this.socket.destroy());
    this.socket.on("data", (chunk) => this.#take(chunk));
    this.socket.on("error", () => undefined);
    this.socket.on("close", () => {
      this.isClosed = true;
    });
    for (const request of requests) this.send(request);
  }

  static async attached(port: number): Promise<TestReplica> {
    const replica = new TestReplica(port, "SYNC");
    await replica.untilFile();
    return replica;
  }

  /** Sends `request`, and waits for an answer of one line. */
  async ask(request: string): Promise<string> {
    this.received = "";
    this.send(request);
    return waitUntil("it is answered", 10_000, () =>
      this.received.endsWith("\r\n") ? this.received.trim() : null,
    );
  }

  send(request: string): void {
    this.socket.write(requestText(request.split(" ")));
  }

  untilFile(): Promise<string> {
    return waitUntil("the file is there", 30_000, () => this.file);
  }

  /** Takes the commands up to the one that names `key`, that included. */
  async upTo(key: string): Promise<readonly (readonly string[])[]> {
    const count = await waitUntil(
      `${key} is told`,
      30_000,
      () => this.commands.findIndex((args) => args[1] === key) + 1 || null,
    );
    return this.commands.splice(0, count).filter(([name]) => name !== "PING");
  }

  #take(chunk: Buffer): void {
    if (this.file !== null) {
      this.#parser.push(chunk);
      return;
    }
    this.received += chunk.toString("latin1");
    const [head, mark, length] = HEAD.exec(this.received) ?? [];
    if (head === undefined) return;
    const rest = this.received.slice(head.length);
    if (mark !== undefined) {
      if (rest.endsWith(mark)) this.file = rest.slice(0, -mark.length);
    } else if (rest.length >= Number(length)) {
      this.file = rest.slice(0, Number(length));
      this.#parser.push(Buffer.from(rest.slice(Number(length)), "latin1"));
    }
  }
}
