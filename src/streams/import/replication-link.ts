/**
 * A connection to Redis as its replica: the handshake, the RDB file of a full sync, and the stream of commands.
 * During a full sync it spills what the target has not taken yet, because Redis drops a replica whose output buffer is full. Otherwise it
 * stops reading while 1 MiB is unconsumed, so that the source buffers.
 */
import type { Socket } from "node:net";
import { requestText } from "../../execution/resp/request-text.ts";
import { SpillFiles } from "../../network/net/spill-files.ts";
import { ImportFailed, quoted, Refused, Unavailable } from "./failures.ts";
import type { Command } from "./resp/connection.ts";
import { addressOf, checkedReply, type Endpoint, loginCommands, openSocket } from "./resp/endpoint.ts";
import { ReplyError, ReplyParser } from "./resp/reply-parser.ts";

export interface StreamPosition {
  readonly replicationId: string;
  /** The replication offset, in bytes of the stream. */
  readonly offset: number;
}

export interface StreamedCommand {
  readonly args: Command;
  /** The stream offset after this command. */
  readonly offset: number;
}

/** The source does not accept this client as a replica. */
export class ReplicationRefused extends ImportFailed {}

const BUFFERED_BYTES_MAX = 1024 * 1024;
/** After the file, the spilled commands may grow by this factor. A target that falls further behind would never catch up. */
const SPILL_GROWTH_MAX = 2;
const LINE_BYTES_MAX = 64 * 1024;
const HEARTBEAT_MS = 1_000;
/** Redis pings its replicas every 10 s by default, and gives up on them after this time. */
const SILENCE_MS_MAX = 60_000;
const EOF_MARK_BYTES = 40;
/** Valkey sends the expiries of hash fields only to a replica of this version or later. */
const VALKEY_VERSION = "9.0.0";

export class ReplicationLink {
  /** Where the stream of commands begins. */
  start: StreamPosition = { replicationId: "?", offset: -2 };
  /** Whether an RDB file precedes the commands. */
  isFullSync = true;
  /** The size of the RDB file; null while unknown, and in a diskless sync. */
  snapshotBytes: number | null = null;
  readonly #endpoint: Endpoint;
  readonly #socket: Socket;
  readonly #parser: ReplyParser;
  /** The input in order: what a reader has put back, what was spilled, and the newest bytes. */
  #unread = "";
  readonly #spill = new SpillFiles().open();
  #buffered = "";
  #spillBytesMax = 0;
  #failure: Unavailable | null = null;
  #wake = (): void => undefined;
  #heartbeat: NodeJS.Timeout | undefined;
  #acknowledged: number | null = null;

  private constructor(endpoint: Endpoint, socket: Socket) {
    const address = addressOf(endpoint);
    this.#endpoint = endpoint;
    this.#socket = socket;
    this.#parser = new ReplyParser(address);
    socket.on("data", (chunk: string) => {
      this.#buffered += chunk;
      this.#applyBackpressure();
      this.#wake();
    });
    socket.on("error", ({ message }) => this.#fail(`lost the connection to ${address}: ${message.trim()}`));
    socket.on("close", () => {
      const { overflow } = this.#spill;
      this.#fail(`${address} closed the replication link${overflow === null ? "" : `; ${overflow.message}`}`);
    });
  }

  /** Connects as a replica, and requests a partial sync at `from`, or a full sync if that is null. */
  static async open(
    endpoint: Endpoint,
    from: StreamPosition | null,
    signal: AbortSignal,
  ): Promise<ReplicationLink> {
    const link = new ReplicationLink(endpoint, await openSocket(endpoint, signal));
    try {
      await link.#handshake(from);
      return link;
    } catch (error) {
      link.close();
      throw error instanceof Refused ? new ReplicationRefused(error.message, { cause: error }) : error;
    }
  }

  /** The chunks of the RDB file. Read them all before the commands. */
  async *snapshot(): AsyncGenerator<string, void> {
    const header = await this.#line("PSYNC");
    const [, mark, length] = /^\$(?:EOF:(.{40})|(\d+))$/.exec(header) ?? [];
    if (mark !== undefined) return yield* this.#chunksBefore(mark);
    if (length === undefined) throw this.#unexpected(header);
    this.snapshotBytes = Number(length);
    for (let left = this.snapshotBytes; left > 0;) {
      const chunk = await this.#take();
      this.#unread = chunk.slice(left);
      yield chunk.slice(0, left);
      left -= chunk.length;
    }
  }

  /** Waits for input, and returns the commands that it completes. */
  async commands(): Promise<readonly StreamedCommand[]> {
    const parser = this.#parser;
    if (this.#spill.bytes === 0 || this.#spillBytesMax === Number.POSITIVE_INFINITY)
      this.#spillBytesMax = SPILL_GROWTH_MAX * this.#spill.bytes;
    parser.push(await this.#take());
    const commands: StreamedCommand[] = [];
    for (let args = parser.next(); args !== undefined; args = parser.next()) {
      if (!Array.isArray(args) || args.length === 0 || args.some((arg) => typeof arg !== "string"))
        throw this.#unexpected(String(args));
      commands.push({ args, offset: this.start.offset + parser.position });
    }
    return commands;
  }

  /** Reports that the stream is applied up to `offset`. After a diskless sync the source sends no commands before that. */
  acknowledge(offset: number): void {
    this.#acknowledged = offset;
    this.#sendHeartbeat();
  }

  close(): void {
    this.#spillBytesMax = 0;
    // The newest bytes must not be read without the spilled ones before them.
    this.#spill.clear();
    this.#buffered = "";
    this.#socket.destroy();
  }

  async #handshake(from: StreamPosition | null): Promise<void> {
    for (const command of loginCommands(this.#endpoint)) await this.#request(command);
    await this.#request(["REPLCONF", "capa", "eof", "capa", "psync2"]);
    // Redis refuses this option, which changes nothing.
    this.#socket.write(requestText(["REPLCONF", "version", VALKEY_VERSION]), "latin1");
    await this.#line(null);
    const { replicationId, offset } = from ?? this.start;
    const reply = await this.#request(["PSYNC", replicationId, `${offset + 1}`]);
    const [word, id, startOffset] = reply.split(" ");
    this.isFullSync = word === "+FULLRESYNC";
    const isUnderstood = this.isFullSync
      ? /^\d+$/.test(startOffset ?? "")
      : word === "+CONTINUE" && from !== null;
    if (!isUnderstood) throw this.#unexpected(reply);
    this.start = {
      replicationId: id ?? replicationId,
      offset: this.isFullSync ? Number(startOffset) : offset,
    };
    if (this.isFullSync) this.#spillBytesMax = Number.POSITIVE_INFINITY;
    if (this.#failure !== null) return;
    this.#heartbeat = setInterval(() => {
      this.#sendHeartbeat();
      this.#applyBackpressure();
    }, HEARTBEAT_MS);
  }

  #request(command: Command): Promise<string> {
    this.#socket.write(requestText(command), "latin1");
    return this.#line(command[0] ?? "");
  }

  /** The next line, without the empty ones that keep the link alive. An error is thrown as the reply to `command`, unless that is null. */
  async #line(command: string | null): Promise<string> {
    let text = "";
    while (!text.includes("\r\n")) {
      if (text.length > LINE_BYTES_MAX) throw this.#unexpected(text);
      text = (text + (await this.#take())).replace(/^\n+/, "");
    }
    const end = text.indexOf("\r\n");
    this.#unread = text.slice(end + 2);
    if (command !== null && text.startsWith("-"))
      checkedReply(new ReplyError(text.slice(1, end)), command, this.#endpoint);
    return text.slice(0, end);
  }

  async *#chunksBefore(mark: string): AsyncGenerator<string, void> {
    for (let held = ""; ;) {
      const text = held + (await this.#take());
      const end = text.indexOf(mark);
      if (end >= 0) {
        this.#unread = text.slice(end + EOF_MARK_BYTES);
        yield text.slice(0, end);
        return;
      }
      held = text.slice(-EOF_MARK_BYTES);
      yield text.slice(0, -EOF_MARK_BYTES);
    }
  }

  /** Spills a full buffer, or pauses the socket if that is not possible. */
  #applyBackpressure(): void {
    const spill = this.#spill;
    if (
      this.#buffered.length >= BUFFERED_BYTES_MAX &&
      spill.bytes < this.#spillBytesMax &&
      spill.overflow === null
    ) {
      spill.push(Buffer.from(this.#buffered, "latin1"));
      this.#buffered = "";
    }
    if (this.#buffered.length >= BUFFERED_BYTES_MAX) this.#socket.pause();
    else this.#socket.resume();
  }

  /** Returns the next input, after waiting for at least one byte. */
  async #take(): Promise<string> {
    const unread = this.#unread;
    this.#unread = "";
    if (unread !== "") return unread;
    if (this.#buffered === "" && this.#spill.bytes === 0 && this.#failure === null) {
      const timer = setTimeout(() => this.#fail(`${addressOf(this.#endpoint)} is silent`), SILENCE_MS_MAX);
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
      clearTimeout(timer);
    }
    if (this.#spill.bytes > 0) {
      const { buffer, byteOffset, length } = await this.#spill.read(0);
      this.#spill.shift();
      this.#applyBackpressure();
      return Buffer.from(buffer, byteOffset, length).toString("latin1");
    }
    const text = this.#buffered;
    if (text === "") throw this.#failure;
    this.#buffered = "";
    this.#socket.resume();
    return text;
  }

  /** An empty line tells the source that the replica is still loading. */
  #sendHeartbeat(): void {
    if (this.#failure !== null) return;
    this.#socket.write(
      this.#acknowledged === null ? "\n" : requestText(["REPLCONF", "ACK", `${this.#acknowledged}`]),
    );
  }

  #unexpected(text: string): ImportFailed {
    return new ImportFailed(
      `${addressOf(this.#endpoint)} sent ${quoted(text)}, which is not part of Redis replication`,
    );
  }

  #fail(reason: string): void {
    this.#failure ??= new Unavailable(reason);
    clearInterval(this.#heartbeat);
    this.#socket.destroy();
    this.#wake();
  }
}
