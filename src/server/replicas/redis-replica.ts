/**
 * A client that follows the cluster as a replica follows Redis: it gets a file with all keys, and then commands. Where anything
 * is amiss its connection is closed; then it comes again, and begins anew.
 */
import { randomBytes } from "node:crypto";
import { CremaError } from "../../base/errors.ts";
import { failureText } from "../../commands/replies/error-text.ts";
import type { AdminApi } from "../../contracts/admin-api.ts";
import type { Feed } from "../../contracts/feed.ts";
import { requestText } from "../../wire/resp/request-text.ts";
import type { Logger } from "../logger.ts";
import { CommandStream } from "./command-stream.ts";
import type { ReplicaSettings } from "./replica-settings.ts";

/** Of a file whose length has to be told first, and which is therefore gathered in memory. */
export const GATHERED_BYTES_MAX = 64 * 1024 * 1024;
/** For a replica to take some of the file, and then to acknowledge again. As Redis' repl-timeout. */
const SILENT_MS_MAX = 60_000;
const LOOK_EVERY_MS = 1_000;

const PING = requestText(["PING"]);

/** What a client has said of itself with REPLCONF. */
export interface ReplicaWishes {
  /** It takes a file that ends with a mark, instead of one that begins with its length. */
  knowsMarks: boolean;
  wantsFileOnly: boolean;
  wantsNoKeys: boolean;
  /** Where its own clients find it; null: not told. */
  host: string | null;
  port: number;
}

export interface ReplicaConnection {
  readonly remoteAddress: string;
  write(text: string): void;
  /** Resolves when no more is written and unread than should be. Not after the connection has closed. */
  drained(): Promise<void>;
  destroy(): void;
}

/** The request that made a client a replica. */
export interface ReplicaRequest {
  /** PSYNC: it is told so before the file, and acknowledges what it gets. */
  readonly isPartial: boolean;
  /** Exactly one of both is called, unless the client leaves first. */
  accept(): void;
  refuse(text: string): void;
}

export interface ReplicaParts {
  readonly connection: ReplicaConnection;
  readonly admin: Pick<AdminApi, "openFeed">;
  readonly settings: ReplicaSettings;
  readonly logger: Logger;
  readonly wishes: ReplicaWishes;
  readonly request: ReplicaRequest;
}

export class RedisReplica {
  /** `asked`: nothing was sent yet. `loading`: it has the whole file, and has not said so. */
  state: "asked" | "file" | "loading" | "online" | "closed" = "asked";
  /** Bytes of commands that it has acknowledged. */
  offset = 0;
  /** When it last showed that it reads, in monotonic milliseconds. */
  heardAtMs = performance.now();
  readonly #parts: ReplicaParts;
  readonly #feed: Feed;
  readonly #timer = setInterval(() => this.#look(), LOOK_EVERY_MS);
  #looksSincePing = 0;

  constructor(parts: ReplicaParts) {
    this.#parts = parts;
    const { wantsFileOnly, wantsNoKeys } = parts.wishes;
    const content = wantsNoKeys ? "effects" : wantsFileOnly ? "keys" : "both";
    this.#feed = parts.admin.openFeed({ content, onFailed: (error) => this.#fail(error) });
    this.#sendFile().catch((error: Error) => this.#fail(error));
  }

  acknowledged(offset: number): void {
    this.offset = Math.max(this.offset, offset);
    this.heardAtMs = performance.now();
    if (this.state === "loading") this.#follow();
  }

  /** Idempotent. */
  close(): void {
    this.state = "closed";
    clearInterval(this.#timer);
    this.#feed.close();
  }

  get #isClosed(): boolean {
    return this.state === "closed";
  }

  async #sendFile(): Promise<void> {
    const { wishes } = this.#parts;
    await (wishes.knowsMarks ? this.#sendMarked() : this.#sendGathered());
    if (this.#isClosed) return;
    if (wishes.wantsFileOnly) {
      // The client ends the connection: from here that would cut the file of a slow one short.
      this.close();
    } else if (wishes.knowsMarks) {
      // It finds the mark only where nothing follows.
      this.state = "loading";
    } else {
      this.#follow();
    }
  }

  async #sendMarked(): Promise<void> {
    const { connection } = this.#parts;
    const mark = randomName();
    for await (const piece of this.#feed.file()) {
      if (this.state === "asked") this.#accept(`$EOF:${mark}\r\n`);
      connection.write(piece);
      await connection.drained();
      this.heardAtMs = performance.now();
    }
    if (!this.#isClosed) connection.write(mark);
  }

  async #sendGathered(): Promise<void> {
    const pieces: string[] = [];
    let bytes = 0;
    for await (const piece of this.#feed.file()) {
      pieces.push(piece);
      bytes += piece.length;
      this.heardAtMs = performance.now();
      if (bytes > GATHERED_BYTES_MAX)
        throw new Error(`more than ${GATHERED_BYTES_MAX} bytes of keys need REPLCONF capa eof`);
    }
    if (this.#isClosed) return;
    this.#accept(`$${bytes}\r\n`);
    for (const piece of pieces) this.#parts.connection.write(piece);
  }

  #accept(head: string): void {
    const { connection, request, logger } = this.#parts;
    this.state = "file";
    logger.info({ address: connection.remoteAddress }, "starting a full sync of a Redis replica");
    // No two of them get the same stream, so none can go on where another one stopped.
    connection.write(request.isPartial ? `+FULLRESYNC ${randomName()} 0\r\n${head}` : head);
    request.accept();
  }

  #follow(): void {
    this.state = "online";
    const stream = new CommandStream(this.#parts.settings);
    for (const effects of this.#feed.effects())
      this.#pass(effects, stream.source()).catch((error: Error) => this.#fail(error));
  }

  async #pass(effects: AsyncIterable<Uint8Array>, commandsOf: (bytes: Uint8Array) => string): Promise<void> {
    const { connection } = this.#parts;
    for await (const bytes of effects) {
      connection.write(commandsOf(bytes));
      await connection.drained();
    }
  }

  #look(): void {
    const { connection, request, settings } = this.#parts;
    const isAwaited = this.state === "file" || (this.state === "online" && request.isPartial);
    if (isAwaited && performance.now() - this.heardAtMs > SILENT_MS_MAX) {
      this.#fail(new Error(`the replica sent nothing for ${SILENT_MS_MAX / 1_000} s`));
    } else if (this.state === "online" && ++this.#looksSincePing >= settings.pingSeconds) {
      this.#looksSincePing = 0;
      connection.write(PING);
    }
  }

  #fail(error: Error): void {
    const { connection, request, logger } = this.#parts;
    const { state } = this;
    if (state === "closed") return;
    this.close();
    logger.warn(
      { address: connection.remoteAddress, reason: error.message },
      "a Redis replica must resynchronize",
    );
    if (state !== "asked") connection.destroy();
    else request.refuse(error instanceof CremaError ? failureText(error) : `ERR ${error.message}`);
  }
}

/** Forty characters, as both the mark and the name of a stream have. */
function randomName(): string {
  return randomBytes(20).toString("hex");
}
