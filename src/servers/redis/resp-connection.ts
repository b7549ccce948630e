/**
 * One client's socket: bytes to requests, and replies to bytes. It applies backpressure: reading stops while too many
 * requests are pending or the client reads its replies slowly. The replies of one turn leave in one write.
 *
 * The requests that have arrived run even if the client has left; their replies are discarded. Only the server's own close drops them.
 *
 * No input makes this code throw. A protocol error is answered and counted, and closes the connection.
 */

import { SHORT_OF_MEMORY } from "../../execution/commands/replies/error-text.ts";
import { fullName } from "../../execution/commands/subcommands.ts";
import type { LongArguments } from "../../execution/resp/long-arguments.ts";
import { type ByteVerdict, RespRequestParser, tooLarge } from "../../execution/resp/resp-request-parser.ts";
import { type RespVersion, RespWriter } from "../../execution/resp/resp-writer.ts";
import type { ArgumentBytes } from "../../foundation/base/argument-bytes.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import type { Timer } from "../../foundation/ports/clock.ts";
import {
  type Claimant,
  type HeldReply,
  type TransitClaim,
  UNCLAIMED_BYTES_MAX,
} from "../../foundation/scheduler/transit-budget.ts";
import { outlivesClient } from "../../foundation/scheduler/waiting-line.ts";
import { type Reply, replyMemoryBytes } from "../../storage/shard/reply.ts";
import { isString } from "../../storage/store/value-table.ts";
import { admit } from "./admission.ts";
import { BytePath, type BytePathOwner } from "./byte-path/byte-path.ts";
import { ByteRequest } from "./byte-path/byte-request.ts";
import { writeQueued } from "./byte-path/byte-transaction.ts";
import { Client, type ClientConnection, type ClientRequest, type ClientServices } from "./client.ts";
import type { ClientSocket, SocketOpener } from "./client-socket.ts";
import type { CommandEntry } from "./command-table.ts";
import { isHeldByPause } from "./commands/client-pause.ts";
import type { Logger } from "./logger.ts";
import { LongAnswer } from "./long-answer.ts";
import { SHARED_BYTES_MIN, shareText } from "./messages/shared-texts.ts";
import { type LongRequests, LongRequestTurn } from "./pipeline/long-requests.ts";
import { type RequestHandler, RequestQueue, type RequestQueueLimits } from "./pipeline/request-queue.ts";
import { ReadAhead, type ReadAheadOwner } from "./read-ahead.ts";
import { ReplyCounts } from "./reply-counts.ts";
import { Request } from "./request.ts";
import type { RespLimits } from "./resp-options.ts";
import { PROTOCOL_ERROR, UNKNOWN_COMMAND } from "./stand-in-commands.ts";
import { isPublish } from "./transactions/publications.ts";
import type { TurnAllowance } from "./turn-allowance.ts";
import { holdValue, UnsentOutput } from "./unsent-output.ts";

/** How long a client may keep its side open after this one has closed. */
const LINGER_MS = 1_000;

/** A client that ends its side this long after its last request has given up. One that still wants its replies ends it at once. */
const GIVEN_UP_MS = 250;

const OVERDUE_REQUEST =
  "TIMEOUT the request waited too long for memory, and the connection was closed meanwhile; this command and all later ones were not run";

/** Reading stops while this many bytes wait behind a deferred request. */
const DEFERRED_BYTES_MAX = 64 * 1024;
const NO_BYTES = new Uint8Array(0);

/** Output of this size is sent although further replies are about to follow. */
const WITHHELD_BYTES_MAX = 32 * 1024;

/** A request that is this large has to come from somebody known, as in Redis: strangers could fill the memory. */
const UNAUTHENTICATED_ARGUMENTS_MAX = 10;
const UNAUTHENTICATED_BULK_BYTES_MAX = 16_384;

/** What the server does for its connections. */
export interface ConnectionOwner {
  readonly services: ClientServices;
  readonly limits: RespLimits;
  readonly logger: Logger;
  /** What all of them may do in one turn of the event loop. */
  readonly allowance: TurnAllowance;
  readonly longRequests: LongRequests;
  /** Calls {@link RespConnection.flush} at the end of this turn of the event loop. */
  flushSoon(connection: RespConnection): void;
  /** Calls {@link RespConnection.releaseOutput} within a few milliseconds. */
  limitWithholding(connection: RespConnection): void;
  closed(connection: RespConnection): void;
}

/** A connection of the Redis port. It lives until its socket has closed and its requests have run. */
export class RespConnection
  implements RequestHandler, RequestQueueLimits, ClientConnection, BytePathOwner, Claimant, ReadAheadOwner
{
  readonly client: Client;
  readonly remoteAddress: string;
  readonly localAddress: string;
  /** Waiting for its flush; the owner's own mark. */
  flushPending = false;
  isAbandoned = false;
  readonly #owner: ConnectionOwner;
  readonly #socket: ClientSocket;
  readonly #parser: RespRequestParser;
  readonly #queue: RequestQueue;
  readonly #longTurn: LongRequestTurn;
  /** The request that has waited too long for memory, and runs only if its client is still there. `next`: it is being read. */
  #overdue: Request | "next" | null = null;
  #isCheckingClient = false;
  readonly #bytePath: BytePath;
  readonly #counts: ReplyCounts;
  readonly #writer = new RespWriter();
  readonly #unsent: UnsentOutput;
  readonly #readAhead: ReadAhead;
  /** Whether the client has ended its side behind the input that was read ahead. */
  #isEndPending = false;
  #hasClientEnded = false;
  /** `unwritable`: the client has gone, and the socket may still hold its requests. Replies are discarded unless it is `open`. */
  #socketState: "open" | "unwritable" | "closed" = "open";
  /** Whether the server has closed the connection, so that no further request starts. */
  #isDestroyed = false;
  /** The claim for the requests that are being read, wait for their replies, or are queued in a transaction. */
  readonly #claim: TransitClaim;
  /** Whether the claim has covered the request that is being read. */
  #takesBytes = true;
  #isRequestGranted = false;
  /** The large replies that have arrived and wait behind earlier ones. */
  readonly #heldReplies = new Map<Request, HeldReply<Reply>>();
  /** What is written in part; nothing may be written behind it. */
  #longAnswer: LongAnswer | null = null;
  /** Counts the long answer as a reply in transit while it waits for the client. */
  #heldLongAnswer: HeldReply<null> | null = null;
  /** Who has more to write once the client has read. */
  #awaitingRoom: (() => void)[] = [];
  /** Whether the writer has output that the client has not asked for. */
  #hasPushes = false;
  #arrivedMs = 0;
  /** The arrival time of the oldest request whose reply is in the output and has not been sent; -1 if there is none. */
  #unsentSinceMs = -1;
  #reading = true;
  #resumedMs = 0;
  /** `due`: the output has been withheld for as long as it may be. */
  #withholding: "none" | "timed" | "due" = "none";
  /** @see ClientConnection.awaitSubscriptions */
  #subscriptions: "known" | "new" | "announced" = "known";
  #announcements = 0;
  /** No more requests are taken; the socket ends once everything taken is answered. */
  #finishing = false;
  /** The blocked command that was interrupted, because the connection ends. */
  #interrupted: ClientRequest | null = null;
  #dead = false;
  #linger: Timer | null = null;

  constructor(id: number, open: SocketOpener, owner: ConnectionOwner) {
    this.#owner = owner;
    const socket = open((chunk) => this.#onData(chunk));
    this.#socket = socket;
    this.remoteAddress = `${socket.remoteAddress}:${socket.remotePort}`;
    this.localAddress = `${socket.localAddress}:${socket.localPort}`;
    this.#parser = new RespRequestParser(
      (args) => this.#take(args),
      owner.limits,
      (args) => this.#takeBytes(args),
      {
        onLong: (args, long) => this.#take(args, long),
        refusalOf: (argumentBytes, requestBytes) => this.#refusalOf(argumentBytes, requestBytes),
        onSkipped: (error) => this.#refuseSkipped(error),
      },
    );
    this.#unsent = new UnsentOutput(socket, owner.services.transit, () => this.onTooSlow());
    this.#readAhead = new ReadAhead(owner.services.clock, this);
    this.#claim = owner.services.transit.claim(this);
    this.#queue = new RequestQueue(this, this, owner.allowance);
    this.#longTurn = new LongRequestTurn(owner.longRequests, () => this.#queue.advance());
    this.client = new Client(id, owner.services, this);
    this.#counts = new ReplyCounts(this.client);
    this.#bytePath = new BytePath(this.client, this.#queue, this.#writer, this);
    socket.on("drain", () => this.#onDrain());
    socket.on("end", () => this.#onEnd());
    socket.on("unwritable", () => this.#onUnwritable());
    socket.on("error", (error) => {
      this.#owner.logger.debug({ client: id, error }, "RESP connection failed");
      this.#onUnwritable();
    });
    socket.on("close", () => this.#onClose());
  }

  get pendingBytes(): number {
    return this.#queue.argumentBytes;
  }

  get outputBytes(): number {
    if (this.#socketState !== "open") return 0;
    return this.#writer.length + this.#unsent.bytes + this.#socket.writableLength;
  }

  get runningRequestsMax(): number {
    return this.#owner.limits.runningRequestsMax;
  }

  get outputBytesMax(): number {
    return this.#owner.limits.outputBytesMax;
  }

  /** The limit is low while the unsent replies of all connections are at their bound. */
  get outputHighWaterBytes(): number {
    const { limits, services } = this.#owner;
    if (services.transit.hasSmallReplyRoom) return limits.outputHighWaterBytes;
    return Math.min(limits.outputHighWaterBytes, UNCLAIMED_BYTES_MAX);
  }

  get outputFull(): boolean {
    return this.#longAnswer !== null || this.#socketFull;
  }

  get writerBytesMax(): number {
    if (this.#longAnswer !== null) return -1;
    return this.outputHighWaterBytes - this.#unsent.bytes - this.#socket.writableLength;
  }

  get hasMoreInput(): boolean {
    return this.#parser.hasMore;
  }

  get writesInPart(): boolean {
    return this.#longAnswer !== null;
  }

  get #socketFull(): boolean {
    const bytes = this.outputBytes;
    return bytes > 0 && bytes > this.outputHighWaterBytes;
  }

  setVersion(version: RespVersion): void {
    this.#writer.version = version;
  }

  closeAfterReplies(): void {
    this.#queue.dropWaiting();
    this.finish();
  }

  release(): void {
    const blocked = this.client.waitingRequest;
    if (blocked !== null && blocked !== this.#interrupted) {
      this.#interrupted = blocked;
      // A blocked command runs alone, so no later request has started.
      this.#queue.dropWaiting();
      if (this.#finishing) this.client.waiting?.stop();
    }
    this.finish();
  }

  /** Takes no more requests, answers those it has, then closes. Idempotent. */
  finish(): void {
    while (this.#hasDeferred) {
      this.#takesBytes = false;
      this.#parse(NO_BYTES);
    }
    if (this.#finishing) return;
    this.#finishing = true;
    this.#readAhead.clear();
    this.client.waiting?.stop();
    this.#owner.flushSoon(this);
  }

  /** Closes at once. */
  destroy(): void {
    this.#isDestroyed = true;
    if (this.#socketState === "closed") this.#owner.services.clock.defer(() => this.#dispose());
    else this.#socket.destroy();
  }

  /** As in Redis, a client that has left does not wait. Its command may still find an element, and only then do its later requests run. */
  onBlocked(): void {
    const blocked = this.client.waitingRequest;
    if (!this.#hasClientLeft || blocked === null || blocked === this.#interrupted) return;
    this.#interrupted = blocked;
    this.client.waiting?.stop();
  }

  get #hasClientLeft(): boolean {
    return this.#hasClientEnded || this.#socketState !== "open";
  }

  /** Drops the requests that have not started, and all further input. */
  #dropRest(): void {
    this.#finishing = true;
    this.#readAhead.clear();
    this.#queue.dropWaiting();
    this.#owner.flushSoon(this);
  }

  awaitSubscriptions(): void {
    if (this.#subscriptions === "known" && !this.#dead) this.#send();
    this.#subscriptions = "new";
  }

  #announceSubscriptions(): void {
    this.#subscriptions = "announced";
    const announcement = ++this.#announcements;
    this.#owner.services.messages.whenKnown(() => {
      // A subscription of many channels, which takes several turns, may have ended meanwhile.
      if (this.#subscriptions === "announced" && announcement === this.#announcements)
        this.#subscriptions = "known";
      this.#owner.flushSoon(this);
    });
  }

  holdsBack(request: Request): boolean {
    if (this.#subscriptions === "announced") return true;
    if (request === this.#overdue) {
      if (!this.#isCheckingClient) this.#owner.services.transit.afterNextPoll(() => this.#onClientChecked());
      this.#isCheckingClient = true;
      return true;
    }
    if (this.#subscriptions === "new" && !request.entry.spec.name.endsWith("subscribe")) return true;
    const { pause, transit, publishers, users } = this.#owner.services;
    const confirmation = users.pendingConfirmation();
    if (confirmation !== null) {
      void confirmation.then(() => this.#owner.flushSoon(this));
      return true;
    }
    if (isPublish(request) && publishers.holdsBack(this.#queue)) return true;
    if (this.#queue.oldestRunning !== null && transit.delaysPipelined(request.argumentBytes)) return true;
    if (!pause.isActive || !isHeldByPause(request)) return this.#longTurn.holdsBack(request);
    // A connection that is closing does not wait for the end of a pause. Its remaining requests have no effect.
    if (this.#finishing || this.#hasClientLeft) this.#dropRest();
    else pause.waiting.add(this);
    return true;
  }

  /** The pause has ended or changed. */
  resume(): void {
    this.#queue.restartTiming(this.#owner.services.clock.nowMs());
    this.#owner.flushSoon(this);
  }

  hasRunningWrite(): boolean {
    return this.#queue.runningWrites().some((request) => request !== this.client.waitingRequest);
  }

  start(request: Request): void {
    const { client } = this;
    const { spec } = request.entry;
    this.#counts.flush();
    this.#owner.services.turns.begins("command", spec.name);
    client.lastCommand = spec.subcommands === undefined ? spec.name : fullName(spec, request.args);
    if (client.replyMode !== "on") {
      request.silent = true;
      if (client.replyMode === "skip-next") client.replyMode = "on";
    }
    const failure = this.#longTurn.refusalOf(request) ?? this.#queue.refusalOf(request);
    request.attempt(() => admit(request, failure));
  }

  onSettled(request: Request): void {
    this.#longTurn.end(request);
  }

  later(request: ClientRequest, step: () => void): void {
    this.#owner.services.clock.defer(() => {
      // A write is finished for whoever reads its keys.
      if (this.#dead && !request.entry.writes) return;
      this.#owner.services.turns.begins("command", request.entry.spec.name);
      request.attempt(step);
    });
  }

  write(text: string): void {
    if (this.#socketState !== "open") return;
    this.#writer.encoded(text);
    this.#owner.flushSoon(this);
  }

  writePush(text: string): void {
    if (this.#socketState !== "open" || this.#isDestroyed) return;
    this.#hasPushes = true;
    if (text.length < SHARED_BYTES_MIN) this.#writer.encoded(text);
    else this.#writer.encodedBytes(shareText(text).buffer);
    this.#owner.flushSoon(this);
  }

  setHeldPushBytes(bytes: number): void {
    if (this.#socketState === "open" && !this.#isDestroyed) this.#unsent.backlog.setOwn(bytes);
  }

  drained(): Promise<void> {
    return new Promise((resolve) => {
      if (this.#socketFull) this.#awaitingRoom.push(resolve);
      else resolve();
    });
  }

  brokenBy({ entry }: ClientRequest, error: unknown): CremaError {
    const command = entry.spec.name;
    this.#owner.logger.error({ client: this.client.id, command, error }, "command failed");
    return new CremaError("CREMA_INTERNAL", "internal error; see the node's log", { cause: error });
  }

  advanceLater(): void {
    this.#owner.flushSoon(this);
  }

  answeredAtOnce(entry: CommandEntry): void {
    this.#counts.addPlain(entry, this.#arrivedMs);
    this.#noteWritten(this.#arrivedMs);
  }

  #noteWritten(startedMs: number): void {
    if (this.#unsentSinceMs < 0) this.#unsentSinceMs = startedMs;
    if (!this.flushPending) this.#owner.flushSoon(this);
  }

  deliver(request: Request): void {
    this.#write(request);
    if (this.#heldReplies.size > 0) {
      this.#heldReplies.get(request)?.release();
      this.#heldReplies.delete(request);
    }
    if (request.holdsPushes) this.client.subscriber?.line.answerWritten();
    this.client.tracking?.answered(request);
  }

  #write(request: Request): void {
    this.#counts.add(request);
    this.#noteWritten(request.startedMs);
    const foundNothing =
      request === this.#interrupted && request.value === null && request.errorText === null;
    if (foundNothing) this.#dropRest();
    if (foundNothing || this.#socketState !== "open") return;
    if (request instanceof ByteRequest && request.transaction !== null)
      writeQueued(this.#writer, request.transaction);
    if (request.errorText !== null) this.#owner.services.stats.recordError(request.errorText);
    if (request.silent) return;
    if (request.errorText !== null) {
      this.#writer.error(request.errorText);
      return;
    }
    try {
      this.#longAnswer = LongAnswer.of(request);
      if (this.#longAnswer === null) request.form(this.#writer, request.value);
      else this.#goOn();
    } catch (error) {
      // Half a reply may be written: nothing that follows could be understood.
      const command = request.entry.spec.name;
      this.#owner.logger.error({ client: this.client.id, command, error }, "failed to write a reply");
      this.destroy();
    }
  }

  /** Writes some more of the long answer. */
  #goOn(): void {
    this.#heldLongAnswer?.release();
    this.#heldLongAnswer = null;
    if (this.#longAnswer?.writeSome(this.#writer, this.outputHighWaterBytes) === true) {
      this.#longAnswer = null;
      this.client.subscriber?.line.resume();
    }
    this.#owner.flushSoon(this);
  }

  #holdLongAnswer(answer: LongAnswer): void {
    const { transit } = this.#owner.services;
    this.#heldLongAnswer ??= transit.holdReply(null, answer, answer.memoryBytes, () => this.onTooSlow());
  }

  holdReply(request: Request): void {
    const { value, answerBytes } = request;
    if (answerBytes <= UNCLAIMED_BYTES_MAX || this.#socketState !== "open") return;
    const { transit } = this.#owner.services;
    const onTooSlow = (): void => this.onTooSlow();
    const held = isString(value)
      ? holdValue(transit, value, onTooSlow)
      : transit.holdReply(value, request, Math.max(answerBytes, replyMemoryBytes(value)), onTooSlow);
    this.#heldReplies.get(request)?.release();
    this.#heldReplies.set(request, held);
    request.value = held.value;
  }

  onGranted(): void {
    this.#isRequestGranted = true;
    const isLarge = this.#parser.announcedBytes > UNCLAIMED_BYTES_MAX;
    if (isLarge && !outlivesClient(this.#claim.waitedMs, this.#owner.services.requestTimeoutMs))
      this.#overdue ??= "next";
    this.#applyBackpressure();
  }

  #onClientChecked(): void {
    this.#overdue = null;
    this.#isCheckingClient = false;
    if (this.#dead) return;
    if (this.#hasClientLeft) {
      this.#dropRest();
      this.#pushError(OVERDUE_REQUEST);
    }
    this.#queue.advance();
    this.#owner.flushSoon(this);
  }

  onTooSlow(): void {
    if (this.#dead) return;
    this.#owner.logger.warn(
      { client: this.client.id, address: this.remoteAddress },
      "closed a slow client, because the memory for requests and replies in transit is used up",
    );
    this.destroy();
    this.#releaseTransit();
  }

  get readAheadBytesMax(): number {
    const { settings, transit } = this.#owner.services;
    return this.#isUnauthenticated ? 0 : Math.min(settings.queryBytesMax, transit.requestBytesMax);
  }

  onOutputStalled(): void {
    this.#applyBackpressure();
  }

  /** Drops the rest of the pipeline. The client can then finish sending, and finds the error behind the replies of the requests that ran. */
  onDeadlock(): void {
    if (this.#finishing) return;
    const bytesMax = this.readAheadBytesMax;
    this.#owner.services.stats.slowReaders++;
    this.#owner.logger.warn(
      { client: this.client.id, address: this.remoteAddress, bytesMax },
      "closing a client that sends a pipeline beyond the limit without reading its replies",
    );
    this.finish();
    const error = `ERR the pipeline is too long: more than ${bytesMax} bytes were sent without reading replies; this command and all later ones were not run`;
    this.#pushError(error);
  }

  #releaseTransit(): void {
    this.#readAhead.clear();
    this.#claim.release();
    this.#releaseReplies();
  }

  #releaseReplies(): void {
    this.#readAhead.endStall();
    this.#heldLongAnswer?.release();
    this.#unsent.clear();
    for (const held of this.#heldReplies.values()) held.release();
    this.#heldReplies.clear();
  }

  overflow(): void {
    if (this.#dead) return;
    this.#owner.services.stats.slowReaders++;
    this.#owner.logger.warn(
      {
        client: this.client.id,
        address: this.remoteAddress,
        outputBytesMax: this.#owner.limits.outputBytesMax,
      },
      "closed a client that is not reading its replies",
    );
    this.destroy();
  }

  /** Writes what has gathered, in one write, or what one turn has time for; ends the connection when that was the last of it. */
  flush(): void {
    this.#counts.flush();
    if (this.#dead) return;
    this.#owner.services.turns.begins("reply to", this.client.lastCommand);
    if (this.#subscriptions === "new") this.#announceSubscriptions();
    if (this.#subscriptions === "known" && !this.#withholdOutput()) this.#send();
    if (this.#longAnswer !== null && this.#socketFull) this.#holdLongAnswer(this.#longAnswer);
    else if (this.#longAnswer !== null) this.#goOn();
    if (!this.outputFull) this.#queue.beginTurn();
    if (this.#hasDeferred) this.#parse(NO_BYTES);
    if (this.#readAhead.isActive) this.#parseReadAhead();
    if (this.#awaitingRoom.length > 0 && !this.#socketFull)
      for (const goOn of this.#awaitingRoom.splice(0)) goOn();
    this.#applyBackpressure();
    if (this.#finishing && this.#queue.size === 0 && this.#writer.length === 0 && !this.#hasMore) this.#end();
  }

  /** Sends the output that is being withheld, if there is any. */
  releaseOutput(): void {
    if (this.#withholding !== "timed") return;
    this.#withholding = "due";
    this.#owner.flushSoon(this);
  }

  /** Returns whether the output waits for the rest of its pipeline or transaction. A write to the socket costs more than several requests. */
  #withholdOutput(): boolean {
    if (this.#withholding === "due" || this.#hasMore) return false;
    const oldest = this.#queue.oldestRunning;
    const expectsMore =
      this.#hasDeferred ||
      (oldest instanceof ByteRequest || oldest?.inRun != null
        ? oldest.startedMs === this.#unsentSinceMs
        : oldest?.entry.name === "exec");
    if (
      !expectsMore ||
      this.#writer.length === 0 ||
      this.#writer.length >= WITHHELD_BYTES_MAX ||
      this.#socketFull
    )
      return false;
    this.#withholding = "timed";
    this.#owner.limitWithholding(this);
    return true;
  }

  /** Some of what is answered is not given to the socket yet. */
  get #hasMore(): boolean {
    return this.#longAnswer !== null || this.#unsent.bytes > 0;
  }

  #send(): void {
    if (this.#writer.length === 0 && this.#unsent.bytes === 0) return;
    this.#withholding = "none";
    this.#unsentSinceMs = -1;
    const pieces = this.#writer.take();
    const sentBytes = this.#socketState === "open" ? this.#unsent.send(pieces, this.#hasPushes) : 0;
    this.#hasPushes = false;
    if (sentBytes === 0) return;
    const { stats } = this.#owner.services;
    stats.socketWrites++;
    stats.bytesWritten += sentBytes;
    this.client.traffic.bytesWritten += sentBytes;
    this.#claim.transferredBytes += sentBytes;
    if (this.#unsent.bytes > 0 && this.#unsent.hasRoom) this.#owner.flushSoon(this);
  }

  /** Says goodbye. What the client still sends is read and dropped for a while, so that it gets to read its answers. */
  #end(): void {
    if (this.#socketState === "closed") this.#dispose();
    if (this.#linger !== null || this.#dead) return;
    this.#socket.end();
    this.#linger = this.#owner.services.clock.setTimer(LINGER_MS, () => this.destroy());
  }

  #onData(chunk: Buffer): void {
    const { services } = this.#owner;
    services.stats.bytesRead += chunk.length;
    services.stats.socketReads++;
    this.client.traffic.bytesRead += chunk.length;
    this.client.traffic.reads++;
    this.#claim.transferredBytes += chunk.length;
    if (this.#finishing) return;
    this.#arrivedMs = services.clock.nowMs();
    this.client.lastRequestAtMs = services.shardApi.wallMs();
    if (this.#readAhead.isActive) this.#readAhead.push(chunk);
    else this.#parse(chunk);
    this.#applyBackpressure();
  }

  /** Parses one slice per turn. It does not wait for the claim, because these bytes are in memory already. */
  #parseReadAhead(): void {
    const slice = this.#takesRequests(this.pendingBytes, this.#socketFull) ? this.#readAhead.shift() : null;
    if (slice === null) return;
    this.#arrivedMs = this.#owner.services.clock.nowMs();
    this.#parse(slice);
    if (this.#isEndPending) this.#onEnd();
    this.#owner.flushSoon(this);
  }

  get #hasDeferred(): boolean {
    return this.#parser.deferredBytes > 0 && !this.#finishing && !this.#dead;
  }

  #parse(chunk: Uint8Array): void {
    this.#bytePath.beginInput(this.#arrivedMs);
    const error = this.#parser.push(chunk) ?? this.#unauthenticatedSizeError();
    if (error !== null && !this.#finishing) this.#rejectProtocol(error);
  }

  /** Nobody knows who sends, nor has any answer to wait for that could change this. */
  #unauthenticatedSizeError(): string | null {
    const isTooMuch =
      this.#isUnauthenticated &&
      this.#queue.size === 0 &&
      this.#parser.expectsMoreThan(UNAUTHENTICATED_ARGUMENTS_MAX, UNAUTHENTICATED_BULK_BYTES_MAX);
    return isTooMuch ? "Protocol error: a request of this size needs authentication first" : null;
  }

  get #isUnauthenticated(): boolean {
    return this.client.user === this.#owner.services.users.nobody;
  }

  #onDrain(): void {
    this.#readAhead.endStall();
    this.#queue.advance();
    this.#owner.flushSoon(this);
  }

  /** The client sends nothing more. It may read the answers to what it has asked; but one that waits has most likely gone. */
  #onEnd(): void {
    this.#isEndPending = this.#readAhead.bytes > 0;
    if (this.#isEndPending) return;
    this.#hasClientEnded = true;
    const silentMs = this.#owner.services.clock.nowMs() - Math.max(this.#arrivedMs, this.#resumedMs);
    this.isAbandoned ||= this.#reading && silentMs >= GIVEN_UP_MS;
    if (this.#isOnlyBlocked) this.destroy();
    else {
      this.onBlocked();
      this.finish();
    }
  }

  /** Whether a blocked command is the last request. Closing the connection then puts back any element that is on its way. */
  get #isOnlyBlocked(): boolean {
    return this.client.waiting !== null && this.#queue.size === 1 && this.#readAhead.bytes === 0;
  }

  #onUnwritable(): void {
    if (this.#socketState !== "open") return;
    this.#socketState = "unwritable";
    this.isAbandoned = true;
    this.#longAnswer = null;
    this.#releaseReplies();
    if (this.#isOnlyBlocked) this.destroy();
    else this.onBlocked();
    this.#owner.flushSoon(this);
  }

  #onClose(): void {
    const hasRequests = this.#queue.size > 0 || this.#hasDeferred || this.#readAhead.bytes > 0;
    const runsOn = hasRequests && !this.#isDestroyed && !this.#isOnlyBlocked;
    if (runsOn) this.#onUnwritable();
    this.#socketState = "closed";
    if (!runsOn) this.#dispose();
    else {
      this.#onEnd();
      this.#owner.flushSoon(this);
    }
  }

  #dispose(): void {
    if (this.#dead) return;
    this.#dead = true;
    this.isAbandoned = true;
    this.#linger?.cancel();
    this.#queue.dropWaiting();
    this.#longTurn.end();
    this.#releaseTransit();
    this.#owner.closed(this);
  }

  /** Offers the byte path a request that the parser has received whole. */
  #takeBytes(args: ArgumentBytes): ByteVerdict {
    this.#isRequestGranted = false;
    if (!this.#takesBytes || this.#finishing || this.#subscriptions !== "known" || this.#overdue === "next")
      return "declined";
    return this.#bytePath.take(args);
  }

  /** One request from the parser. */
  #take(args: string[], long: LongArguments | null = null): void {
    if (this.#finishing) return;
    const name = args[0] as string;
    const entry = this.#owner.services.commands.find(name);
    if (entry === undefined && isHttp(name)) {
      // A browser was lured into speaking to this port: close before it gets to the lines that look like requests.
      this.#owner.services.stats.protocolErrors++;
      this.#owner.logger.warn(
        { address: this.remoteAddress },
        "closed a connection that sent HTTP to the RESP port",
      );
      this.#finishing = true;
      this.destroy();
      return;
    }
    this.#push(new Request(this.client, entry ?? UNKNOWN_COMMAND, args, this.#arrivedMs, this.#queue, long));
  }

  /** @see LargeRequestHandler.refusalOf */
  #refusalOf(argumentBytes: number, requestBytes: number): string | null {
    const bytes = requestBytes + (this.client.transaction?.bytes ?? 0);
    if (bytes <= UNCLAIMED_BYTES_MAX) return null;
    const { settings, transit } = this.#owner.services;
    if (argumentBytes > settings.argumentBytesMax)
      return tooLarge(`a value of ${argumentBytes} bytes`, settings.argumentBytesMax);
    if (bytes > settings.queryBytesMax)
      return tooLarge(`a request of ${bytes} bytes or more`, settings.queryBytesMax);
    return bytes > transit.requestBytesMax ? SHORT_OF_MEMORY : null;
  }

  #refuseSkipped(error: string): void {
    if (!this.#finishing) this.#pushError(error);
  }

  /** Adds `error` to the output behind the replies of the earlier requests. */
  #pushError(error: string): void {
    this.#push(new Request(this.client, PROTOCOL_ERROR, [error], this.#arrivedMs, this.#queue));
  }

  #push(request: Request): void {
    this.#isRequestGranted = false;
    if (this.#overdue === "next") this.#overdue = request;
    this.#queue.push(request);
  }

  /** The error takes its turn behind the answers of the requests before it; then the connection ends. */
  #rejectProtocol(error: string): void {
    this.#owner.services.stats.protocolErrors++;
    this.#owner.logger.debug(
      { client: this.client.id, address: this.remoteAddress, error },
      "protocol error",
    );
    this.#pushError(`ERR ${error}`);
    this.finish();
  }

  /** Claims memory for the requests that this connection has or is reading. Returns whether it may read on. */
  #claimTransit(heldBytes: number, isSocketFull: boolean, readsAhead: boolean): boolean {
    const queuedBytes = this.client.transaction?.bytes ?? 0;
    const incompleteBytes = this.#finishing ? 0 : this.#parser.announcedBytes + queuedBytes;
    const isNew = !this.#isRequestGranted && queuedBytes === 0 && !readsAhead;
    const awaitsClient = incompleteBytes > 0 || isSocketFull || this.client.waiting !== null;
    const isGranted = this.#claim.set(heldBytes + incompleteBytes, awaitsClient, isNew ? incompleteBytes : 0);
    this.#isRequestGranted ||= isGranted && incompleteBytes > 0;
    // A connection that is closing drops what it reads.
    return isGranted || this.#finishing;
  }

  #takesRequests(pendingBytes: number, isSocketFull: boolean): boolean {
    const { limits } = this.#owner;
    const { size } = this.#queue;
    return (
      size < limits.pendingRequestsMax &&
      pendingBytes < limits.pendingBytesMax &&
      this.#parser.deferredBytes < DEFERRED_BYTES_MAX &&
      this.#longAnswer === null &&
      !isSocketFull &&
      // A stranger has every answer before more is read.
      (size === 0 || !this.#isUnauthenticated)
    );
  }

  #applyBackpressure(): void {
    if (this.#dead) return;
    const readAhead = this.#readAhead;
    const isSocketFull = this.#socketFull;
    if (isSocketFull) readAhead.awaitClient();
    else readAhead.endStall();
    const { pendingBytes } = this;
    const readsAhead = readAhead.isActive;
    const wanted =
      this.#claimTransit(pendingBytes + (readsAhead ? readAhead.bytes : 0), isSocketFull, readsAhead) &&
      (readsAhead
        ? readAhead.wantsInput
        : this.#takesRequests(pendingBytes, isSocketFull) || this.#isCheckingClient);
    if (wanted === this.#reading) return;
    this.#reading = wanted;
    if (wanted) this.#resumedMs = this.#owner.services.clock.nowMs();
    if (wanted) this.#socket.resume();
    else this.#socket.pause();
  }
}

/** The first words of an HTTP request that a browser can be made to send. */
function isHttp(name: string): boolean {
  const word = name.toLowerCase();
  return word === "post" || word === "host:";
}
