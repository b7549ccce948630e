/**
 * The byte path of one connection. A frequent command on one key is encoded from the received bytes into its shard's batch, and waits in a
 * ring; a local GET is copied from the store to the output. No string and no object is created for either.
 *
 * A request that is invalid, may lack a permission, or comes from a connection in any special state takes the general path, which alone
 * produces errors. One that conflicts with a request in the ring is left unparsed until some of these are answered.
 * @see docs/decisions/0001-request-lanes.md
 */

import type { ByteCommand } from "../../../execution/commands/command-spec.ts";
import type { ArgumentBytes } from "../../../foundation/base/argument-bytes.ts";
import { DATABASE_MARK_START, nameIn } from "../../../foundation/base/databases.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import { argumentsAt } from "../../../network/wire/resp/request-scan.ts";
import type { ByteVerdict } from "../../../network/wire/resp/resp-request-parser.ts";
import type { RespWriter } from "../../../network/wire/resp/resp-writer.ts";
import type { ByteRequests } from "../../../requests/contracts/request-api.ts";
import { arityAllows } from "../../../storage/shard/execution/command-metadata.ts";
import type { Client } from "../client.ts";
import type { CommandEntry } from "../command-table.ts";
import { conflicts } from "../pipeline/footprint.ts";
import { LOGGED_REPLY_BYTES_MAX, type RequestQueue } from "../pipeline/request-queue.ts";
import { Request } from "../request.ts";
import { LocalReplies } from "./local-replies.ts";
import { RequestRing, type RingOwner, type RingSlot } from "./request-ring.ts";

/** How often one piece of input may wait for a conflict. */
const CONFLICTS_MAX = 3;
/** Local reads are not timed one by one, so a lower threshold for slow commands needs the general path. */
const SLOW_MS_MIN = 5;

export interface BytePathOwner {
  /** Bytes that the connection's writer may hold before replies have to wait. */
  readonly writerBytesMax: number;
  /** Calls {@link BytePath.deliver} and writes the output at the end of this turn. */
  advanceLater(): void;
  /** Adds a request to the queue that is already running. */
  adopt(request: Request): void;
}

export class BytePath implements RingOwner {
  readonly #client: Client;
  readonly queue: RequestQueue;
  readonly #writer: RespWriter;
  readonly #owner: BytePathOwner;
  readonly #ring = new RequestRing(this);
  readonly #localReplies: LocalReplies;
  /** Of the bytes that are being parsed. */
  #arrivedMs = 0;
  #writerBytesMax = 0;
  /** Conflicts that have deferred these bytes, and the requests that have started since the last one. */
  #conflicts = 0;
  #startedSince = 0;
  /** Replies that are written and not yet counted. They are all to one command, and their requests arrived together. */
  #uncounted = 0;
  #uncountedEntry: CommandEntry | null = null;
  #uncountedSinceMs = 0;

  constructor(client: Client, queue: RequestQueue, writer: RespWriter, owner: BytePathOwner) {
    this.#client = client;
    this.queue = queue;
    this.#writer = writer;
    this.#owner = owner;
    this.#localReplies = new LocalReplies(writer);
  }

  /** Received bytes are about to be parsed. `isResumed`: they begin with a deferred request. */
  beginInput(arrivedMs: number, isResumed: boolean): void {
    if (!isResumed) this.#conflicts = 0;
    this.#arrivedMs = arrivedMs;
    this.#writerBytesMax = this.#owner.writerBytesMax;
  }

  /** They have been parsed. */
  endInput(): void {
    if (this.#uncounted === 0) return;
    this.#localReplies.flush();
    this.#count(this.#client.services.clock.nowMs());
    this.#owner.advanceLater();
  }

  /** Starts the request in `args`; any other verdict has no effect. A request is deferred only while the ring has others. */
  take(args: ArgumentBytes): ByteVerdict {
    const client = this.#client;
    const ring = this.#ring;
    if (this.queue.size !== 0 || args.count < 2 || !isPlain(client)) return "declined";
    const { commands, shardApi, turns, meter } = client.services;
    const entry = commands.find(args.name);
    const requests = shardApi.byBytes;
    if (entry?.bytes == null || requests === undefined || !arityAllows(entry.arity, args.count))
      return "declined";
    const keyBytes = args.lengthOf(1);
    if (keyBytes === 0 || args.bytes[args.startOf(1)] === DATABASE_MARK_START) return "declined";
    if (!client.user.isUnrestricted && !isPermitted(client, entry, args.stringAt(1))) return "declined";
    if (!requests.isReady || this.#writer.length > this.#writerBytesMax) return "declined";
    const isLocal = !entry.writes && client.consistency === "local";
    if (isLocal && (entry.bytes.readsString !== true || client.database !== 0)) return "declined";
    const followsReads = entry.writes && ring.reads !== 0;
    const keyHash = followsReads || !(entry.writes || isLocal) ? keyHashOf(args) : 0;
    // The reply to a local read is written at once.
    if (isLocal && ring.size !== 0) return this.#wait(args);
    if (followsReads && conflicts(ring.readFootprint, { path: "log", sequence: null, keys: [keyHash] }))
      return this.#wait(args);
    if (!this.queue.admitsBeside(ring.size, args.count)) return ring.size === 0 ? "declined" : "deferred";
    turns.begins("command", entry.name);
    args.readText();
    args.database = client.database;
    const keyStart = args.startOf(1) - args.textStart;
    const shard = shardApi.shardMap.shardOfKeyIn(args.text, keyStart, keyStart + keyBytes);
    const isTaken = isLocal
      ? this.#readLocally(requests, shard, entry, args)
      : this.#send(requests, shard, entry, entry.bytes, args, keyHash);
    if (!isTaken) return "declined";
    if (meter.sampler.isDue())
      meter.sampler.sample([nameIn(client.database, args.stringAt(1))], entry.writes);
    client.lastCommand = entry.name;
    this.#startedSince++;
    return "taken";
  }

  /** Must be called before the queue takes a request, and before the connection ends. */
  handOver(): void {
    this.endInput();
    this.#ring.handOver();
  }

  /** Writes the replies that are due. */
  deliver(): void {
    const ring = this.#ring;
    if (ring.first?.isSettled !== true) return;
    const nowMs = this.#client.services.clock.nowMs();
    const startedMsMin = nowMs - this.#slowMs;
    const writerBytesMax = this.#owner.writerBytesMax;
    for (let slot: RingSlot | null = ring.first; slot?.isSettled === true; slot = ring.first) {
      if (slot.startedMs <= startedMsMin || this.#writer.length > writerBytesMax) break;
      slot.form(this.#writer, slot.value);
      this.#noteWritten(slot.entry, slot.startedMs, nowMs);
      ring.shift();
    }
    this.#count(nowMs);
    // The general path logs slow requests and holds replies back.
    if (ring.first?.isSettled === true) ring.handOver();
  }

  onHeadSettled(): void {
    this.#owner.advanceLater();
  }

  adopt({ entry, source, offset, startedMs, form }: RingSlot): Request {
    const request = new Request(this.#client, entry, argumentsAt(source, offset), startedMs, this.queue);
    request.enter(this.#client.database);
    request.form = form;
    this.#owner.adopt(request);
    return request;
  }

  /** An occasional wait is cheaper than the general path. Frequent ones are left to the queue, which avoids them unless values are large. */
  #wait(args: ArgumentBytes): ByteVerdict {
    if (this.#conflicts > 0 && this.#startedSince === 0) return "deferred";
    const isFrequent = this.#conflicts >= CONFLICTS_MAX || (this.#conflicts > 0 && this.#startedSince <= 2);
    this.#conflicts++;
    this.#startedSince = 0;
    return isFrequent && args.end - args.offset <= LOGGED_REPLY_BYTES_MAX ? "declined" : "deferred";
  }

  /** The shortest time of a request that some log records. */
  get #slowMs(): number {
    const { slowLog, latency } = this.#client.services;
    return Math.min(slowLog.slowMs, latency.thresholdMs);
  }

  #send(
    requests: ByteRequests,
    shard: ShardId,
    entry: CommandEntry,
    command: ByteCommand,
    args: ArgumentBytes,
    keyHash: number,
  ): boolean {
    const ring = this.#ring;
    const { services } = this.#client;
    if (command.needsPlainLists === true && services.settings.encodings.compressDepth !== 0) return false;
    if (!services.shardApi.allows(entry.since)) return false;
    // A read behind an unanswered request joins the batch, which keeps their order without stopping the pipeline.
    const leased = entry.writes || ring.unsettled !== 0 ? undefined : requests.leased;
    const isCopied =
      leased !== undefined && ring.size === 0 && command.readsString === true && args.database === 0;
    if (isCopied && this.#readLocally(leased, shard, entry, args)) return true;
    const reply = leased?.readEncoded(shard, command.encode, args);
    const slot = ring.free;
    if (
      reply === undefined &&
      !requests.send(shard, entry.writes, command.encode, args, services.requestTimeoutMs, slot)
    )
      return false;
    slot.entry = entry;
    slot.form = command.formFor?.(args.strings()) ?? command.form;
    slot.source = args.text;
    slot.offset = args.offset - args.textStart;
    slot.startedMs = this.#arrivedMs;
    slot.keyHash = keyHash;
    ring.push();
    if (reply !== undefined) {
      // A large reply or an error moves to the queue, which may write it at once.
      this.#localReplies.flush();
      slot.reply(reply);
    }
    return true;
  }

  #readLocally(
    requests: Pick<ByteRequests, "readString">,
    shard: ShardId,
    entry: CommandEntry,
    args: ArgumentBytes,
  ): boolean {
    if (this.#slowMs < SLOW_MS_MIN || !args.isKeyPadded) return false;
    if (!requests.readString(shard, args, this.#localReplies)) return false;
    this.#noteWritten(entry, this.#arrivedMs, this.#arrivedMs);
    return true;
  }

  #noteWritten(entry: CommandEntry, startedMs: number, nowMs: number): void {
    if (entry !== this.#uncountedEntry || startedMs !== this.#uncountedSinceMs) {
      this.#count(nowMs);
      this.#uncountedEntry = entry;
      this.#uncountedSinceMs = startedMs;
    }
    this.#uncounted++;
  }

  #count(nowMs: number): void {
    const entry = this.#uncountedEntry;
    if (this.#uncounted === 0 || entry === null) return;
    const { stats, times, meter } = this.#client.services;
    const tookMs = nowMs - this.#uncountedSinceMs;
    stats.recordBytePath(entry, tookMs, this.#uncounted);
    meter.counts.redis.record(entry.writes, tookMs, this.#uncounted);
    this.#client.rate.add(this.#uncounted, nowMs);
    times.recordMany(entry.name, tookMs, this.#uncounted);
    this.#uncounted = 0;
  }
}

/** Whether nothing about the connection changes how a command on one key runs or is answered. */
function isPlain(client: Client): boolean {
  return (
    client.transaction === null &&
    client.subscriber === null &&
    client.tracking === null &&
    client.replica === null &&
    client.replyMode === "on" &&
    !client.wantsDatabase &&
    client.order === "shard" &&
    !client.services.pause.isActive &&
    client.services.monitors.size === 0
  );
}

/** At least as strict as `missingPermission`, because it demands the most access that a read or a write can need. */
function isPermitted(client: Client, entry: CommandEntry, key: string): boolean {
  return (
    client.isAuthenticated &&
    client.user.mayRun(entry.name) &&
    client.user.mayUse(key, entry.writes ? "read-write" : "read")
  );
}

/** FNV-1a of the key, as a small integer. A collision only sends a write to the general path. */
function keyHashOf(args: ArgumentBytes): number {
  const { bytes } = args;
  const end = args.startOf(1) + args.lengthOf(1);
  let hash = 0x811c9dc5 | 0;
  for (let at = args.startOf(1); at < end; at++) hash = Math.imul(hash ^ (bytes[at] as number), 0x01000193);
  return hash >> 2;
}
