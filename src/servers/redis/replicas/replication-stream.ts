/**
 * The bytes that one Redis replica is sent after its RDB file, under one replication id. The stream outlives the connection for a
 * while, and keeps its last bytes, so that PSYNC can continue where the replica stopped.
 */
import { randomBytes } from "node:crypto";
import type { Feed, FeedContent } from "../../../streams/changes/redis-feed/feed.ts";
import type { AdminApi } from "../../admin/admin-api.ts";
import { CommandStream } from "./command-stream.ts";
import type { ReplicaSettings } from "./replica-settings.ts";

/** The size of the backlog for PSYNC. It exceeds what the socket buffers on both sides can hold. */
const TAIL_BYTES_MAX = 16 * 1024 * 1024;
/** How long a stream waits for its replica to return. */
const DETACHED_MS_MAX = 300_000;
/** The node's limit of feeds. At this number, a new replica evicts detached streams. */
const STREAMS_MAX = 4;

/** The connection of a replica. */
export interface StreamSink {
  write(text: string): void;
  /** Resolves when more may be written; never, if the connection has closed. */
  drained(): Promise<void>;
  /** Called when the stream has ended, or another connection has taken it over. */
  fail(error: Error): void;
}

export class ReplicationStream {
  /** The replication id. No two replicas get the same bytes, so none can continue the stream of another. */
  readonly id = randomName();
  readonly feed: Feed;
  readonly #settings: ReplicaSettings;
  readonly #onClosed: () => void;
  #sink: StreamSink | null;
  /** The last bytes sent, up to {@link #offset}. */
  #tail: string[] = [];
  #tailBytes = 0;
  #offset = 0;
  #isFlowing = false;
  #waiting: (() => void)[] = [];
  #expiry: NodeJS.Timeout | null = null;

  constructor(
    open: (onFailed: (error: Error) => void) => Feed,
    sink: StreamSink,
    settings: ReplicaSettings,
    onClosed: () => void,
  ) {
    this.feed = open((error) => this.#fail(error));
    this.#sink = sink;
    this.#settings = settings;
    this.#onClosed = onClosed;
  }

  get isDetached(): boolean {
    return this.#sink === null;
  }

  /** Starts to send commands, once the replica has its RDB file. */
  flow(): void {
    this.#isFlowing = true;
    this.#pass().catch((error: Error) => this.#fail(error));
  }

  send(text: string): void {
    if (text === "") return;
    this.#sink?.write(text);
    this.#offset += text.length;
    this.#tail.push(text);
    this.#tailBytes += text.length;
    if (this.#tailBytes > 2 * TAIL_BYTES_MAX) this.acknowledge(this.#offset - TAIL_BYTES_MAX);
  }

  /** Discards the backlog before `offset`, which the replica will not request again. */
  acknowledge(offset: number): void {
    let count = 0;
    for (const text of this.#tail) {
      if (this.#offset - this.#tailBytes + text.length > offset) break;
      this.#tailBytes -= text.length;
      count++;
    }
    this.#tail.splice(0, count);
  }

  /** Whether a replica that has `offset` bytes can continue. */
  canResume(offset: number): boolean {
    return (
      this.#isFlowing &&
      this.feed.isOpen &&
      offset <= this.#offset &&
      offset >= this.#offset - this.#tailBytes
    );
  }

  /** Sends `sink` everything after `offset`. A former connection, whose break may not have been noticed, is failed. */
  resume(sink: StreamSink, offset: number): void {
    const former = this.#sink;
    this.#sink = sink;
    former?.fail(new Error("the replica has connected again"));
    clearTimeout(this.#expiry ?? undefined);
    const missed = this.#tail.join("").slice(this.#tailBytes - (this.#offset - offset));
    if (missed !== "") sink.write(missed);
    this.#wake();
  }

  /** Detaches `sink` after its connection has closed. With `mayReturn`, the replica knows the id and can resume. */
  detach(sink: StreamSink, mayReturn: boolean): void {
    if (this.#sink !== sink) return;
    this.#sink = null;
    if (mayReturn && this.#isFlowing && this.feed.isOpen)
      this.#expiry = setTimeout(() => this.close(), DETACHED_MS_MAX).unref();
    else this.close();
  }

  /** Closes the stream and its feed. Idempotent. */
  close(): void {
    clearTimeout(this.#expiry ?? undefined);
    this.feed.close();
    this.#wake();
    this.#onClosed();
  }

  async #pass(): Promise<void> {
    const commands = new CommandStream(this.#settings);
    for await (const bytes of this.feed.effects()) {
      this.send(commands.push(bytes));
      if (!this.feed.isOpen) return;
      // Without a connection, the changes wait in the cluster's backlog.
      await new Promise<void>((resolve) => {
        this.#waiting.push(resolve);
        void this.#sink?.drained().then(() => this.#wake());
      });
    }
  }

  #wake(): void {
    for (const resolve of this.#waiting.splice(0)) resolve();
  }

  #fail(error: Error): void {
    this.close();
    this.#sink?.fail(error);
  }
}

/** The streams of one server, by id. */
export class ReplicationStreams {
  readonly #byId = new Map<string, ReplicationStream>();

  open(
    admin: Pick<AdminApi, "openFeed">,
    content: FeedContent,
    sink: StreamSink,
    settings: ReplicaSettings,
  ): ReplicationStream {
    for (const stream of this.#byId.values())
      if (this.#byId.size >= STREAMS_MAX && stream.isDetached) stream.close();
    const open = (onFailed: (error: Error) => void): Feed => admin.openFeed({ content, onFailed });
    const stream: ReplicationStream = new ReplicationStream(open, sink, settings, () =>
      this.#byId.delete(stream.id),
    );
    this.#byId.set(stream.id, stream);
    return stream;
  }

  find(id: string): ReplicationStream | undefined {
    return this.#byId.get(id);
  }
}

/** Returns 40 random characters, the length of both an RDB transfer's EOF mark and a replication id. */
export function randomName(): string {
  return randomBytes(20).toString("hex");
}
