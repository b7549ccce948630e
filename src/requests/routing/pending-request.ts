/**
 * One request on its way: from the door that took it to the shard that decides it, across hops and leader changes.
 * A plain object that plays every waiting part itself, so that the way of a request needs no closure and no promise.
 */

import { CremaError, type CremaErrorCode } from "../../foundation/base/errors.ts";
import type { NodeId, ShardId } from "../../foundation/base/ids.ts";
import type { ByteWriter } from "../../foundation/encoding/byte-writer.ts";
import type { LogOp } from "../../storage/shard/log-op.ts";
import type { Query } from "../../storage/shard/query.ts";
import type { Reply } from "../../storage/shard/reply.ts";
import type { CommandNumber, ReplySink } from "../../storage/shard/shard-api.ts";
import { textFromBinary } from "../../storage/shard-codec/binary-text.ts";
import { decodeSessionOp, encodeSessionOp } from "../../storage/shard-codec/log-op-codec.ts";
import { encodeQuery, readQuery } from "../../storage/shard-codec/query-codec.ts";
import type { AttemptFailure, AttemptSink } from "../contracts/attempt.ts";
import type { RequestSpan } from "../contracts/tracing.ts";
import type { QuorumLoss } from "./group-quorum.ts";

export type { CommandNumber };

/**
 * The kinds of request in their order on the wire, and what confirms each read. `zone-read` and `leased-read` are attempts at a replica in the
 * own zone, and never in a lane.
 */
export const CONFIRMATIONS = Object.freeze({
  write: "linearizable",
  read: "linearizable",
  "local-read": "local",
  "zone-read": "local",
  "leased-read": "lease",
  "stale-read": "stale",
} as const);
export type RequestKind = keyof typeof CONFIRMATIONS;

/** Whether a request of a lane may be answered by any replica. */
export function isLocalRead(kind: RequestKind): boolean {
  return kind === "local-read" || kind === "stale-read";
}

export const THIS_NODE = Symbol("this node");

/** A request before it enters a lane. Exactly one of `command` and `query` is set. */
export interface RoutedRequest {
  readonly kind: RequestKind;
  readonly shard: ShardId;
  readonly command: LogOp | null;
  readonly query: Query | null;
  readonly deadlineMs: number;
  readonly sink: ReplySink;
  readonly number: CommandNumber | null;
  /** @see PendingRequest.isOrdered */
  readonly isOrdered: boolean;
}

export interface RequestOwner {
  /** `index`: of the entry that applied a write, or how far the replica was that answered. */
  onReply(request: PendingRequest, reply: Reply, index: number): void;
  /** `by`: the node that has refused it, if another one has. */
  onAttemptFailed(request: PendingRequest, why: AttemptFailure, by?: NodeId): void;
}

export class PendingRequest implements AttemptSink {
  readonly kind: RequestKind;
  readonly shard: ShardId;
  #command: LogOp | null;
  #query: Query | null;
  /** It is sent as this command of this session or not at all. */
  readonly isNumbered: boolean;
  /** On the monotonic clock; whole, for V8 makes an object of each fraction. */
  deadlineMs: number;
  readonly #owner: RequestOwner;
  readonly sink: ReplySink;
  session: number;
  sequence: number;
  /** Attempts handed out whose end is not known yet. */
  inFlight = 0;
  /** Attempts after which the command may have been appended somewhere: those in flight and those that ended `unknown`. */
  uncertain = 0;
  /** Why the leader refused it while another attempt was still in flight. Only the lane sets it. */
  refusal: AttemptFailure | null = null;
  /** The replica that has queued this read because it takes long, until that attempt ends. */
  acceptedBy: NodeId | typeof THIS_NODE | null = null;
  finished = false;
  /** It keeps its order over a split, and follows its keys. False for a step of a transaction, which fails with CREMA_MISPLACED instead. */
  isOrdered = true;
  /** Of a local read that only a leader with a majority behind it can answer: the moment since when. Else 0. @see ReadFloor */
  confirmedFrom = 0;
  /** Draws its trace; null: nobody does. */
  span: RequestSpan | null = null;
  /** The round of its lane in which it was sent last. Only the lane sets it. */
  round = 0;
  /** The batch that holds this request in its lane, and the offset of its encoding if that batch has a buffer. */
  batch: { readonly writer: ByteWriter | null } | null = null;
  offset = 0;

  constructor(
    owner: RequestOwner,
    kind: RequestKind,
    shard: ShardId,
    command: LogOp | null,
    query: Query | null,
    deadlineMs: number,
    sink: ReplySink,
    number: CommandNumber | null = null,
  ) {
    this.isNumbered = number !== null;
    this.session = number?.session ?? 0;
    this.sequence = number?.sequence ?? 0;
    this.#owner = owner;
    this.kind = kind;
    this.shard = shard;
    this.#command = command;
    this.#query = query;
    this.deadlineMs = Math.ceil(deadlineMs);
    this.sink = sink;
  }

  /** The operation of a write. It is decoded from the batch on first use, which must happen before the caller is answered. */
  get command(): LogOp | null {
    if (this.#command === null && this.kind === "write" && this.batch?.writer != null)
      this.#command = decodeSessionOp(this.batch.writer.reader(this.offset)).command;
    return this.#command;
  }

  /** The query of a read. It is decoded like {@link command}. */
  get query(): Query | null {
    if (this.#query === null && this.kind !== "write" && this.batch?.writer != null)
      this.#query = readQuery(this.batch.writer.reader(this.offset));
    return this.#query;
  }

  /** To be sent again, under another number. */
  asRouted(): RoutedRequest {
    const { kind, shard, command, query, deadlineMs, isOrdered } = this;
    return { kind, shard, command, query, deadlineMs, isOrdered, sink: this.sink, number: null };
  }

  /** Whether it outlives its deadline while it may have been applied. @see ReplySink.overdue */
  get isPersistent(): boolean {
    return this.sink.overdue !== undefined;
  }

  /** Reports that the deadline of a persistent request has passed, and removes the deadline. */
  outliveDeadline(): void {
    this.deadlineMs = Number.POSITIVE_INFINITY;
    this.sink.overdue?.(deadlineError(this));
  }

  /** The kind of the next attempt. Beside an accepted one it only searches for the leader, so followers must not answer it. */
  get sentAs(): RequestKind {
    return this.confirmedFrom === 0 && this.acceptedBy === null ? this.kind : "read";
  }

  /**
   * Writes the session command or query, anew for each attempt: most requests are sent once, and keeping their bytes would cost more.
   * Session and sequence stay the same, while `lowWater` may have risen.
   */
  encode(to: ByteWriter, lowWater: number): void {
    const { session, sequence, command, query } = this;
    if (query !== null) encodeQuery(to, query);
    else if (command !== null)
      encodeSessionOp(to, { session, sequence, lowWater: session === 0 ? 0 : lowWater, command });
  }

  /** An attempt has been handed out in `round` of its lane. */
  beginAttempt(round: number): void {
    this.round = round;
    this.refusal = null;
    this.inFlight++;
    this.uncertain++;
    this.sink.onAttempt?.({ session: this.session, sequence: this.sequence });
  }

  isAbandoned(): boolean {
    return this.kind !== "write" && (this.finished || this.sink.isAbandoned?.() === true);
  }

  accepted(by: NodeId | typeof THIS_NODE = THIS_NODE): void {
    this.acceptedBy = by;
  }

  answered(reply: Reply, index: number): void {
    this.acceptedBy = null;
    this.inFlight--;
    this.#owner.onReply(this, reply, index);
  }

  dropped(why: AttemptFailure, by?: NodeId): void {
    if (by === undefined || by === this.acceptedBy) this.acceptedBy = null;
    this.inFlight--;
    if (why !== "unknown") this.uncertain--;
    this.#owner.onAttemptFailed(this, why, by);
  }
}

/** What a caller is told when its deadline passed. */
export function deadlineError(request: PendingRequest): CremaError {
  const what = `${request.kind} on shard ${request.shard}`;
  if (request.kind === "write" && request.uncertain > 0) {
    return new CremaError(
      "CREMA_TIMEOUT",
      `${what}: no reply within the deadline; the write may or may not have been applied`,
      { ambiguous: true },
    );
  }
  if (request.uncertain > 0) {
    return new CremaError("CREMA_TIMEOUT", `${what}: no reply within the deadline`, { retryable: true });
  }
  return noLeaderError(what);
}

export function noLeaderError(what: string): CremaError {
  return retryable(
    "CREMA_NO_LEADER",
    `${what}: no leader could be reached within the deadline; nothing was changed`,
  );
}

function retryable(code: CremaErrorCode, message: string, retryAfterMs?: number): CremaError {
  return new CremaError(code, message, { retryable: true, ...(retryAfterMs && { retryAfterMs }) });
}

/** Whether `error` shows a shard that decides nothing, so that further requests would only wait as long. */
export function isUndecided({ code }: CremaError): boolean {
  return code === "CREMA_TIMEOUT" || code === "CREMA_NO_LEADER" || code === "CREMA_NO_QUORUM";
}

/** The rules of the user forbid `request`. An earlier attempt may have been applied under the previous rules. `text` is binary. */
export function deniedError(text: string, request: PendingRequest): CremaError {
  const ambiguous = request.kind === "write" && request.uncertain > 1;
  return new CremaError("CREMA_NOT_ALLOWED", textFromBinary(text), { ambiguous });
}

export function resentError(): CremaError {
  return new CremaError("CREMA_INTERNAL", "a command was resent after its reply", { ambiguous: true });
}

export function busyError(shard: ShardId): CremaError {
  return retryable(
    "CREMA_BUSY",
    `shard ${shard} has too many requests waiting, or is being refilled; try again`,
    50,
  );
}

export function slowedError(shard: ShardId): CremaError {
  return retryable(
    "CREMA_BUSY",
    `writes to shard ${shard} are slowed, and crema status names the cause; nothing was changed`,
    50,
  );
}

/** Whoever would have to decide does not answer. */
export function noQuorumError(shard: ShardId, { voters, answering }: QuorumLoss): CremaError {
  const who = answering.length === 0 ? "none is reachable" : `only ${answering.join(" ")} is reachable`;
  return retryable(
    "CREMA_NO_QUORUM",
    `shard ${shard} has no majority: of its voters ${voters.join(" ")} ${who}; nothing was changed, and the shard resumes when a majority is back`,
    1_000,
  );
}

/** Nobody else could lead the shard, and its leader has no space to write to. */
export function diskFullError(shard: ShardId): CremaError {
  return retryable(
    "CREMA_DISK_FULL",
    `the disk of the leader of shard ${shard} is full, and no other node can take over; nothing was changed`,
    1_000,
  );
}

export function capacityError(shard: ShardId): CremaError {
  return retryable(
    "CREMA_CAPACITY",
    `command not allowed: a node that holds shard ${shard} is full, and no keys can be evicted; or the shard has its maximum size, and must be split`,
    1_000,
  );
}

/** `request`: what was under way; null: it was never sent. */
export function closedError(request: PendingRequest | null): CremaError {
  if (request === null) return new CremaError("CREMA_CLOSED", "the node is closed");
  return new CremaError("CREMA_CLOSED", `the node closed while a ${request.kind} was in progress`, {
    ambiguous: request.kind === "write" && request.uncertain > 0,
  });
}

/** The node answers nobody for now, and says why. `request`: what was under way; null: it was not taken. */
export function barredError(reason: string | CremaError, request: PendingRequest | null): CremaError {
  const ambiguous = request !== null && request.kind === "write" && request.uncertain > 0;
  if (typeof reason !== "string") return new CremaError(reason.code, reason.message, { ambiguous });
  return new CremaError("CREMA_NOT_READY", reason, { retryable: !ambiguous, ambiguous });
}

export function overloadError(limit: number): CremaError {
  return retryable("CREMA_BUSY", `too many pending requests on this node (limit ${limit})`, 100);
}

export function misplacedError(shard: ShardId): CremaError {
  const message = `shard ${shard} does not own a key of this request, because the placement rules or the shards are changing: nothing was changed, retry`;
  return new CremaError("CREMA_MISPLACED", message, { retryable: true });
}

/**
 * Whether `request` is refused when its shard has lost its quorum. A write that may have been appended somewhere keeps waiting: it may yet be
 * answered, and is ambiguous if it is not. A local read needs only one replica and keeps looking, unless this node has one, which then lacks
 * writes that it has acknowledged, or is too old.
 */
export function failsWithoutQuorum(request: PendingRequest, hasReplica: boolean): boolean {
  // A put-back has no deadline and must stay ahead of later commands.
  if (request.isPersistent && request.deadlineMs === Number.POSITIVE_INFINITY) return false;
  return request.kind === "write" ? request.uncertain === 0 : request.kind === "read" || hasReplica;
}
