/**
 * Reads the entries at a {@link LogCursor} into the merger, with one request at a time for each node. The stream confirms its progress by
 * its own barriers, because they also form its cuts and keep the shards recording.
 */
import type { NodeId, ShardId } from "../../../foundation/base/ids.ts";
import { WireError } from "../../../foundation/encoding/wire-error.ts";
import { LogCursor, ShardCursor } from "../../../requests/cursor/log-cursor.ts";
import { FrameSplitter } from "../format/change-frame.ts";
import { type Mark, readEntryFrame } from "../format/entry-frame.ts";
import { PartsReceiver } from "./entry-parts.ts";
import type { Merger } from "./merger.ts";
import { readResponses } from "./protocol.ts";
import type { EntryPart, GapReason, PartsProgress } from "./stream-batch.ts";
import { FAILED, type StreamSession } from "./stream-session.ts";

/** A smaller response shows that the consumer keeps up. */
const SMALL_RESPONSE_BYTES = 256 * 1024;

/** The limits on the bytes that are read ahead of the consumer, for all shards together and for one. */
const READ_AHEAD_BYTES = 16 * 1024 * 1024;
const QUEUE_BYTES = Object.freeze({ min: 16 * 1024, max: 512 * 1024 });

export interface ReaderDeps {
  readonly session: StreamSession;
  readonly merger: Merger;
  readonly prefixes: readonly string[] | null;
  readonly slowsWriters: boolean;
  readonly takesLargeEntries: boolean;
  /** The least time between two requests to a node that has sent little, so that a busy node is not asked in each of its turns. */
  readonly intervalMs: number;
  /** @see ReadRequest.isCopying */
  isCopying(): boolean;
  /** Whether the consumer has room for more parts of large entries. */
  wantsParts(): boolean;
  onPart(part: EntryPart): void;
  onEntries(): void;
  /** Handles a shard that cannot be read further. It must call {@link ShardReaders.drop}. */
  onGap(shard: ShardId, reason: GapReason): void;
}

class Cursor extends ShardCursor {
  /** The last entry received. */
  mark: Mark;
  witness: Mark | null;
  /** The incomplete frame and entry that {@link node} has sent. */
  frames = new FrameSplitter();
  readonly parts: PartsReceiver;
  /** The request in flight. */
  request: Request | null = null;

  constructor(shard: ShardId, mark: Mark, witness: Mark | null, known: PartsProgress | null) {
    super(shard);
    this.parts = new PartsReceiver(shard, known);
    this.mark = mark;
    this.witness = witness;
  }
}

interface Request {
  isWoken: boolean;
}

export class ShardReaders {
  readonly #deps: ReaderDeps;
  /** The cursors of the shards, least recently served first. */
  readonly #cursors: LogCursor<Cursor>;
  readonly #requests = new Map<NodeId, Request>();

  constructor(deps: ReaderDeps) {
    this.#deps = deps;
    this.#cursors = new LogCursor(deps.session.source.clock, deps.session.routes, {
      // The next dispatch sends the request.
      attach: (cursor) => {
        discardPartial(cursor);
        return true;
      },
      detach: (cursor) => {
        cursor.request = null;
      },
      lost: ({ shard }) => deps.onGap(shard, "compacted"),
      retried: () => this.dispatch(),
    });
  }

  /** Reads `shard` after `mark`. */
  follow(shard: ShardId, mark: Mark, witness: Mark | null, known: PartsProgress | null = null): void {
    this.#cursors.connect(this.#cursors.add(new Cursor(shard, mark, witness, known)));
  }

  drop(shard: ShardId): void {
    this.#cursors.delete(shard);
  }

  close(): void {
    this.#cursors.close();
  }

  get shards(): Iterable<ShardId> {
    return this.#cursors.all().map(({ shard }) => shard);
  }

  /** The furthest entry of `shard` that the consumer knows of; null while the shard is not read. */
  furthest(shard: ShardId): Mark | null {
    const cursor = this.#cursors.get(shard);
    return cursor === undefined ? null : (cursor.witness ?? cursor.mark);
  }

  /** The sequence of the last entry received; null while the shard is not read. */
  received(shard: ShardId): number | null {
    return this.#cursors.get(shard)?.mark.sequence ?? null;
  }

  /** Sends a request for every shard that has none and has room in its queue. */
  dispatch(): void {
    const { session, merger } = this.#deps;
    const queueBytesMax = this.#queueBytesMax;
    if (session.isClosed) return;
    const byNode = new Map<NodeId, Cursor[]>();
    for (const cursor of this.#cursors.all()) {
      if (!merger.wants(cursor.shard, queueBytesMax)) continue;
      if (cursor.parts.bytes > 0 && !this.#deps.wantsParts()) continue;
      // A large entry is read to its end from one node, even if that node loses its leadership.
      if (cursor.parts.bytes === 0) this.#cursors.followLeader(cursor);
      const { node, request } = cursor;
      if (node === null || request !== null) continue;
      const cursors = byNode.get(node);
      if (cursors === undefined) byNode.set(node, [cursor]);
      else cursors.push(cursor);
    }
    for (const [node, cursors] of byNode) {
      const pending = this.#requests.get(node);
      if (pending === undefined) session.run(this.#read(node, cursors));
      else if (!pending.isWoken) session.run(session.ask(node, { type: "wake" }));
      if (pending !== undefined) pending.isWoken = true;
    }
  }

  get #queueBytesMax(): number {
    const share = Math.floor(READ_AHEAD_BYTES / this.#cursors.size);
    return Math.min(QUEUE_BYTES.max, Math.max(QUEUE_BYTES.min, share));
  }

  async #read(node: NodeId, cursors: readonly Cursor[]): Promise<void> {
    const { session, prefixes, slowsWriters, takesLargeEntries } = this.#deps;
    const bytesMax = this.#queueBytesMax;
    const { clock } = session.source;
    const nextAtMs = clock.nowMs() + this.#deps.intervalMs;
    const request = { isWoken: false };
    this.#requests.set(node, request);
    const shards = cursors.map((cursor) => {
      cursor.request = request;
      const { shard, mark, witness, parts } = cursor;
      const read = {
        shard,
        sequence: mark.sequence,
        check: mark.check,
        skipBytes: partialBytes(cursor),
        witness,
      };
      return parts.skipParts === 0 ? read : { ...read, skipParts: parts.skipParts };
    });
    const result = await session.ask(node, {
      type: "read",
      shards,
      bytesMax,
      prefixes,
      slowsWriters,
      ...(takesLargeEntries ? { takesLargeEntries } : {}),
      ...(this.#deps.isCopying() ? { isCopying: true } : {}),
    });
    const responses = new Map(
      result === FAILED ? [] : readResponses(result).map((each) => [each.shard, each]),
    );
    request.isWoken = true;
    let bytes = 0;
    for (const cursor of cursors) {
      if (cursor.request !== request || !this.#cursors.has(cursor)) continue;
      cursor.request = null;
      const response = responses.get(cursor.shard);
      if (response?.status === "frames") bytes += response.bytes.length;
      if (result === FAILED) this.#cursors.failed(cursor);
      // A node omits the shards that it serves and that have nothing new.
      else if (response === undefined) cursor.tries = 0;
      else if (response.status === "frames") this.#takeFrames(cursor, response.bytes);
      else if (response.status === "elsewhere") this.#cursors.failed(cursor, response.leader);
      else if (response.status === "forked") this.#deps.onGap(cursor.shard, "forked");
      else this.#cursors.lacks(cursor);
    }
    this.#deps.onEntries();
    const pauseMs =
      bytes > 0 && bytes < Math.min(SMALL_RESPONSE_BYTES, bytesMax) ? nextAtMs - clock.nowMs() : 0;
    if (pauseMs >= 1) await session.sleep(pauseMs);
    this.#requests.delete(node);
    this.dispatch();
  }

  #takeFrames(cursor: Cursor, bytes: Uint8Array): void {
    const { session } = this.#deps;
    for (const frame of cursor.frames.push(bytes)) {
      const taken = cursor.parts.take(frame, cursor.mark.sequence);
      if (taken === "mismatch") {
        discardPartial(cursor);
        break;
      }
      if (typeof taken !== "string") this.#deps.onPart(taken);
      if (taken !== "entry") continue;
      const entry = readEntryFrame(frame);
      if (entry.shard !== cursor.shard || entry.sequence <= cursor.mark.sequence)
        throw new WireError(`entry ${entry.sequence} of shard ${entry.shard} is out of order`, 0);
      cursor.mark = { sequence: entry.sequence, check: entry.check };
      cursor.parts.begin(entry.sequence);
      if (cursor.witness !== null && cursor.witness.sequence <= entry.sequence) cursor.witness = null;
      for (const child of this.#deps.merger.addEntry(entry)) this.follow(child, cursor.mark, null);
      // Later entries may split off a child with the number of the one that is still being read.
      if (entry.groups.at(-1)?.records[0]?.type !== "merge") continue;
      discardPartial(cursor);
      break;
    }
    if (partialBytes(cursor) > 0 || bytes.length === 0) session.largeFrameAtMs = session.source.clock.nowMs();
    // The leader's backlog may begin early enough by now.
    if (partialBytes(cursor) === 0) cursor.served();
    this.#cursors.add(cursor);
  }
}

function discardPartial(cursor: Cursor): void {
  cursor.frames = new FrameSplitter();
  cursor.parts.begin(cursor.mark.sequence);
}

/** The bytes of the next entry that have arrived. */
function partialBytes({ frames, parts }: Cursor): number {
  return parts.bytes + frames.pendingBytes;
}
