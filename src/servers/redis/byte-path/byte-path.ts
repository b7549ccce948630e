/**
 * The byte path of one connection. A frequent command or a transaction on one shard is encoded from the received bytes into that shard's
 * batch, and waits in a ring. GET and MGET are copied from the local replica to the output. Their arguments never become strings.
 *
 * A request that is invalid, may lack a permission, or comes from a connection in any special state takes the general path, which alone
 * produces errors. One that conflicts with a request in the ring is left unparsed until some of these are answered.
 * @see docs/decisions/0001-request-lanes.md
 */

import { keyListOf } from "../../../execution/commands/command-facts.ts";
import type { ByteCommand } from "../../../execution/commands/command-spec.ts";
import { replyArray } from "../../../execution/commands/replies/reply-forms.ts";
import { argumentsAt, rescanRequest, scanRequest } from "../../../execution/resp/request-scan.ts";
import type { ByteVerdict } from "../../../execution/resp/resp-request-parser.ts";
import type { RespWriter } from "../../../execution/resp/resp-writer.ts";
import type { ArgumentBytes } from "../../../foundation/base/argument-bytes.ts";
import { nameIn } from "../../../foundation/base/databases.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import { ByteWriter } from "../../../foundation/encoding/byte-writer.ts";
import type { ByteRequests } from "../../../requests/contracts/request-api.ts";
import type { ReplySink, StringSource } from "../../../storage/shard/shard-api.ts";
import { readQuery } from "../../../storage/shard-codec/query-codec.ts";
import type { Client } from "../client.ts";
import type { CommandEntry } from "../command-table.ts";
import { lateMs, recordLateCommand } from "../late-commands.ts";
import { conflicts } from "../pipeline/footprint.ts";
import { LOGGED_REPLY_BYTES_MAX, type RequestQueue } from "../pipeline/request-queue.ts";
import { type Adopter, adoptSlot } from "./adoption.ts";
import {
  type ByteTransaction,
  encodeTransaction,
  scanTransaction,
  writeReplies,
} from "./byte-transaction.ts";
import { admittedShard, isPlain, keyHashesOf } from "./command-check.ts";
import { RequestRing, type RingOwner, type RingSlot } from "./request-ring.ts";

/** How often one piece of input may wait for a conflict. */
const CONFLICTS_MAX = 3;
/** Local reads and the commands of a transaction are not timed one by one, so a lower threshold for slow commands needs the general path. */
const SLOW_MS_MIN = 5;
const NO_HASHES: readonly number[] = [];

/** Holds the query of a local read until it is decoded. All connections share it. */
const encodedQuery = new ByteWriter();

export interface BytePathOwner extends Adopter {
  /** Bytes that the connection's writer may hold before replies have to wait. */
  readonly writerBytesMax: number;
  /** Calls {@link BytePath.deliver} and writes the output at the end of this turn. */
  advanceLater(): void;
  /** Logs an unexpected exception of a command, and returns the error for its client. */
  brokenBy(request: { readonly entry: CommandEntry }, error: unknown): CremaError;
}

export class BytePath implements RingOwner {
  readonly #client: Client;
  readonly queue: RequestQueue;
  readonly #writer: RespWriter;
  readonly #owner: BytePathOwner;
  readonly #ring = new RequestRing(this);
  /** The arrival time of the bytes that are being parsed. */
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
  }

  /** Received bytes are about to be parsed. `isResumed`: they begin with a deferred request. */
  beginInput(arrivedMs: number, isResumed: boolean): void {
    if (!isResumed) this.#conflicts = 0;
    this.#arrivedMs = arrivedMs;
    this.#writerBytesMax = this.#owner.writerBytesMax;
  }

  /** Counts the replies that were written while the received bytes were parsed. */
  endInput(): void {
    if (this.#uncounted === 0) return;
    this.#count(this.#client.services.clock.nowMs());
    this.#owner.advanceLater();
  }

  /** Starts the request in `args`; any other verdict has no effect. A request is deferred only while the ring has others. */
  take(args: ArgumentBytes): ByteVerdict {
    const client = this.#client;
    const ring = this.#ring;
    if (this.queue.size !== 0 || !isPlain(client)) return "declined";
    const { commands, shardApi, turns, meter } = client.services;
    const entry = commands.find(args.name);
    if (entry === undefined || (entry.bytes === null && entry.name !== "multi")) return "declined";
    const requests = shardApi.byBytes;
    if (requests?.isReady !== true || this.#writer.length > this.#writerBytesMax) return "declined";
    const command = entry.bytes;
    if (command === null) {
      const { offset } = args;
      const verdict = this.#takeTransaction(requests, entry, args);
      if (verdict !== "taken") scanRequest(args, offset);
      return verdict;
    }
    const shard = admittedShard(client, entry, command, args);
    if (shard === null) return "declined";
    const readsLocally = client.consistency === "local";
    const needsHashes = entry.writes ? readsLocally || ring.reads !== 0 : !readsLocally;
    const keyHashes = needsHashes ? keyHashesOf(command, args) : NO_HASHES;
    if (entry.writes && ring.reads !== 0 && this.#followsRead(keyHashes)) return this.#wait(args);
    if (!this.queue.admitsBeside(ring.size, args.count)) return ring.size === 0 ? "declined" : "deferred";
    turns.begins("command", entry.name);
    const isTaken =
      readsLocally && !entry.writes
        ? this.#readLocally(requests, shard, entry, command, args)
        : this.#send(requests, shard, entry, command, args, keyHashes);
    if (!isTaken) return "declined";
    if (meter.sampler.isDue()) this.#sample(entry, args.strings());
    client.lastCommand = entry.name;
    this.#startedSince++;
    return "taken";
  }

  /** Starts the transaction that begins with the MULTI in `args`. If it is taken, `args` ends behind its EXEC. */
  #takeTransaction(requests: ByteRequests, multi: CommandEntry, args: ArgumentBytes): ByteVerdict {
    const client = this.#client;
    const ring = this.#ring;
    const { turns, meter, requestTimeoutMs } = client.services;
    const { offset } = args;
    if (lateMs(client.services) < SLOW_MS_MIN) return "declined";
    const transaction = scanTransaction(client, multi, args);
    if (transaction === null) return "declined";
    const { exec, steps, shard, keyHashes, argumentCount } = transaction;
    args.offset = offset;
    if (ring.reads !== 0 && this.#followsRead(keyHashes)) return this.#wait(args);
    if (!this.queue.admitsBeside(ring.size, argumentCount)) return ring.size === 0 ? "declined" : "deferred";
    turns.begins("command", exec.name);
    const slot = ring.free;
    if (!requests.send(shard, true, encodeTransaction, transaction, requestTimeoutMs, slot))
      return "declined";
    args.readText();
    this.#push(slot, exec, args, keyHashes, transaction);
    for (const step of steps)
      if (meter.sampler.isDue())
        this.#sample(step.entry, argumentsAt(slot.source, slot.offset + step.offset));
    if (meter.sampler.isDue()) meter.sampler.sample([], true);
    client.lastCommand = exec.name;
    this.#startedSince++;
    return "taken";
  }

  /** Must be called before the queue takes a request, and before the connection ends. */
  handOver(): void {
    this.endInput();
    this.#ring.handOver();
  }

  /** Writes the replies that are due, and counts their requests. */
  deliver(): void {
    const ring = this.#ring;
    if (ring.first?.isSettled !== true) return;
    this.#writeSettled();
    this.retireWritten();
    // The general path holds replies back until the client has read.
    if (ring.first?.isSettled === true) ring.handOver();
  }

  copyReply(slot: RingSlot, source: StringSource, shard: ShardId): number {
    if (this.#client.database !== 0 || !this.#writeSettled() || this.#ring.nextToWrite !== slot) return 0;
    const start = this.#writer.length;
    this.#copyStrings(source, shard, slot.entry, rescanRequest(slot.source, slot.offset));
    return this.#writer.length - start;
  }

  retireWritten(): void {
    const ring = this.#ring;
    const nowMs = this.#client.services.clock.nowMs();
    const startedMsMin = nowMs - lateMs(this.#client.services);
    while (ring.written > 0) {
      const slot = ring.first as RingSlot;
      if (slot.startedMs <= startedMsMin) recordLateCommand(this.#client, slot, slot.startedMs, nowMs);
      if (slot.transaction !== null) this.#countTransaction(slot.transaction, slot.startedMs, nowMs);
      this.#noteWritten(slot.entry, slot.startedMs, nowMs);
      ring.shift();
    }
    this.#count(nowMs);
  }

  onHeadSettled(): void {
    this.#owner.advanceLater();
  }

  raiseReadFloor(shard: ShardId): void {
    this.#client.services.shardApi.byBytes?.raiseReadFloor(shard);
  }

  adopt(slot: RingSlot): ReplySink {
    return adoptSlot(this.#client, this.queue, this.#owner, slot);
  }

  /** Writes the replies that are due while the output has room. Returns whether it has room for another. */
  #writeSettled(): boolean {
    const ring = this.#ring;
    const writer = this.#writer;
    const { writerBytesMax } = this.#owner;
    for (; writer.length <= writerBytesMax; ring.written++) {
      const slot = ring.nextToWrite;
      if (slot?.isSettled !== true) return true;
      if (slot.transaction === null) slot.form(writer, slot.value);
      else writeReplies(writer, slot.transaction, replyArray(slot.value));
    }
    return false;
  }

  /** Counts MULTI and the queued commands as the general path does. The caller counts EXEC. */
  #countTransaction(transaction: ByteTransaction, startedMs: number, nowMs: number): void {
    const { stats, times } = this.#client.services;
    stats.recordBytePath(transaction.multi, 0, 1);
    times.recordMany(transaction.multi.name, 0, 1);
    this.#client.rate.add(1, nowMs);
    for (const { entry } of transaction.steps) stats.recordBytePath(entry, nowMs - startedMs, 1);
  }

  /** Whether a write of these keys has to wait for an unanswered read. */
  #followsRead(keyHashes: readonly number[]): boolean {
    return conflicts(this.#ring.readFootprint, { path: "log", sequence: null, keys: keyHashes });
  }

  #sample({ spec, writes }: CommandEntry, args: readonly string[]): void {
    const { database, services } = this.#client;
    services.meter.sampler.sample(
      keyListOf(spec, args).map((key) => nameIn(database, key)),
      writes,
    );
  }

  /** An occasional wait is cheaper than the general path. Frequent ones are left to the queue, which avoids them unless values are large. */
  #wait(args: ArgumentBytes): ByteVerdict {
    if (this.#conflicts > 0 && this.#startedSince === 0) return "deferred";
    const isFrequent = this.#conflicts >= CONFLICTS_MAX || (this.#conflicts > 0 && this.#startedSince <= 2);
    this.#conflicts++;
    this.#startedSince = 0;
    return isFrequent && args.end - args.offset <= LOGGED_REPLY_BYTES_MAX ? "declined" : "deferred";
  }

  #send(
    requests: ByteRequests,
    shard: ShardId,
    entry: CommandEntry,
    command: ByteCommand,
    args: ArgumentBytes,
    keyHashes: readonly number[],
  ): boolean {
    const ring = this.#ring;
    const { services } = this.#client;
    // A read behind an unanswered request joins the batch, which keeps their order without stopping the pipeline.
    const leased = entry.writes || ring.unsettled !== 0 ? undefined : requests.leased;
    const isCopied =
      leased !== undefined && ring.size === 0 && command.readsStrings === true && args.database === 0;
    if (isCopied && this.#answerAtOnce(leased, shard, entry, args)) return true;
    const reply = leased?.readEncoded(shard, command.encode, args);
    const slot = ring.free;
    if (
      reply === undefined &&
      !requests.send(shard, entry.writes, command.encode, args, services.requestTimeoutMs, slot)
    )
      return false;
    this.#push(slot, entry, args, keyHashes, null);
    if (reply !== undefined) slot.reply(reply);
    return true;
  }

  /**
   * Starts a read after READONLY, which never stops the pipeline. The nearest replica answers it, and the reply waits in the ring for the
   * earlier ones. If its key has an unanswered write, the read follows that write through the lane, as a linearizable read does.
   */
  #readLocally(
    requests: ByteRequests,
    shard: ShardId,
    entry: CommandEntry,
    command: ByteCommand,
    args: ArgumentBytes,
  ): boolean {
    const ring = this.#ring;
    if (ring.unsettled === 0 && command.readsStrings === true && args.database === 0) {
      // Writing the replies that are ready lets the value go straight to the output. That may hand the ring over to the queue.
      if (ring.size !== 0) {
        this.deliver();
        if (this.queue.size !== 0) return false;
      }
      if (this.#answerAtOnce(requests, shard, entry, args)) return true;
    }
    const { shardApi, requestTimeoutMs } = this.#client.services;
    const keyHashes = keyHashesOf(command, args);
    const slot = ring.free;
    if (ring.unsettled !== 0 && ring.hasOrdered(keyHashes)) {
      if (!requests.send(shard, false, command.encode, args, requestTimeoutMs, slot)) return false;
      this.#push(slot, entry, args, keyHashes, null);
      slot.followsWriteOn = shard;
      return true;
    }
    encodedQuery.reset();
    if (!command.encode(args, encodedQuery)) return false;
    this.#push(slot, entry, args, keyHashes, null);
    try {
      shardApi.read(shard, readQuery(encodedQuery.reader(0)), "local", requestTimeoutMs, slot);
    } catch (error) {
      slot.fail(error instanceof CremaError ? error : this.#owner.brokenBy(slot, error));
    }
    return true;
  }

  /** Fills the free slot with the request in `args`, and adds it to the ring. */
  #push(
    slot: RingSlot,
    entry: CommandEntry,
    args: ArgumentBytes,
    keyHashes: readonly number[],
    transaction: ByteTransaction | null,
  ): void {
    slot.entry = entry;
    slot.transaction = transaction;
    slot.writes = entry.writes || transaction !== null;
    slot.followsWriteOn = null;
    if (entry.bytes !== null) slot.form = entry.bytes.formFor?.(args.strings()) ?? entry.bytes.form;
    slot.source = args.text;
    slot.offset = args.offset - args.textStart;
    slot.startedMs = this.#arrivedMs;
    slot.keyHashes = keyHashes;
    this.#ring.push();
  }

  /** Answers a GET or MGET that has just arrived, and follows no other request. Returns false, with no effect, if that is not possible now. */
  #answerAtOnce(source: StringSource, shard: ShardId, entry: CommandEntry, args: ArgumentBytes): boolean {
    if (lateMs(this.#client.services) < SLOW_MS_MIN || !this.#copyStrings(source, shard, entry, args))
      return false;
    this.#noteWritten(entry, this.#arrivedMs, this.#arrivedMs);
    return true;
  }

  /** Copies the reply to a GET or MGET from the local replica to the output. Returns false, with no effect, if the read needs a query. */
  #copyStrings(source: StringSource, shard: ShardId, entry: CommandEntry, args: ArgumentBytes): boolean {
    const writer = this.#writer;
    const start = writer.length;
    if (entry.bytes?.hasOnlyKeys === true) writer.array(args.count - 1);
    const isCopied = args.isPadded && source.readStrings(shard, args, writer);
    if (!isCopied) writer.truncate(start);
    return isCopied;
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
    meter.counts.redis.record(entry.writes || entry.name === "exec", tookMs, this.#uncounted);
    this.#client.rate.add(this.#uncounted, nowMs);
    times.recordMany(entry.name, tookMs, this.#uncounted);
    this.#uncounted = 0;
  }
}
