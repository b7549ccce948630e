/**
 * A client that follows the cluster as a replica follows Redis: it gets a file with all keys, and then commands. After a break it
 * continues its stream if that is still possible. Where anything else is amiss its connection is closed, and it begins anew.
 */

import { failureText } from "../../../execution/commands/replies/error-text.ts";
import { requestText } from "../../../execution/resp/request-text.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import type { AdminApi } from "../../admin/admin-api.ts";
import type { Logger } from "../logger.ts";
import type { ReplicaSettings } from "./replica-settings.ts";
import {
  type ReplicationStream,
  type ReplicationStreams,
  randomName,
  type StreamSink,
} from "./replication-stream.ts";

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
  /** Of PSYNC: the stream that the replica had, and how many of its bytes. */
  readonly previous: { readonly id: string; readonly offset: number } | null;
  /** Exactly one of both is called, unless the client leaves first. */
  accept(): void;
  refuse(text: string): void;
}

export interface ReplicaParts {
  readonly connection: ReplicaConnection;
  /** Counts the bytes that the socket has taken. */
  readonly traffic: { readonly bytesWritten: number };
  readonly admin: Pick<AdminApi, "openFeed">;
  readonly streams: ReplicationStreams;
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
  readonly #stream: ReplicationStream;
  readonly #sink: StreamSink;
  readonly #timer: NodeJS.Timeout;
  #looksSincePing = 0;
  #bytesWritten = 0;

  /** Throws `CremaError` if the node cannot feed another replica. */
  constructor(parts: ReplicaParts) {
    const { connection, admin, streams, settings, wishes, request } = parts;
    this.#parts = parts;
    this.#sink = {
      write: (text) => connection.write(text),
      drained: () => connection.drained(),
      fail: (error) => this.#fail(error),
    };
    const content = wishes.wantsNoKeys ? "effects" : wishes.wantsFileOnly ? "keys" : "both";
    const { id = "", offset = 0 } = request.previous ?? {};
    const previous = content === "both" ? streams.find(id) : undefined;
    if (previous?.canResume(offset) === true) {
      this.#stream = previous;
      this.#continue(offset);
    } else {
      if (previous?.isDetached === true) previous.close();
      this.#stream = streams.open(admin, content, this.#sink, settings);
      this.#sendFile().catch((error: Error) => this.#fail(error));
    }
    this.#timer = setInterval(() => this.#look(), LOOK_EVERY_MS);
  }

  /** The command that began the replication. */
  get command(): "sync" | "psync" {
    return this.#parts.request.isPartial ? "psync" : "sync";
  }

  acknowledged(offset: number): void {
    this.offset = Math.max(this.offset, offset);
    this.heardAtMs = performance.now();
    this.#stream.acknowledge(offset);
    if (this.state === "loading") this.#follow();
  }

  /** Idempotent. */
  close(): void {
    this.state = "closed";
    clearInterval(this.#timer);
    this.#stream.detach(this.#sink, this.#parts.request.isPartial);
  }

  #continue(offset: number): void {
    const { connection, request, logger } = this.#parts;
    this.state = "online";
    this.offset = offset;
    logger.info({ address: connection.remoteAddress }, "a Redis replica continues without a full sync");
    connection.write(`+CONTINUE ${this.#stream.id}\r\n`);
    request.accept();
    this.#stream.resume(this.#sink, offset);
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
    for await (const piece of this.#stream.feed.file()) {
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
    for await (const piece of this.#stream.feed.file()) {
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
    connection.write(request.isPartial ? `+FULLRESYNC ${this.#stream.id} 0\r\n${head}` : head);
    request.accept();
  }

  #follow(): void {
    this.state = "online";
    this.#stream.flow();
  }

  #look(): void {
    const { request, settings, traffic } = this.#parts;
    // A single value of the file may take longer than the timeout.
    if (this.state === "file" && traffic.bytesWritten > this.#bytesWritten)
      this.heardAtMs = performance.now();
    this.#bytesWritten = traffic.bytesWritten;
    const isAwaited = this.state === "file" || (this.state === "online" && request.isPartial);
    if (isAwaited && performance.now() - this.heardAtMs > SILENT_MS_MAX) {
      this.#fail(new Error(`the replica sent nothing for ${SILENT_MS_MAX / 1_000} s`));
    } else if (this.state === "online" && ++this.#looksSincePing >= settings.pingSeconds) {
      this.#looksSincePing = 0;
      this.#stream.send(PING);
    }
  }

  #fail(error: Error): void {
    const { connection, request, logger } = this.#parts;
    const { state } = this;
    if (state === "closed") return;
    this.close();
    logger.warn(
      { address: connection.remoteAddress, reason: error.message },
      this.#stream.feed.isOpen
        ? "closed the connection of a Redis replica"
        : "a Redis replica must resynchronize",
    );
    if (state !== "asked") connection.destroy();
    else request.refuse(error instanceof CremaError ? failureText(error) : `ERR ${error.message}`);
  }
}
