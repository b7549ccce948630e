/**
 * The byte path of one connection. A frequent command, script or transaction on one shard is encoded from the received bytes into that
 * shard's batch or into a run, and joins the connection's queue as a running request. GET and MGET are copied from the local replica to the
 * output.
 *
 * A request that is invalid, may lack a permission, or comes from a connection in any special state takes the general path, which alone
 * produces errors. A request that its wave does not admit is left unparsed until that wave has ended.
 * @see docs/decisions/0001-request-lanes.md
 */

import { keyListOf } from "../../../execution/commands/command-facts.ts";
import type { ByteCommand } from "../../../execution/commands/command-spec.ts";
import { scriptForm } from "../../../execution/commands/replies/script-reply.ts";
import { argumentsAt, rescanRequest, scanRequest } from "../../../execution/resp/request-scan.ts";
import type { ByteVerdict } from "../../../execution/resp/resp-request-parser.ts";
import type { RespWriter } from "../../../execution/resp/resp-writer.ts";
import {
  type ArgumentBytes,
  BYTE_REQUEST_BYTES_MAX,
  type SpanWriter,
} from "../../../foundation/base/argument-bytes.ts";
import { nameIn } from "../../../foundation/base/databases.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import { ByteWriter } from "../../../foundation/encoding/byte-writer.ts";
import type { ShardMap } from "../../../foundation/sharding/shard-map.ts";
import {
  acceptingPacked,
  type ByteRequests,
  type PipelineApi,
} from "../../../requests/contracts/request-api.ts";
import { EFFORT_AT_ONCE_MAX } from "../../../storage/shard/execution/incremental.ts";
import type { Query } from "../../../storage/shard/query.ts";
import type { StringsRead } from "../../../storage/shard/shard-api.ts";
import { readQuery } from "../../../storage/shard-codec/query-codec.ts";
import type { Client } from "../client.ts";
import type { CommandEntry } from "../command-table.ts";
import { lateMs } from "../late-commands.ts";
import { isCheckable, markFor } from "../pipeline/checked-reads.ts";
import type { Path } from "../pipeline/connection-order.ts";
import type { RequestQueue } from "../pipeline/request-queue.ts";
import { effortOfCall } from "../pipeline/request-route.ts";
import { ByteRequest, type ByteRequestOwner } from "./byte-request.ts";
import { encodeScript, scanScript } from "./byte-script.ts";
import { encodeTransaction, scanTransaction } from "./byte-transaction.ts";
import { admittedShard, isPlain, lastKeyOf } from "./command-check.ts";

/** Local reads and the commands of a transaction are not timed one by one, so a lower threshold for slow commands needs the general path. */
const SLOW_MS_MIN = 5;

/** Holds the query of a read until it is decoded. All connections share it. */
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
  /** The layout by which the request that is being taken is routed. */
  #map!: ShardMap;

  constructor(client: Client, queue: RequestQueue, writer: RespWriter, owner: BytePathOwner) {
    this.#client = client;
    this.queue = queue;
    this.#writer = writer;
    this.#owner = owner;
  }

  /** Prepares to parse received bytes. */
  beginInput(arrivedMs: number): void {
    this.#arrivedMs = arrivedMs;
    this.#writerBytesMax = this.#owner.writerBytesMax;
  }

  /** Starts the request in `args` if the result is `taken`. A request is deferred only while the queue has others. */
  take(args: ArgumentBytes): ByteVerdict {
    const client = this.#client;
    if (!this.queue.takesStarted || !isPlain(client)) return "declined";
    const { commands, shardApi } = client.services;
    const entry = commands.find(args.name);
    const requests = shardApi.byBytes;
    if (entry === undefined || requests?.isReady !== true || this.#writer.length > this.#writerBytesMax)
      return "declined";
    const bytes = args.end - args.offset;
    if (bytes > BYTE_REQUEST_BYTES_MAX && (entry.bytes === null || !entry.writes)) return "declined";
    if (this.queue.size !== 0 && client.services.transit.delaysPipelined(bytes)) return "deferred";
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

  copyReply(request: ByteRequest, source: (read: StringsRead) => boolean): number {
    if (this.#client.database !== 0 || this.queue.oldest !== request) return 0;
    const start = this.#writer.length;
    if (start > this.#owner.writerBytesMax) return 0;
    this.#copyStrings(source, request.entry, rescanRequest(request.source, request.offset));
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
    const isLocal = !entry.writes && client.consistency === "local";
    const followsWrite = isLocal && this.queue.order.delaysLocalReads;
    const path = entry.writes ? "log" : isLocal && !followsWrite ? "local-read" : "read";
    const effort = path !== "local-read" && this.#wantsRun(args) ? this.#effortOf(shard, entry, args) : null;
    const isChecked = path === "read" && this.#map.count > 1 && isCheckable(entry);
    if (!this.#admits(entry, args.count, path, shard, isChecked, effort)) return this.#whenFull;
    if (!entry.writes && this.#readAtOnce(requests, shard, entry, command, args, path))
      return this.#noteTaken(entry, args);
    const request = new ByteRequest(client, entry, path, shard, this.#arrivedMs, this);
    request.followsWrite = followsWrite;
    if (path === "local-read") return this.#readNearest(request, command, args);
    if (isChecked && effort === null) request.mark = markFor(client, shard);
    const verdict = this.#send(requests, request, entry.writes, command.encode, args, isChecked, effort);
    if (verdict !== "taken") return verdict;
    // The write is in its batch, from which any retry is sent. Its values are not needed a second time.
    if (entry.writes && args.isLong) request.outline = args.outline(lastKey);
    this.#push(request, args);
    return this.#noteTaken(entry, request.outline?.args ?? args);
  }

  #takeScript(requests: ByteRequests, entry: CommandEntry, args: ArgumentBytes): ByteVerdict {
    const script = scanScript(this.#client, this.#map, entry, args);
    if (script === null) return "declined";
    const { shard } = script;
    const effort = this.#wantsRun(args)
      ? ifShort(this.#pipelines.effortOfScript(shard, args.nameAt(1)))
      : null;
    if (!this.#admits(entry, args.count, "log", shard, false, effort)) return this.#whenFull;
    const write = new ByteRequest(this.#client, entry, "log", shard, this.#arrivedMs, this);
    const verdict = this.#send(requests, write, true, encodeScript, script, false, effort);
    if (verdict !== "taken") return verdict;
    write.form = scriptForm;
    this.#push(write, args);
    return this.#noteTaken(entry, args);
  }

  /** Starts the transaction that begins with the MULTI in `args`. If it is taken, `args` ends behind its EXEC. */
  #takeTransaction(requests: ByteRequests, multi: CommandEntry, args: ArgumentBytes): ByteVerdict {
    const client = this.#client;
    const { meter } = client.services;
    const { offset } = args;
    if (lateMs(client.services) < SLOW_MS_MIN) return "declined";
    const transaction = scanTransaction(client, this.#map, multi, args);
    if (transaction === null) return "declined";
    const { exec, steps, shard, argumentCount } = transaction;
    args.offset = offset;
    // The shard refuses a run with a long transaction.
    const effort = this.#wantsRun(args) ? 0 : null;
    if (!this.#admits(exec, argumentCount, "log", shard, false, effort)) return this.#whenFull;
    const write = new ByteRequest(client, exec, "log", shard, this.#arrivedMs, this);
    write.transaction = transaction;
    const verdict = this.#send(requests, write, true, encodeTransaction, transaction, false, effort);
    if (verdict !== "taken") return verdict;
    this.#push(write, args);
    for (const step of steps)
      if (meter.sampler.isDue())
        this.#sample(step.entry, argumentsAt(write.source, write.offset + step.offset));
    if (meter.sampler.isDue()) meter.sampler.sample([], true);
    client.lastCommand = exec.name;
    return "taken";
  }

  get #pipelines(): PipelineApi {
    return this.#client.shardApi.pipelines as PipelineApi;
  }

  #wantsRun({ end, bytes }: ArgumentBytes): boolean {
    return (
      this.queue.order.wantsRun(end < bytes.length) && this.#client.shardApi.pipelines?.isAvailable === true
    );
  }

  /** Returns the effort of a command in a run, or null if it is too long for one. */
  #effortOf(shard: ShardId, entry: CommandEntry, args: ArgumentBytes): number | null {
    if (entry.spec.inShard?.effort === undefined) return 0;
    return ifShort(effortOfCall(this.#client, this.#pipelines, shard, entry, args.strings()));
  }

  /** Adds `request` to its wave: in a run if it has an `effort`, and otherwise in its lane. */
  #send<Source>(
    requests: ByteRequests,
    request: ByteRequest,
    isWrite: boolean,
    encode: (source: Source, to: SpanWriter) => boolean,
    source: Source,
    isChecked: boolean,
    effort: number | null,
  ): ByteVerdict {
    const { client, shard } = request;
    const run = effort === null ? null : this.queue.runFor(client, this.#map, effort);
    if (effort !== null && run === null) return this.#whenFull;
    const isSent =
      run?.add(shard, isWrite, encode, source, request) ??
      requests.send(shard, isWrite, encode, source, client.services.requestTimeoutMs, request);
    if (!isSent) return "declined";
    request.inRun = run;
    this.queue.order.add(this.#map, request.path, shard, isChecked);
    return "taken";
  }

  /** Returns whether the wave and the limits of the connection and of the turn allow another request, and if so charges it. */
  #admits(
    { name }: CommandEntry,
    argumentCount: number,
    path: Path,
    shard: ShardId,
    isChecked: boolean,
    effort: number | null,
  ): boolean {
    if (effort === null && !this.queue.order.admits(this.#map, path, shard, isChecked)) return false;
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

  #sample({ spec, writes }: CommandEntry, args: readonly string[]): void {
    const { database, services } = this.#client;
    services.meter.sampler.sample(
      keyListOf(spec, args).map((key) => nameIn(database, key)),
      writes,
    );
  }

  /** Answers a read from the local replica, if it follows no unanswered request and is local or covered by a lease. Returns whether it did. */
  #readAtOnce(
    requests: ByteRequests,
    shard: ShardId,
    entry: CommandEntry,
    command: ByteCommand,
    args: ArgumentBytes,
    path: Path,
  ): boolean {
    if (this.queue.oldest !== null || (path === "read" && !requests.usesLeases)) return false;
    const by = path === "read" ? "lease" : "local";
    const mayCopy =
      command.readsStrings === true && args.database === 0 && lateMs(this.#client.services) >= SLOW_MS_MIN;
    if (
      mayCopy &&
      this.#copyStrings((read) => requests.readNow(shard, read, by) !== undefined, entry, args)
    ) {
      this.#owner.answeredAtOnce(entry);
      return true;
    }
    const query = path === "read" ? queryOf(command, args) : null;
    const reply = query === null ? undefined : requests.readNow(shard, acceptingPacked(query), by);
    if (reply === undefined) return false;
    const read = new ByteRequest(this.#client, entry, path, shard, this.#arrivedMs, this);
    this.queue.order.add(this.#map, path, shard, false);
    this.#push(read, args);
    read.reply(reply);
    return true;
  }

  /** Starts a read after READONLY at the nearest replica. */
  #readNearest(read: ByteRequest, command: ByteCommand, args: ArgumentBytes): ByteVerdict {
    const { shardApi, requestTimeoutMs } = this.#client.services;
    const query = queryOf(command, args);
    if (query === null) return "declined";
    this.queue.order.add(this.#map, read.path, read.shard, false);
    this.#push(read, args);
    try {
      shardApi.read(read.shard, query, "local", requestTimeoutMs, read);
    } catch (error) {
      read.threw(error);
    }
    return this.#noteTaken(read.entry, args);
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
    this.queue.pushStarted(request);
  }

  /** Copies the reply to a GET or MGET from the local replica to the output. Returns false, with no effect, if the read needs a query. */
  #copyStrings(source: (read: StringsRead) => boolean, entry: CommandEntry, args: ArgumentBytes): boolean {
    const writer = this.#writer;
    const start = writer.length;
    if (entry.bytes?.hasOnlyKeys === true) writer.array(args.count - 1);
    const isCopied = args.isPadded && source({ type: "strings", args, to: writer });
    if (!isCopied) writer.truncate(start);
    return isCopied;
  }
}

function queryOf(command: ByteCommand, args: ArgumentBytes): Query | null {
  encodedQuery.reset();
  return command.encode(args, encodedQuery) ? readQuery(encodedQuery.reader(0)) : null;
}

function ifShort(effort: number): number | null {
  return effort <= EFFORT_AT_ONCE_MAX ? effort : null;
}
