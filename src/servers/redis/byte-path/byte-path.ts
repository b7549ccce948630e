/**
 * The byte path of one connection. A frequent command, script or transaction on one shard is encoded from the received bytes into that
 * shard's batch, and waits in a ring. Its reply is written as soon as the replica has produced it and the earlier replies are written. GET
 * and MGET are copied from the local replica to the output.
 *
 * A request that is invalid, may lack a permission, or comes from a connection in any special state takes the general path, which alone
 * produces errors. A write moves the unanswered reads of its keys into the log, ahead of itself. If that is not possible, it is left
 * unparsed until they are answered.
 * @see docs/decisions/0001-request-lanes.md
 */

import { keyListOf } from "../../../execution/commands/command-facts.ts";
import type { ByteCommand } from "../../../execution/commands/command-spec.ts";
import { LIST_FORMS, type ListForm, replyArray } from "../../../execution/commands/replies/reply-forms.ts";
import { countsTextOf, scriptForm } from "../../../execution/commands/replies/script-reply.ts";
import { argumentsAt, rescanRequest, scanRequest } from "../../../execution/resp/request-scan.ts";
import type { ByteVerdict } from "../../../execution/resp/resp-request-parser.ts";
import type { RespWriter } from "../../../execution/resp/resp-writer.ts";
import { type ArgumentBytes, BYTE_REQUEST_BYTES_MAX } from "../../../foundation/base/argument-bytes.ts";
import { nameIn } from "../../../foundation/base/databases.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import { ByteWriter } from "../../../foundation/encoding/byte-writer.ts";
import { type ByteRequests, LOGGED_REPLY_BYTES_MAX } from "../../../requests/contracts/request-api.ts";
import { PackedReply } from "../../../storage/shard/reply.ts";
import type { ReplySink, StringSource } from "../../../storage/shard/shard-api.ts";
import { readQuery } from "../../../storage/shard-codec/query-codec.ts";
import type { Client } from "../client.ts";
import type { CommandEntry } from "../command-table.ts";
import { lateMs, recordLateCommand } from "../late-commands.ts";
import type { RequestQueue } from "../pipeline/request-queue.ts";
import { countCommands, FIRST_KEY } from "../scripts/script-orders.ts";
import { type Adopter, adoptSlot } from "./adoption.ts";
import { encodeScript, scanScript } from "./byte-script.ts";
import {
  type ByteTransaction,
  encodeTransaction,
  scanTransaction,
  writeReplies,
} from "./byte-transaction.ts";
import { admittedShard, isPlain, lastKeyOf } from "./command-check.ts";
import { RequestRing, type RingOwner, type RingSlot, type SlotKind } from "./request-ring.ts";

/** A piece of input with small requests takes the general path after it has waited for reads this often. */
const WAITS_MAX = 2;
/** Local reads and the commands of a transaction are not timed one by one, so a lower threshold for slow commands needs the general path. */
const SLOW_MS_MIN = 5;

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
  /** The number of times that a write has deferred the current input. */
  #waits = 0;
  /** The arrival time of the oldest request whose reply is in the output and has not been sent; -1 if there is none. */
  #unsentSinceMs = -1;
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

  /** Prepares to parse received bytes. `isResumed` says that they begin with a deferred request. */
  beginInput(arrivedMs: number, isResumed: boolean): void {
    if (!isResumed) this.#waits = 0;
    this.#arrivedMs = arrivedMs;
    this.#writerBytesMax = this.#owner.writerBytesMax;
  }

  /** Counts the replies that were written while the received bytes were parsed. */
  endInput(): void {
    if (this.#uncounted === 0) return;
    this.#count(this.#client.services.clock.nowMs());
    this.#owner.advanceLater();
  }

  /** Whether all unsent replies belong to one pipeline, whose other replies are still to come. */
  get isWithinPipeline(): boolean {
    return this.#ring.first?.startedMs === this.#unsentSinceMs;
  }

  /** The bytes of the unanswered large writes, which count in the connection's limits. */
  get pendingBytes(): number {
    return this.#ring.claimedBytes;
  }

  /** Records that the output has been given to the socket. */
  onSent(): void {
    this.#unsentSinceMs = -1;
  }

  /** Starts the request in `args` if the result is `taken`. A request is deferred only while the ring has others. */
  take(args: ArgumentBytes): ByteVerdict {
    const client = this.#client;
    if (this.queue.size !== 0 || !isPlain(client)) return "declined";
    const { commands, shardApi } = client.services;
    const entry = commands.find(args.name);
    const requests = shardApi.byBytes;
    if (entry === undefined || requests?.isReady !== true || this.#writer.length > this.#writerBytesMax)
      return "declined";
    const bytes = args.end - args.offset;
    if (bytes > BYTE_REQUEST_BYTES_MAX && (entry.bytes === null || !entry.writes)) return "declined";
    if (this.#ring.size > 0 && client.services.transit.delaysPipelined(bytes)) return "deferred";
    if (entry.bytes !== null) return this.#takeCommand(requests, entry, entry.bytes, args);
    if (entry.name === "evalsha") return this.#takeScript(requests, entry, args);
    if (entry.name !== "multi") return "declined";
    const { offset } = args;
    const verdict = this.#takeTransaction(requests, entry, args);
    if (verdict !== "taken") scanRequest(args, offset);
    return verdict;
  }

  #takeCommand(
    requests: ByteRequests,
    entry: CommandEntry,
    command: ByteCommand,
    args: ArgumentBytes,
  ): ByteVerdict {
    const client = this.#client;
    const lastKey = lastKeyOf(client, command, args);
    const shard = admittedShard(client, entry, args, 1, lastKey);
    if (shard === null) return "declined";
    if (!this.#admits(entry, args.count)) return this.#whenFull;
    if (entry.writes) {
      const slot = this.#prepareWrite(args, 1, lastKey);
      if (!this.#orderReadsBefore(requests, slot)) return this.#wait(args);
      if (!requests.send(shard, true, command.encode, args, client.services.requestTimeoutMs, slot))
        return "declined";
      // The write is in its batch, from which any retry is sent. Its values are not needed a second time.
      if (args.isLong) slot.outline = args.outline(lastKey);
      this.#push(slot, "write", shard, entry, args);
      return this.#noteTaken(entry, slot.outline ?? args);
    }
    if (!this.#read(requests, shard, entry, command, args, lastKey)) return "declined";
    return this.#noteTaken(entry, args);
  }

  #takeScript(requests: ByteRequests, entry: CommandEntry, args: ArgumentBytes): ByteVerdict {
    const script = scanScript(this.#client, entry, args);
    if (script === null) return "declined";
    if (!this.#admits(entry, args.count)) return this.#whenFull;
    const { shard, lastKey } = script;
    const slot = this.#prepareWrite(args, FIRST_KEY, lastKey);
    if (!this.#orderReadsBefore(requests, slot)) return this.#wait(args);
    if (!requests.send(shard, true, encodeScript, script, this.#client.services.requestTimeoutMs, slot))
      return "declined";
    slot.form = scriptForm;
    this.#push(slot, "script", shard, entry, args);
    return this.#noteTaken(entry, args);
  }

  /** Starts the transaction that begins with the MULTI in `args`. If it is taken, `args` ends behind its EXEC. */
  #takeTransaction(requests: ByteRequests, multi: CommandEntry, args: ArgumentBytes): ByteVerdict {
    const client = this.#client;
    const { meter, requestTimeoutMs } = client.services;
    const { offset } = args;
    if (lateMs(client.services) < SLOW_MS_MIN) return "declined";
    const slot = this.#ring.prepare();
    const transaction = scanTransaction(client, multi, args, slot.keys);
    if (transaction === null) return "declined";
    const { exec, steps, shard, argumentCount } = transaction;
    args.offset = offset;
    if (!this.#admits(exec, argumentCount)) return this.#whenFull;
    if (!this.#orderReadsBefore(requests, slot)) return this.#wait(args);
    if (!requests.send(shard, true, encodeTransaction, transaction, requestTimeoutMs, slot))
      return "declined";
    slot.transaction = transaction;
    this.#push(slot, "write", shard, exec, args);
    for (const step of steps)
      if (meter.sampler.isDue())
        this.#sample(step.entry, argumentsAt(slot.source, slot.offset + step.offset));
    if (meter.sampler.isDue()) meter.sampler.sample([], true);
    client.lastCommand = exec.name;
    return "taken";
  }

  /** Returns whether the limits of the connection and of the turn allow another request, and if so charges it. */
  #admits({ name }: CommandEntry, argumentCount: number): boolean {
    const { size, unsettled } = this.#ring;
    if (!this.queue.admitsBeside(size, argumentCount)) return false;
    // A request behind an unanswered one is only encoded, which takes less time than reading the clock for it.
    if (unsettled === 0 || this.#client.consistency === "local")
      this.#client.services.turns.begins("command", name);
    return true;
  }

  get #whenFull(): ByteVerdict {
    return this.#ring.size === 0 ? "declined" : "deferred";
  }

  #noteTaken(entry: CommandEntry, args: ArgumentBytes | string[]): "taken" {
    if (this.#client.services.meter.sampler.isDue())
      this.#sample(entry, Array.isArray(args) ? args : args.strings());
    this.#client.lastCommand = entry.name;
    return "taken";
  }

  #prepareWrite(args: ArgumentBytes, firstKey: number, lastKey: number): RingSlot {
    const slot = this.#ring.prepare();
    if (this.#ring.reads !== 0 || this.#client.consistency === "local")
      slot.keys.add(args, firstKey, lastKey);
    return slot;
  }

  /** Moves the reads that must not see `write` into the log. Returns false if `write` has to wait for one of them instead. */
  #orderReadsBefore(requests: ByteRequests, write: RingSlot): boolean {
    if (this.#ring.reads === 0) return true;
    const mayLog = this.#client.consistency !== "local";
    for (const read of this.#ring.readsBefore(write.keys)) {
      // Every replica runs a logged read. For an MGET, and the MGETs that share its keys, one wait costs less.
      if (read.keys.count > 1 && this.#waits === 0) return false;
      if (!mayLog || !requests.moveToLog(read.shard, read)) return false;
      this.#ring.noteLogged(read);
    }
    return true;
  }

  /** Defers or declines a write. An occasional wait is cheaper than the general path, which can also log reads of unknown cost. */
  #wait({ offset, end }: ArgumentBytes): ByteVerdict {
    return this.#waits++ >= WAITS_MAX && end - offset <= LOGGED_REPLY_BYTES_MAX ? "declined" : "deferred";
  }

  /** Moves the ring's requests to the queue. Must be called before the queue takes a request, and before the connection ends. */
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
    if (this.#client.database !== 0 || this.#ring.nextToWrite !== slot) return 0;
    const start = this.#writer.length;
    if (start > this.#owner.writerBytesMax) return 0;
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
      if (slot.kind === "script") countCommands(this.#client, countsTextOf(slot.value));
      this.#noteWritten(slot.entry, slot.startedMs, nowMs);
      ring.shift();
    }
    this.#count(nowMs);
  }

  onNextSettled(): void {
    this.#writeSettled();
    this.#owner.advanceLater();
  }

  raiseReadFloor(shard: ShardId): void {
    this.#client.services.shardApi.byBytes?.raiseReadFloor(shard);
  }

  adopt(slot: RingSlot): ReplySink {
    return adoptSlot(this.#client, this.queue, this.#owner, slot);
  }

  /** Writes the replies that are due while the output has room. */
  #writeSettled(): void {
    const ring = this.#ring;
    const writer = this.#writer;
    for (let slot = ring.nextToWrite; slot?.isSettled === true; slot = ring.nextToWrite) {
      if (writer.length > this.#owner.writerBytesMax) return;
      const { transaction, value } = slot;
      if (transaction !== null) writeReplies(writer, transaction, replyArray(value));
      else if (value instanceof PackedReply) {
        (LIST_FORMS.get(slot.form) as ListForm).begin(writer, value.count);
        writer.packedBulks(value.page);
      } else slot.form(writer, slot.kind === "logged-read" ? (replyArray(value)[0] ?? null) : value);
      ring.written++;
    }
  }

  /** Counts MULTI and the queued commands as the general path does. The caller counts EXEC. */
  #countTransaction(transaction: ByteTransaction, startedMs: number, nowMs: number): void {
    const { stats, times } = this.#client.services;
    stats.recordBytePath(transaction.multi, 0, 1);
    times.recordMany(transaction.multi.name, 0, 1);
    this.#client.rate.add(1, nowMs);
    for (const { entry } of transaction.steps) stats.recordBytePath(entry, nowMs - startedMs, 1);
  }

  #sample({ spec, writes }: CommandEntry, args: readonly string[]): void {
    const { database, services } = this.#client;
    services.meter.sampler.sample(
      keyListOf(spec, args).map((key) => nameIn(database, key)),
      writes,
    );
  }

  /** Starts a read. Returns false if it needs the general path. */
  #read(
    requests: ByteRequests,
    shard: ShardId,
    entry: CommandEntry,
    command: ByteCommand,
    args: ArgumentBytes,
    lastKey: number,
  ): boolean {
    const ring = this.#ring;
    const isLocal = this.#client.consistency === "local";
    // A linearizable read behind an unanswered request joins the batch, which keeps their order without stopping the pipeline.
    const leased = isLocal || ring.unsettled !== 0 ? undefined : requests.leased;
    const source = isLocal ? requests : leased;
    const isCopied = source !== undefined && ring.written === ring.size && command.readsStrings === true;
    if (isCopied && args.database === 0 && this.#answerAtOnce(source, shard, entry, args)) return true;
    const slot = ring.prepare();
    const reply = leased?.readEncoded(shard, command.encode, args);
    if (reply !== undefined) {
      this.#push(slot, "read", shard, entry, args);
      slot.reply(reply);
      return true;
    }
    slot.keys.add(args, 1, lastKey);
    // A local read of a key with an unanswered write follows that write through the lane, so it does not stop the pipeline either.
    if (isLocal && !ring.hasOrdered(slot.keys)) return this.#readNearest(slot, shard, entry, command, args);
    if (!requests.send(shard, false, command.encode, args, this.#client.services.requestTimeoutMs, slot))
      return false;
    this.#push(slot, isLocal ? "following-read" : "read", shard, entry, args);
    return true;
  }

  /** Starts a read after READONLY at the nearest replica. Its reply waits in the ring for the earlier ones. */
  #readNearest(
    slot: RingSlot,
    shard: ShardId,
    entry: CommandEntry,
    command: ByteCommand,
    args: ArgumentBytes,
  ): boolean {
    const { shardApi, requestTimeoutMs } = this.#client.services;
    encodedQuery.reset();
    if (!command.encode(args, encodedQuery)) return false;
    this.#push(slot, "read", shard, entry, args);
    try {
      shardApi.read(shard, readQuery(encodedQuery.reader(0)), "local", requestTimeoutMs, slot);
    } catch (error) {
      slot.fail(error instanceof CremaError ? error : this.#owner.brokenBy(slot, error));
    }
    return true;
  }

  /** Fills the prepared slot with the request in `args`, and adds it to the ring. */
  #push(slot: RingSlot, kind: SlotKind, shard: ShardId, entry: CommandEntry, args: ArgumentBytes): void {
    slot.kind = kind;
    slot.shard = shard;
    slot.entry = entry;
    if (entry.bytes !== null) slot.form = entry.bytes.formFor?.(args.strings()) ?? entry.bytes.form;
    if (slot.outline === null) {
      args.readText();
      slot.source = args.text;
      slot.offset = args.offset - args.textStart;
    }
    const bytes = args.end - args.offset;
    slot.claimedBytes = bytes > BYTE_REQUEST_BYTES_MAX ? bytes : 0;
    slot.startedMs = this.#arrivedMs;
    this.#ring.push();
  }

  /** Answers a GET or MGET that has just arrived, and follows no unwritten reply. Returns false, with no effect, if that is not possible now. */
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
    if (this.#unsentSinceMs < 0) this.#unsentSinceMs = startedMs;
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
