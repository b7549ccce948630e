/** Applies the commands of log entries, each exactly once: a command that its session has seen gets the stored reply instead. */

import type { LogIndex } from "../../../foundation/base/ids.ts";
import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import { applyLogOp } from "../apply-log-op.ts";
import { SKIPPED } from "../entry-steps.ts";
import type { Victims } from "../eviction/victims.ts";
import { EncodedCall } from "../execution/encoded-call.ts";
import type { LogOp, SessionOp } from "../log-op.ts";
import { type AnyLogOpSpec, logOpSpec } from "../log-op-table.ts";
import { overwritesUnfenced } from "../migration/unfenced-overwrite.ts";
import { selectRecord } from "../open-key.ts";
import { EncodedWrite } from "../ops/encoded-write.ts";
import type { Query } from "../query.ts";
import { FAULTS, type LateReply, MISPLACED, MISPLACED_BEFORE, type Reply, SHARD_SPLIT } from "../reply.ts";
import type { ShardState } from "../shard-state.ts";
import { concernsAllShards, isRefusedWhenRetired, isStale } from "../split/split-routing.ts";
import { type BatchRequest, withBatch } from "../transactions/batch-part.ts";
import type { TwoPhaseParticipant } from "../transactions/two-phase-participant.ts";
import { ANY_SHARD_COUNT, type Session } from "./session.ts";
import { followLayout } from "./session-layout.ts";

export class SessionCommands {
  commandsApplied = 0;
  commandsReplayed = 0;
  commandsRefused = 0;
  sessionsOpened = 0;
  readonly #shard: ShardState;
  readonly #transactions: TwoPhaseParticipant;
  readonly #victims: Victims;

  constructor(shard: ShardState, transactions: TwoPhaseParticipant, victims: Victims) {
    this.#shard = shard;
    this.#transactions = transactions;
    this.#victims = victims;
  }

  /** Refuses a command instead of running it. The end of a transaction still releases its keys, without its writes. */
  skip(index: LogIndex, sent: SessionOp): Reply | LateReply {
    const { command, sequence } = sent;
    const isInSession = logOpSpec(command).applied !== "idempotent" && command.type !== "ask";
    const session = isInSession ? this.#shard.sessions.find(sent.session) : undefined;
    const known = session === undefined ? undefined : this.#knownReply(index, session, sent);
    if (known !== undefined) return known;
    if (command.type === "end")
      this.#transactions.take(sent.session, sequence, { ...command, commits: false }, index);
    session?.remember(sequence, SKIPPED);
    this.commandsApplied++;
    return SKIPPED;
  }

  /** Applies `sent`, a command of the entry at `index`. */
  apply(index: LogIndex, sent: SessionOp): Reply | LateReply {
    const shard = this.#shard;
    const { command } = sent;
    const spec = logOpSpec(command);
    if (spec.applied !== "once") return this.#applyOther(index, sent, spec);
    const session = shard.sessions.find(sent.session);
    if (session === undefined) return this.#refuse("session-expired");
    const known = this.#knownReply(index, session, sent);
    if (known !== undefined) return known;
    const { largeReplyBytes } = session;
    if (largeReplyBytes > 0) shard.entryMeter.noteStoredReplies(largeReplyBytes);
    if (command.type === "follow-split") followLayout(shard, session, command.layoutVersion);
    const refused = this.#passesFence(session, command)
      ? null
      : this.#refusalOf(session, sent.sequence, spec, command);
    if (refused !== null) return refused;
    const reply =
      shard.claimed.count === 0 || spec.ignoresKeyLocks === true
        ? applyLogOp(spec, shard, command, index)
        : this.#transactions.take(sent.session, sent.sequence, decoded(command), index);
    session.remember(sent.sequence, reply);
    this.commandsApplied++;
    return reply;
  }

  /** Whether `command` belongs to this shard for certain. A key that the shard has needs no name to show that. */
  #passesFence(session: Session, command: LogOp): boolean {
    const shard = this.#shard;
    if (shard.fence === null) return true;
    if (!(command instanceof EncodedWrite) || session.layoutVersion < shard.layoutVersion) return false;
    if (!selectRecord(shard.keyspace.byBytes, command)) return false;
    if (!shard.fence.mayRefuseOwnKeys) return true;
    return !shard.entry.allows(STORED_SINCE.fencedOverwrites) && overwritesUnfenced(shard, command);
  }

  #applyOther(index: LogIndex, sent: SessionOp, spec: AnyLogOpSpec): Reply | LateReply {
    const { session: id, sequence, command } = sent;
    if (spec.applied !== "staged") {
      if (this.#shard.merge.isRetired && isRefusedWhenRetired(command)) {
        this.commandsApplied++;
        return SHARD_SPLIT;
      }
      if (command.type === "open-session") this.sessionsOpened++;
      if (command.type === "evict" && command.reason === "memory")
        this.#victims.keepPace(command.items.length);
      // A renewal counts alike whether it travels alone or with others.
      this.commandsApplied += command.type === "renew-all" ? command.renewals.length : 1;
      return applyLogOp(spec, this.#shard, command, index);
    }
    const session = this.#shard.sessions.find(id);
    if (command.type !== "ask") {
      if (session === undefined) return this.#refuse("session-expired");
      const known = this.#knownReply(index, session, sent);
      if (known !== undefined) return known;
    }
    const refused = this.#refusalOf(session, sequence, spec, command);
    if (refused !== null) return refused;
    const reply = this.#transactions.take(id, sequence, command, index);
    session?.remember(sequence, reply);
    this.commandsApplied++;
    return reply;
  }

  /** Returns the refusal of a command that may belong to another shard, and stores it in the session. Otherwise returns null. */
  #refusalOf(session: Session | undefined, sequence: number, spec: AnyLogOpSpec, command: LogOp): Reply {
    const shard = this.#shard;
    let reply: Reply;
    if (shard.merge.isRetired && isRefusedWhenRetired(command)) reply = SHARD_SPLIT;
    else if (session !== undefined && isStale(shard, session, command)) reply = SHARD_SPLIT;
    else if (shard.fence?.refuses(spec, command, shard.commands)) reply = MISPLACED;
    else if (session !== undefined && concernsAllShards(shard, session, command)) reply = MISPLACED;
    else return null;
    session?.remember(sequence, session.layoutVersion === ANY_SHARD_COUNT ? MISPLACED_BEFORE : reply);
    this.commandsApplied++;
    return reply;
  }

  /** Returns the stored reply of a repeated command, or the session's refusal. Returns undefined if the command is to be applied. */
  #knownReply(
    index: LogIndex,
    session: Session,
    { sequence, lowWater }: SessionOp,
  ): Reply | LateReply | undefined {
    this.#shard.observers.beforeSessionChange(session);
    session.lastUsedIndex = index;
    session.acknowledge(lowWater);
    const unacknowledged = sequence - session.lowWater;
    if (unacknowledged < 0) return this.#refuse("already-acknowledged");
    if (unacknowledged >= this.#shard.sessionWindow) return this.#refuse("session-overrun");
    const stored = session.replyTo(sequence);
    if (stored !== undefined) this.commandsReplayed++;
    return stored;
  }

  #refuse(code: "session-expired" | "already-acknowledged" | "session-overrun"): Reply {
    this.commandsRefused++;
    return FAULTS[code];
  }
}

/** Returns `op` without any view of its entry, whose memory may be reused while the operation waits for a lock. */
function decoded<Op extends LogOp | null>(op: Op): Op {
  if (op?.type === "pipeline") {
    const requests = op.batch.requests.map(
      (each) =>
        ({ ...each, command: decoded(each.command), query: decodedQuery(each.query) }) as BatchRequest,
    );
    return { ...op, ...withBatch({ ...op.batch, requests }) };
  }
  if (op?.type === "transaction")
    return { ...op, steps: op.steps.map((step) => ({ ...step, command: decoded(step.command) })) };
  if (op instanceof EncodedCall) op.decode();
  if (!(op instanceof EncodedWrite)) return op;
  const { type, key, value, ttlMs, by, condition, expectedVersion, returnOld }: EncodedWrite = op;
  if (type === "set") return { type, key, value, ttlMs, condition, expectedVersion, returnOld } as Op;
  return (type === "increment" ? { type, key, by } : { type, key, ttlMs, condition }) as Op;
}

/** As {@link decoded}, for a read of a pipeline. */
function decodedQuery(query: Query | null): Query | null {
  if (query instanceof EncodedCall) query.decode();
  if (query?.type === "get") return { type: query.type, key: query.key };
  return query?.type === "get-many" ? { type: query.type, keys: query.keys } : query;
}
