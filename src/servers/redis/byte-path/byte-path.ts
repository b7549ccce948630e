/**
 * The byte path of one connection. A frequent command, script or transaction on one shard is encoded from the received bytes into that
 * shard's batch, and joins the connection's queue as a running request. GET and MGET are copied from the local replica to the output.
 *
 * A request that is invalid, may lack a permission, or comes from a connection in any special state takes the general path, which alone
 * produces errors. A write moves the unanswered reads into the log, ahead of itself. If that is not possible, it is left
 * unparsed until they are answered.
 * @see docs/decisions/0001-request-lanes.md
 */

import { keyListOf } from "../../../execution/commands/command-facts.ts";
import type { ByteCommand } from "../../../execution/commands/command-spec.ts";
import { scriptForm } from "../../../execution/commands/replies/script-reply.ts";
import { argumentsAt, rescanRequest, scanRequest } from "../../../execution/resp/request-scan.ts";
import type { ByteVerdict } from "../../../execution/resp/resp-request-parser.ts";
import type { RespWriter } from "../../../execution/resp/resp-writer.ts";
import { type ArgumentBytes, BYTE_REQUEST_BYTES_MAX } from "../../../foundation/base/argument-bytes.ts";
import { nameIn } from "../../../foundation/base/databases.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import { ByteWriter } from "../../../foundation/encoding/byte-writer.ts";
import type { ShardMap } from "../../../foundation/sharding/shard-map.ts";
import {
  type ByteRequests,
  LOGGED_REPLY_BYTES_MAX,
  NO_MARK,
} from "../../../requests/contracts/request-api.ts";
import type { StringSource } from "../../../storage/shard/shard-api.ts";
import { readQuery } from "../../../storage/shard-codec/query-codec.ts";
import type { Client } from "../client.ts";
import type { CommandEntry } from "../command-table.ts";
import { lateMs } from "../late-commands.ts";
import { markFor } from "../pipeline/checked-reads.ts";
import { isBoundedRead, ordersAllReads } from "../pipeline/read-order.ts";
import type { RequestQueue } from "../pipeline/request-queue.ts";
import { isCheckable } from "../pipeline/wave.ts";
import { FIRST_KEY } from "../scripts/script-orders.ts";
import { ByteRequest, type ByteRequestKind, type ByteRequestOwner } from "./byte-request.ts";
import { encodeScript, scanScript } from "./byte-script.ts";
import { encodeTransaction, scanTransaction } from "./byte-transaction.ts";
import { admittedShard, isPlain, lastKeyOf } from "./command-check.ts";
import { KeyHashes } from "./key-hashes.ts";
import { hasOrdered, readsBefore, unorderedReads } from "./key-order.ts";

/** A piece of input with small requests takes the general path after it has waited for reads this often. */
const WAITS_MAX = 2;
/** Local reads and the commands of a transaction are not timed one by one, so a lower threshold for slow commands needs the general path. */
const SLOW_MS_MIN = 5;

/** Holds the query of a local read until it is decoded. All connections share it. */
const encodedQuery = new ByteWriter();

export interface BytePathOwner {
  /** Bytes that the connection's writer may hold before replies have to wait. */
  readonly writerBytesMax: number;
  /** Called for a read that has just arrived, and whose reply is in the output without a request in the queue. */
  answeredAtOnce(entry: CommandEntry): void;
  /** Sends the output at the end of this turn, and then continues with the queue. */
  advanceLater(): void;
}

export class BytePath implements ByteRequestOwner {
  requests: ByteRequests | null = null;
  readonly #client: Client;
  readonly queue: RequestQueue;
  readonly #writer: RespWriter;
  readonly #owner: BytePathOwner;
  /** The arrival time of the bytes that are being parsed. */
  #arrivedMs = 0;
  #writerBytesMax = 0;
  /** The number of times that a write has deferred the current input. */
  #waits = 0;
  /** If this is false, the queue has no unanswered read without a place in the log. */
  #mayHaveReads = false;
  /** The layout by which the request that is being taken is routed. */
  #map!: ShardMap;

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

  /** Starts the request in `args` if the result is `taken`. A request is deferred only while the queue has others. */
  take(args: ArgumentBytes): ByteVerdict {
    const client = this.#client;
    const { size, isEncoded } = this.queue;
    if ((size !== 0 && !isEncoded) || this.queue.expectsRun || !isPlain(client)) return "declined";
    const { commands, shardApi } = client.services;
    const entry = commands.find(args.name);
    const requests = shardApi.byBytes;
    if (entry === undefined || requests?.isReady !== true || this.#writer.length > this.#writerBytesMax)
      return "declined";
    const bytes = args.end - args.offset;
    if (bytes > BYTE_REQUEST_BYTES_MAX && (entry.bytes === null || !entry.writes)) return "declined";
    if (size === 0) this.#mayHaveReads = false;
    else if (client.services.transit.delaysPipelined(bytes)) return "deferred";
    this.#map = shardApi.shardMap;
    this.requests = requests;
    if (entry.bytes !== null) return this.#takeCommand(requests, entry, entry.bytes, args);
    if (entry.name === "evalsha") return this.#takeScript(requests, entry, args);
    if (entry.name !== "multi") return "declined";
    const { offset } = args;
    const verdict = this.#takeTransaction(requests, entry, args);
    if (verdict !== "taken") scanRequest(args, offset);
    return verdict;
  }

  copyReply(request: ByteRequest, source: StringSource, shard: ShardId): number {
    if (this.#client.database !== 0 || this.queue.oldest !== request) return 0;
    const start = this.#writer.length;
    if (start > this.#owner.writerBytesMax) return 0;
    this.#copyStrings(source, shard, request.entry, rescanRequest(request.source, request.offset));
    // The queue delivers no request while the output is full, not even the one whose reply has filled it.
    if (this.#writer.length > start) this.#owner.advanceLater();
    return this.#writer.length - start;
  }

  #takeCommand(
    requests: ByteRequests,
    entry: CommandEntry,
    command: ByteCommand,
    args: ArgumentBytes,
  ): ByteVerdict {
    const client = this.#client;
    const lastKey = lastKeyOf(client, command, args);
    const shard = admittedShard(client, this.#map, entry, args, 1, lastKey);
    if (shard === null) return "declined";
    const isOrdered = entry.writes || client.consistency !== "local";
    const mark = isOrdered && !entry.writes ? this.#markFor(entry, shard) : NO_MARK;
    if (isOrdered && !this.#fitsWave(shard, mark)) return "declined";
    if (!this.#admits(entry, args.count)) return this.#whenFull;
    if (entry.writes) {
      const write = this.#newWrite("write", shard, entry, args, 1, lastKey);
      if (!this.#orderReadsBefore(requests, write)) return this.#wait(args);
      if (!requests.send(shard, true, command.encode, args, client.services.requestTimeoutMs, write))
        return "declined";
      // The write is in its batch, from which any retry is sent. Its values are not needed a second time.
      if (args.isLong) write.outline = args.outline(lastKey);
      this.#push(write, args);
      return this.#noteTaken(entry, write.outline?.args ?? args);
    }
    if (!this.#read(requests, shard, entry, command, args, lastKey, mark)) return "declined";
    return this.#noteTaken(entry, args);
  }

  #takeScript(requests: ByteRequests, entry: CommandEntry, args: ArgumentBytes): ByteVerdict {
    const script = scanScript(this.#client, this.#map, entry, args);
    if (script === null || !this.#fitsWave(script.shard, NO_MARK)) return "declined";
    if (!this.#admits(entry, args.count)) return this.#whenFull;
    const { shard, lastKey } = script;
    const write = this.#newWrite("script", shard, entry, args, FIRST_KEY, lastKey);
    if (!this.#orderReadsBefore(requests, write)) return this.#wait(args);
    if (!requests.send(shard, true, encodeScript, script, this.#client.services.requestTimeoutMs, write))
      return "declined";
    write.form = scriptForm;
    this.#push(write, args);
    return this.#noteTaken(entry, args);
  }

  /** Starts the transaction that begins with the MULTI in `args`. If it is taken, `args` ends behind its EXEC. */
  #takeTransaction(requests: ByteRequests, multi: CommandEntry, args: ArgumentBytes): ByteVerdict {
    const client = this.#client;
    const { meter, requestTimeoutMs } = client.services;
    const { offset } = args;
    if (lateMs(client.services) < SLOW_MS_MIN) return "declined";
    const keys = new KeyHashes();
    const transaction = scanTransaction(client, this.#map, multi, args, keys);
    if (transaction === null || !this.#fitsWave(transaction.shard, NO_MARK)) return "declined";
    const { exec, steps, shard, argumentCount } = transaction;
    args.offset = offset;
    if (!this.#admits(exec, argumentCount)) return this.#whenFull;
    const write = new ByteRequest(client, exec, "write", shard, this.#arrivedMs, this);
    write.keys = keys;
    write.transaction = transaction;
    if (!this.#orderReadsBefore(requests, write)) return this.#wait(args);
    if (!requests.send(shard, true, encodeTransaction, transaction, requestTimeoutMs, write))
      return "declined";
    this.#push(write, args);
    for (const step of steps)
      if (meter.sampler.isDue())
        this.#sample(step.entry, argumentsAt(write.source, write.offset + step.offset));
    if (meter.sampler.isDue()) meter.sampler.sample([], true);
    client.lastCommand = exec.name;
    return "taken";
  }

  /** Returns the mark for a linearizable read, if reads of other shards may have to follow it. */
  #markFor(entry: CommandEntry, shard: ShardId): number {
    const client = this.#client;
    const needsMark = client.order === "redis" && this.#map.count > 1 && isCheckable(entry);
    return needsMark ? markFor(client, shard) : NO_MARK;
  }

  /** Whether a request to `shard` may start beside the running ones. If not, it waits on the general path, where it can join a run. */
  #fitsWave(shard: ShardId, mark: number): boolean {
    return this.#client.order === "shard" || this.queue.wave.admits(this.#map, shard, mark !== NO_MARK);
  }

  /** Returns whether the limits of the connection and of the turn allow another request, and if so charges it. */
  #admits({ name }: CommandEntry, argumentCount: number): boolean {
    if (!this.queue.admitsEncoded(argumentCount)) return false;
    // A request behind an unanswered one is only encoded, which takes less time than reading the clock for it.
    if (this.queue.size === 0 || this.#client.consistency === "local")
      this.#client.services.turns.begins("command", name);
    return true;
  }

  get #whenFull(): ByteVerdict {
    return this.queue.size === 0 ? "declined" : "deferred";
  }

  #noteTaken(entry: CommandEntry, args: ArgumentBytes | readonly string[]): "taken" {
    if (this.#client.services.meter.sampler.isDue())
      this.#sample(entry, "strings" in args ? args.strings() : args);
    this.#client.lastCommand = entry.name;
    return "taken";
  }

  #newWrite(
    kind: ByteRequestKind,
    shard: ShardId,
    entry: CommandEntry,
    args: ArgumentBytes,
    firstKey: number,
    lastKey: number,
  ): ByteRequest {
    const write = new ByteRequest(this.#client, entry, kind, shard, this.#arrivedMs, this);
    if ((this.#mayHaveReads && !ordersAllReads(this.#client)) || this.#client.consistency === "local")
      write.keys = new KeyHashes().add(args, firstKey, lastKey);
    return write;
  }

  /** Moves the reads that must not see `write` into the log. Returns false if `write` has to wait for one of them instead. */
  #orderReadsBefore(requests: ByteRequests, write: ByteRequest): boolean {
    if (!this.#mayHaveReads) return true;
    const { oldest, hasShortReplies } = this.queue;
    const movesAll = ordersAllReads(this.#client);
    const reads = movesAll ? unorderedReads(oldest) : readsBefore(oldest, write.keys);
    this.#mayHaveReads = reads !== null;
    if (reads === null) return true;
    const mayLog = this.#client.consistency !== "local";
    for (const read of reads) {
      // Every replica runs a logged read. For an MGET, and the MGETs that share its keys, one wait costs less.
      if (read.keys.count > 1 && this.#waits === 0) return false;
      const seemsShort = hasShortReplies && isBoundedRead(read.entry);
      if (!mayLog || !requests.moveToLog(read.shard, read, seemsShort)) return false;
      read.kind = "logged-read";
    }
    this.#mayHaveReads = !movesAll;
    return true;
  }

  /** Defers or declines a write. An occasional wait is cheaper than the general path, which can also log reads of unknown cost. */
  #wait({ offset, end }: ArgumentBytes): ByteVerdict {
    return this.#waits++ >= WAITS_MAX && end - offset <= LOGGED_REPLY_BYTES_MAX ? "declined" : "deferred";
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
    mark: number,
  ): boolean {
    const client = this.#client;
    const { oldest } = this.queue;
    const isLocal = client.consistency === "local";
    // A linearizable read behind an unanswered request joins the batch, which keeps their order without stopping the pipeline.
    const leased = isLocal || oldest !== null ? undefined : requests.leased;
    const source = isLocal ? requests : leased;
    const isCopied = source !== undefined && oldest === null && command.readsStrings === true;
    if (isCopied && args.database === 0 && this.#answerAtOnce(source, shard, entry, args)) return true;
    const read = new ByteRequest(client, entry, "read", shard, this.#arrivedMs, this);
    read.mark = mark;
    const reply = leased?.readEncoded(shard, command.encode, args);
    if (reply !== undefined) {
      this.#push(read, args);
      read.reply(reply);
      return true;
    }
    read.keys = new KeyHashes().add(args, 1, lastKey);
    this.#mayHaveReads = true;
    // A local read of a key with an unanswered write follows that write through the lane, so it does not stop the pipeline either.
    if (isLocal && !hasOrdered(oldest, read.keys)) return this.#readNearest(read, command, args);
    if (!requests.send(shard, false, command.encode, args, client.services.requestTimeoutMs, read))
      return false;
    if (isLocal) read.kind = "following-read";
    this.#push(read, args);
    return true;
  }

  /** Starts a read after READONLY at the nearest replica. */
  #readNearest(read: ByteRequest, command: ByteCommand, args: ArgumentBytes): boolean {
    const { shardApi, requestTimeoutMs } = this.#client.services;
    encodedQuery.reset();
    if (!command.encode(args, encodedQuery)) return false;
    this.#push(read, args);
    try {
      shardApi.read(read.shard, readQuery(encodedQuery.reader(0)), "local", requestTimeoutMs, read);
    } catch (error) {
      read.threw(error);
    }
    return true;
  }

  /** Adds `request`, which was received as `args`, to the queue. */
  #push(request: ByteRequest, args: ArgumentBytes): void {
    const command = request.entry.bytes;
    if (command !== null) request.form = command.formFor?.(args.strings()) ?? command.form;
    if (request.outline === null) {
      args.readText();
      request.source = args.text;
      request.offset = args.offset - args.textStart;
    }
    const bytes = args.end - args.offset;
    // Small requests are limited by their number alone.
    if (bytes > BYTE_REQUEST_BYTES_MAX) request.argumentBytes = bytes;
    const { order, consistency } = this.#client;
    if (order !== "shard" && (request.writes || request.kind === "script" || consistency !== "local"))
      this.queue.wave.add(this.#map, request.shard, request.mark !== NO_MARK);
    this.queue.pushEncoded(request);
  }

  /** Answers a GET or MGET that has just arrived, and follows no unwritten reply. Returns false, with no effect, if that is not possible now. */
  #answerAtOnce(source: StringSource, shard: ShardId, entry: CommandEntry, args: ArgumentBytes): boolean {
    if (lateMs(this.#client.services) < SLOW_MS_MIN || !this.#copyStrings(source, shard, entry, args))
      return false;
    this.#owner.answeredAtOnce(entry);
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
}
