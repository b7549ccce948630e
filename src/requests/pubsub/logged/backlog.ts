/**
 * The recent messages of this node's replicas, and the reads that wait for more. Every replica keeps them, so that a reader can continue at
 * the next leader. They are not replicated state: a replica has only those of the entries that it has applied itself.
 */
import { BoundedQueue } from "../../../foundation/base/bounded-queue.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import type { Message } from "../../../foundation/base/message.ts";
import type { Clock } from "../../../foundation/ports/clock.ts";
import { messageBytes } from "../message-queue.ts";
import { failedResponse, type LogPosition, type LogRead, type LogResponse } from "./protocol.ts";

/** The limits of the backlog of a node. */
export const BACKLOG_BYTES_MAX = 32 * 1024 * 1024;
export const BACKLOG_MS = 10_000;
const ENTRY_BYTES = 256;
/** A response takes no further entry once it has this size. */
const RESPONSE_BYTES = 1024 * 1024;
/**
 * The interval at which readers are told the position of a shard that has no messages for them. Their positions must stay recent,
 * because a replica that starts from a snapshot cannot serve older ones.
 */
const PROGRESS_MS = 1_000;
const ALWAYS_QUIET_MS = 2 ** 40;

/** A log entry that has published messages, or has split or merged its shard. */
export interface LoggedEntry extends LogPosition {
  readonly messages: readonly Message[];
  readonly changesLayout: boolean;
}

export interface ReplicaState extends LogPosition {
  /** The replica has applied all entries after this sequence itself. */
  readonly appliedAfter: number;
  readonly era: number;
  readonly isLeader: boolean;
}

/** The replicas of this node. */
export interface BacklogReplicas {
  /** Returns null unless this node has a working replica of `shard`. */
  replicaOf(shard: ShardId): ReplicaState | null;
  /** Calls `done` with true once this leader has applied every entry that was committed before, or with false if it no longer leads. */
  confirmHead(shard: ShardId, done: (isConfirmed: boolean) => void): void;
}

/** A message with the sequence of its entry. */
export type SequencedMessage = readonly [message: Message, sequence: number];

/** A node that reads the backlog, which may be this one. */
export interface BacklogReader {
  wants(message: Message): boolean;
  respond(messages: readonly SequencedMessage[], response: LogResponse): void;
}

interface HeldRead {
  /** The waiting read. Its position advances past the messages that the reader does not want. */
  read: LogRead;
  /** The time after which the read is answered even without messages, if the shard has advanced past {@link askedAfter}. */
  progressAtMs: number;
  readonly askedAfter: number;
  /** Whether the leader has applied all that was committed before a poll. It is null until that matters. */
  head: "pending" | "confirmed" | "refused" | null;
}

interface ShardBacklog {
  readonly entries: BoundedQueue<LoggedEntry>;
  /** The sequence of the last entry that was dropped. */
  droppedUpTo: number;
  /** The last time at which the shard may have published. */
  activeMs: number;
  readonly held: Map<BacklogReader, HeldRead>;
}

interface KeptEntry {
  readonly backlog: ShardBacklog;
  readonly entry: LoggedEntry;
  readonly bytes: number;
  readonly atMs: number;
}

export class MessageBacklog {
  readonly #clock: Clock;
  readonly #replicas: BacklogReplicas;
  readonly #shards = new Map<ShardId, ShardBacklog>();
  /** The entries of all shards, oldest first. The queues need no length limit, because their total size in bytes is limited. */
  readonly #kept = new BoundedQueue<KeptEntry>(Number.POSITIVE_INFINITY);
  readonly #changed = new Set<ShardId>();
  #bytes = 0;

  constructor(clock: Clock, replicas: BacklogReplicas) {
    this.#clock = clock;
    this.#replicas = replicas;
  }

  /** Records an entry that the replica of `shard` has just applied. */
  add(shard: ShardId, entry: LoggedEntry): void {
    const backlog = this.#of(shard);
    const bytes = entry.messages.reduce((sum, message) => sum + messageBytes(message), ENTRY_BYTES);
    backlog.activeMs = this.#clock.nowMs();
    backlog.entries.push(entry);
    this.#kept.push({ backlog, entry, bytes, atMs: backlog.activeMs });
    this.#bytes += bytes;
    this.serveSoon(shard);
    if (this.#changed.size === 0) this.#trim();
  }

  /** Forgets the entries of a replica that was closed, or replaced by a snapshot. */
  reset(shard: ShardId): void {
    const backlog = this.#of(shard);
    backlog.entries.clear();
    backlog.droppedUpTo = 0;
    backlog.activeMs = this.#clock.nowMs();
    this.serveSoon(shard);
  }

  /** Serves `read`, which replaces the reader's earlier read of the shard. */
  read(reader: BacklogReader, read: LogRead): void {
    const held = {
      read,
      askedAfter: read.after,
      progressAtMs: this.#clock.nowMs() + PROGRESS_MS,
      head: null,
    };
    this.#of(read.shard).held.set(reader, held);
    this.#serve(reader, held);
  }

  /** Turns the held read of `reader` into a poll. */
  hurry(reader: BacklogReader, shard: ShardId): void {
    const held = this.#shards.get(shard)?.held.get(reader);
    if (held !== undefined) this.read(reader, { ...held.read, mode: "poll" });
  }

  forget(reader: BacklogReader): void {
    for (const { held } of this.#shards.values()) held.delete(reader);
  }

  /** Checks the held reads of `shard` at the end of the turn, because subscribers must not be called while an entry is applied. */
  serveSoon(shard: ShardId): void {
    if ((this.#shards.get(shard)?.held.size ?? 0) === 0) return;
    if (this.#changed.size === 0) this.#clock.defer(() => this.#serveChanged());
    this.#changed.add(shard);
  }

  /** Reports progress to readers, and drops old entries. Returns whether there were readers, or entries are left. */
  sweep(): boolean {
    for (const [shard, { held }] of this.#shards) if (held.size > 0) this.#changed.add(shard);
    const hasReaders = this.#changed.size > 0;
    this.#serveChanged();
    return hasReaders || this.#kept.size > 0;
  }

  #serveChanged(): void {
    for (const shard of this.#changed) {
      this.#changed.delete(shard);
      const reads = this.#of(shard).held;
      for (const [reader, held] of [...reads]) if (reads.get(reader) === held) this.#serve(reader, held);
    }
    this.#trim();
  }

  #serve(reader: BacklogReader, held: HeldRead): void {
    const { read } = held;
    const backlog = this.#of(read.shard);
    const replica = held.head === "refused" ? null : this.#replicas.replicaOf(read.shard);
    const failure = replica === null ? null : failureOf(read, replica, backlog);
    if (replica === null || failure !== null) {
      backlog.held.delete(reader);
      reader.respond([], failedResponse(read.id, failure ?? "refused"));
      return;
    }
    const nowMs = this.#clock.nowMs();
    const after = read.mode === "start" ? replica.sequence : read.after;
    const { messages, last, hasSkipped } = collect(backlog.entries, after, reader);
    const isDue = nowMs >= held.progressAtMs && replica.sequence > held.askedAfter;
    const isAtEnd = replica.isLeader && messages.length === 0 && last === null;
    if (read.mode === "poll" && isAtEnd && held.head !== "confirmed") {
      if (held.head === null) this.#confirmHead(held);
      return;
    }
    if (read.mode === "wait" && isAtEnd && !isDue) {
      held.read = { ...read, after: replica.sequence };
      // The reader is told its new position soon. After a failover, a reader with an old position would give the skipped messages
      // to later subscribers.
      if (hasSkipped) held.progressAtMs = Math.min(held.progressAtMs, nowMs + PROGRESS_MS / 10);
      return;
    }
    const { sequence, index, layoutVersion } = last ?? replica;
    const outcome = replica.isLeader ? "leader" : "follower";
    const quietMs = Math.floor(Math.min(ALWAYS_QUIET_MS, nowMs - backlog.activeMs));
    backlog.held.delete(reader);
    reader.respond(messages, {
      id: read.id,
      outcome,
      sequence,
      index,
      layoutVersion,
      era: replica.era,
      quietMs,
    });
  }

  /**
   * A leader's empty response to a poll tells the reader that it has all acknowledged messages. A follower may have committed and
   * acknowledged an entry before the leader, so that response is a linearizable read.
   */
  #confirmHead(held: HeldRead): void {
    held.head = "pending";
    this.#replicas.confirmHead(held.read.shard, (isConfirmed) => {
      held.head = isConfirmed ? "confirmed" : "refused";
      this.serveSoon(held.read.shard);
    });
  }

  #trim(): void {
    const oldestMs = this.#clock.nowMs() - BACKLOG_MS;
    for (let kept = this.#kept.at(0); kept !== undefined; kept = this.#kept.at(0)) {
      if (this.#bytes <= BACKLOG_BYTES_MAX && kept.atMs >= oldestMs) return;
      const { backlog, entry, bytes } = kept;
      this.#kept.shift();
      this.#bytes -= bytes;
      if (backlog.entries.at(0) !== entry) continue;
      backlog.entries.shift();
      backlog.droppedUpTo = entry.sequence;
    }
  }

  #of(shard: ShardId): ShardBacklog {
    let backlog = this.#shards.get(shard);
    if (backlog === undefined) {
      const entries = new BoundedQueue<LoggedEntry>(Number.POSITIVE_INFINITY);
      backlog = { entries, droppedUpTo: 0, activeMs: Number.NEGATIVE_INFINITY, held: new Map() };
      this.#shards.set(shard, backlog);
    }
    return backlog;
  }
}

/** Returns why `replica` cannot serve the read, or null if it can. */
function failureOf(read: LogRead, replica: ReplicaState, backlog: ShardBacklog): "gap" | "refused" | null {
  if (read.mode === "start") return replica.isLeader ? null : "refused";
  const isDropped = read.after < Math.max(replica.appliedAfter, backlog.droppedUpTo);
  if (isDropped || (read.era !== 0 && read.era < replica.era)) return replica.isLeader ? "gap" : "refused";
  return read.era > replica.era || read.after > replica.sequence ? "refused" : null;
}

/** Returns the messages for one response. `last` is the entry at which the response must end, because of its size or a new layout. */
function collect(
  entries: BoundedQueue<LoggedEntry>,
  after: number,
  reader: BacklogReader,
): { messages: readonly SequencedMessage[]; last: LoggedEntry | null; hasSkipped: boolean } {
  const messages: SequencedMessage[] = [];
  let bytes = 0;
  let hasSkipped = false;
  let at = entries.size;
  while (at > 0 && (entries.at(at - 1) as LoggedEntry).sequence > after) at--;
  for (let entry = entries.at(at); entry !== undefined; entry = entries.at(++at)) {
    for (const message of entry.messages) {
      if (reader.wants(message)) {
        messages.push([message, entry.sequence]);
        bytes += messageBytes(message);
      } else hasSkipped = true;
    }
    if (entry.changesLayout || bytes >= RESPONSE_BYTES) return { messages, last: entry, hasSkipped };
  }
  return { messages, last: null, hasSkipped };
}
