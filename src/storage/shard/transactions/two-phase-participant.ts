/**
 * A shard's side of two-phase commit: the transactions that are prepared here, the operations that wait for their key
 * locks, and the decisions that have not reached all participants. All of it is replicated state, changed only by log
 * entries.
 * @see docs/decisions/0033-transactions.md
 */

import { assert } from "../../../foundation/base/assert.ts";
import type { NodeId } from "../../../foundation/base/ids.ts";
import { LateResult } from "../../../foundation/base/late-result.ts";
import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import { applyLogOp } from "../apply-log-op.ts";
import { type EntrySteps, SKIPPED } from "../entry-steps.ts";
import type { WaitingCalls } from "../execution/precomputations.ts";
import type { LogOp } from "../log-op.ts";
import { logOpSpec } from "../log-op-table.ts";
import type { HoldOp } from "../ops/hold.ts";
import type { Query } from "../query.ts";
import { querySpec } from "../query-table.ts";
import { FAULTS, type LateReply, MISPLACED, type Reply, SHARD_SPLIT } from "../reply.ts";
import type { CommandNumber } from "../sessions/session.ts";
import type { ShardState } from "../shard-state.ts";
import { type BatchPart, heavyRequests, OUTCOME, runRequests, stepsOf } from "./batch-part.ts";
import { exceededLimitOfPart } from "./dry-run.ts";
import { KeyConflict, KeyLock, type KeyLocks, type LockRequest } from "./key-locks.ts";
import { keysOf } from "./keys-of.ts";
import { initialFoundKeys, lockedKeysOf, withFoundKey } from "./narrow-locks.ts";
import { NO_PART_OPTIONS, type StagedRef } from "./part-options.ts";
import { Prediction } from "./prediction.ts";
import { StagedParts } from "./staged-parts.ts";
import { keysOfSteps, runSteps, type Step, TYPICAL_STEPS } from "./step.ts";
import { conditionsHold, runCommittedPart } from "./transaction.ts";
import { nameOfTransaction, type TransactionId } from "./transaction-id.ts";
import type { DecisionRecord, KeyLockRecord, StagedRecord } from "./transaction-records.ts";
import type { BatchOrder, CommitOp, DecideOp, EndOp } from "./two-phase-ops.ts";
import { type PrepareOp, VOTE } from "./two-phase-ops.ts";

/** A read-only view of the unfinished transactions of a shard. */
export type PendingTransactions = Pick<
  TwoPhaseParticipant,
  | "waitingCommands"
  | "heldSince"
  | "queuedWith"
  | "leftBehind"
  | "decidedSince"
  | "batchesBefore"
  | "abandonedPieces"
  | "stagedBeside"
  | "stagedGrowth"
  | "stagedValue"
>;

export class TwoPhaseParticipant implements WaitingCalls {
  readonly #shard: ShardState;
  readonly #steps: EntrySteps;
  readonly claims: KeyLocks;
  /** Parts that wait for their keys or hold them, by the names of their transactions. */
  #prepared = new Map<string, KeyLock>();
  /** Committed here, and not known to be done by all others. */
  #decisions = new Map<string, DecisionRecord>();
  #staged = new StagedParts();
  /** Made for the first transaction. */
  #prediction: Prediction | null = null;

  constructor(shard: ShardState, claims: KeyLocks, steps: EntrySteps) {
    this.#steps = steps;
    this.#shard = shard;
    this.claims = claims;
  }

  get isBusy(): boolean {
    return this.claims.count > 0 || this.#decisions.size > 0 || this.#staged.size > 0;
  }

  /** Does `command`, which came as `sequence` of `session`, or lets it wait for its turn. */
  take(session: number, sequence: number, command: LogOp, index: number): Reply | LateReply {
    switch (command.type) {
      case "prepare":
        return command.batch === undefined
          ? this.#prepare(session, sequence, command, index)
          : this.#holdBatch(session, sequence, command, command.batch, index);
      case "end":
        if (command.commits && command.after !== undefined)
          this.#endEarlierBatches(command.id, command.after, index);
        return this.#end(command, index);
      case "commit":
        return command.batch === undefined
          ? this.#takeCommit(session, sequence, command, index)
          : this.#commitBatch(session, sequence, command, command.batch, index);
      case "pipeline":
        // A pipeline that waited for a key lock would keep its other keys from everyone.
        return (
          refusalAt(this.#lockedRequests(command.batch)) ??
          this.#takeInLine(session, sequence, command, index)
        );
      case "stage": {
        const reply = this.#staged.apply(this.#shard, command);
        for (const part of this.abandonedPieces(this.#shard.machineTimeMs)) this.#staged.take(part);
        return reply;
      }
      case "decide":
        return this.#decide(command);
      case "forget":
        for (const done of command.sequences)
          this.#decisions.delete(decisionName({ session: command.session, sequence: done }));
        return null;
      default:
        return this.#takeInLine(session, sequence, command, index);
    }
  }

  /** Whether a linearizable `query` has to wait, behind an `ask`: a command that holds or awaits one of its keys may change it. */
  blocksQuery(query: Query): boolean {
    const { claims } = this;
    if (claims.count === 0) return false;
    const { ignoresKeyLocks, readsNoKey } = querySpec(query);
    if (ignoresKeyLocks === true) return false;
    const keys = readsNoKey === true ? [] : keysOf({ type: "ask", query }, this.#shard.commands);
    return claims.blocksRead(keys, (claim, key) => this.#mayChange(claim, key));
  }

  #mayChange(claim: KeyLock, key: string | null): boolean {
    const { command } = claim;
    if (command.type === "transaction" || command.type === "pipeline")
      return command.steps.some(({ query }) => query === null);
    if (command.type !== "prepare" || key === null) return command.type !== "ask";
    const { keyspace, commands } = this.#shard;
    const writes = (): Step[] => command.steps.filter((step) => step.command !== null);
    claim.changedKeys ??= new Set(keysOfSteps(writes(), commands, claim.isOrdered));
    if (claim.changedKeys.has(key) || command.options?.staged != null) return true;
    // A read must not see a key expire that the transaction has found present.
    const entry = keyspace.get(key);
    return entry !== undefined && (entry.hasExpiry || (!entry.isString && keyspace.fieldExpiries.size > 0));
  }

  get haveCalls(): boolean {
    return this.claims.withCalls > 0;
  }

  /** Of all who hold keys or wait for them, in order of arrival. */
  waitingCommands(): readonly LogOp[] {
    return [...this.claims.values()].map(({ command }) => command);
  }

  /** The command whose work is done when `command` is applied: for the end of a transaction, its prepared part. */
  appliedBy(command: LogOp): LogOp {
    if (command.type !== "end") return command;
    return this.#prepared.get(nameOfTransaction(command.id))?.command ?? command;
  }

  /** `command` with the long strings that were staged for its steps. */
  withValues<Op extends LogOp>(command: Op): Op {
    if ((command.type !== "prepare" && command.type !== "commit") || command.options?.staged == null)
      return command;
    return { ...command, steps: this.#staged.withValues(command.options.staged, command.steps) };
  }

  /** Transactions whose keys are held here since `machineMs` or longer: whoever leads them may be dead. */
  heldSince(machineMs: number, allowsExtraTime = false): PrepareOp[] {
    const held: PrepareOp[] = [];
    for (const { heldSinceMs, command } of this.#prepared.values()) {
      if (heldSinceMs === null || command.type !== "prepare") continue;
      const extraMs = allowsExtraTime ? (command.options?.extraMs ?? 0) : 0;
      if (heldSinceMs + extraMs <= machineMs) held.push(command);
    }
    return held;
  }

  /** The parts that wait for their keys and came in the same session as `part`. */
  queuedWith(part: PrepareOp): PrepareOp[] {
    const own = this.#prepared.get(nameOfTransaction(part.id))?.session;
    const queued: PrepareOp[] = [];
    for (const { session, heldSinceMs, command } of this.#prepared.values())
      if (session === own && heldSinceMs === null && command.type === "prepare") queued.push(command);
    return queued;
  }

  /** Transactions of processes that have ended, which hold keys here or wait for them. `isDead`: what is known of a node. */
  leftBehind(isDead: (node: NodeId) => boolean): PrepareOp[] {
    const { sessions } = this.#shard;
    const newest = sessions.newestByNode();
    const left: PrepareOp[] = [];
    for (const { session: id, command } of this.#prepared.values()) {
      const session = sessions.find(id);
      if (session === undefined || command.type !== "prepare") continue;
      if (newest.get(session.node) !== session.boot || isDead(session.node)) left.push(command);
    }
    return left;
  }

  /** Transactions that were committed here at `machineMs` or before, and that somebody has not done yet. */
  decidedSince(machineMs: number): DecisionRecord[] {
    return [...this.#decisions.values()].filter(({ sinceMs }) => sinceMs <= machineMs);
  }

  /** Returns the order before the batch of `decision`, or all of it. */
  batchesBefore(decision?: DecisionRecord): BatchOrder {
    const order: number[] = [];
    for (const each of this.#decisions.values()) {
      if (each === decision) break;
      if (each.isBatch) order.push(each.session, each.sequence);
    }
    return order;
  }

  /** @see StagedParts.valueAt */
  stagedValue(id: number, slot: number): ReturnType<StagedParts["valueAt"]> {
    return this.#staged.valueAt(id, slot);
  }

  /** @see StagedParts.valueBytesBeside */
  stagedBeside(id: number | null): ReturnType<StagedParts["valueBytesBeside"]> {
    return this.#staged.valueBytesBeside(id);
  }

  /** The bytes by which all staged parts may make the shard grow. */
  get stagedGrowth(): number {
    return this.#staged.growthBeside(null);
  }

  /** Staged parts that are overdue at `machineMs`, and with which no transaction is prepared. Any `stage` operation drops them. */
  abandonedPieces(machineMs: number): StagedRef[] {
    const isPrepared = (id: number): boolean =>
      [...this.#prepared.values()].some(
        ({ command }) => command.type === "prepare" && command.options?.staged?.id === id,
      );
    return this.#staged.expired(machineMs).filter(({ id }) => !isPrepared(id));
  }

  /** Everything that replicas must know, for a snapshot; nearly always nothing. */
  records(): (KeyLockRecord | DecisionRecord | StagedRecord)[] {
    const claims = [...this.claims.values()].map(
      ({ session, sequence, command, foundKeys, heldSinceMs, isPredicted, reply }): KeyLockRecord => ({
        type: "claim",
        session,
        sequence,
        command,
        ...(foundKeys === null ? {} : { foundKeys }),
        heldSinceMs,
        isPredicted,
        isSettled: reply.isSettled,
      }),
    );
    return [...claims, ...this.#decisions.values(), ...this.#staged.records()];
  }

  /** Replaces everything by what a snapshot told. The sessions of the shard must be there. */
  restore(records: readonly (KeyLockRecord | DecisionRecord | StagedRecord)[]): void {
    this.claims.clear();
    this.#prepared = new Map();
    this.#decisions = new Map();
    this.#staged = new StagedParts();
    for (const record of records) {
      if (record.type === "claim") this.#restoreKeyLock(record);
      else if (record.type === "staged") this.#staged.add(record.command, record.untilMs);
      else this.#decisions.set(decisionName(record), record);
    }
  }

  #restoreKeyLock(record: KeyLockRecord): void {
    const { command, foundKeys = null, heldSinceMs, isPredicted, isSettled } = record;
    const claim = this.#lockFor({ ...record, foundKeys });
    claim.heldSinceMs = heldSinceMs;
    claim.isPredicted = isPredicted;
    this.claims.add(claim);
    if (isSettled) claim.reply.settle(null);
    else this.#remember(claim, claim.reply);
    if (command.type === "prepare" && (heldSinceMs !== null || !isSettled))
      this.#prepared.set(nameOfTransaction(command.id), claim);
  }

  #takeInLine(session: number, sequence: number, command: LogOp, index: number): Reply | LateReply {
    const { claims } = this;
    const run = (): Reply => this.#run(session, sequence, command, index);
    if (claims.count === 0) return run();
    let request = { session, sequence, command, foundKeys: initialFoundKeys(this.#shard, claims, command) };
    if (!claims.blocks(lockedKeysOf(request, this.#shard.commands))) {
      if (request.foundKeys === null) return run();
      const outcome = claims.guard(null, run);
      if (!(outcome instanceof KeyConflict)) return outcome;
      request = { ...request, foundKeys: withFoundKey(request.foundKeys, outcome.key) };
    }
    const claim = this.#lockFor(request);
    if (this.claims.bytes + claim.bytes > this.#shard.options.waitingBytesMax * this.#shard.limitScale)
      return FAULTS["queue-full"];
    this.claims.add(claim);
    return claim.reply;
  }

  #lockFor(request: LockRequest): KeyLock {
    return new KeyLock(request, lockedKeysOf(request, this.#shard.commands));
  }

  #prepare(session: number, sequence: number, command: PrepareOp, index: number): Reply | LateReply {
    const keys = keysOf(command, this.#shard.commands);
    this.#shard.entryMeter.noteWork((keys?.length ?? 0) * TYPICAL_STEPS);
    const name = nameOfTransaction(command.id);
    const held = this.#prepared.get(name);
    if (held !== undefined && holdOf(held) !== null) return this.#upgrade(held, command, keys, index);
    if (held === undefined && this.#shard.isResharding) return SHARD_SPLIT;
    if (held !== undefined || (!command.waits && this.claims.blocks(keys))) return VOTE.claimed;
    const claim = new KeyLock({ session, sequence, command, foundKeys: null }, keys);
    this.claims.add(claim);
    this.#prepared.set(name, claim);
    if (claim.blockers > 0) return claim.reply;
    const vote = this.#vote(claim, command, index);
    claim.reply.settle(vote);
    return vote;
  }

  /** Returns the positions of the requests whose keys a batch cannot hold now. */
  #lockedRequests({ requests }: BatchPart): readonly number[] {
    const { claims } = this;
    if (!claims.mayBlockBatch) return [];
    return requests.flatMap((request, position) =>
      claims.blocksBatch(keysOfSteps(stepsOf(request), this.#shard.commands, true)) ? [position] : [],
    );
  }

  /** Returns null if the part of a batch across shards can go on. */
  #refusalOfBatch(batch: BatchPart, index: number): Reply {
    return refusalAt(this.#lockedRequests(batch)) ?? refusalAt(heavyRequests(this.#shard, batch, index));
  }

  #holdBatch(session: number, sequence: number, command: PrepareOp, batch: BatchPart, index: number): Reply {
    const name = nameOfTransaction(command.id);
    if (this.#prepared.has(name) || batch.requests.length === 0) return VOTE.claimed;
    if (this.#shard.isResharding) return SHARD_SPLIT;
    const refusal = this.#refusalOfBatch(batch, index);
    if (refusal !== null) return refusal;
    const claim = new KeyLock({ session, sequence, command, foundKeys: null }, []);
    claim.heldSinceMs = this.#shard.machineTimeMs;
    claim.reply.settle(VOTE.yes);
    this.claims.addBatch(claim, () => keysOf(command, this.#shard.commands));
    this.#prepared.set(name, claim);
    this.#shard.observers.prepared(command.id);
    return VOTE.yes;
  }

  #commitBatch(session: number, sequence: number, command: CommitOp, batch: BatchPart, index: number): Reply {
    const shard = this.#shard;
    const refusal = this.#refusalOfBatch(batch, index);
    if (refusal !== null) return refusal;
    const { participants } = command;
    const earlier = this.batchesBefore();
    const sinceMs = shard.machineTimeMs;
    const decision = { type: "decision", session, sequence, participants, sinceMs, isBatch: true } as const;
    this.#decisions.set(decisionName(decision), decision);
    shard.observers.beginCommit(session, sequence, participants);
    const replies = runRequests(shard, batch, index, false);
    shard.observers.partEnded();
    return [OUTCOME.applied, replies, earlier];
  }

  #endEarlierBatches({ shard }: TransactionId, order: BatchOrder, index: number): void {
    for (let at = 0; at + 1 < order.length; at += 2) {
      const id = { shard, session: order[at] as number, sequence: order[at + 1] as number };
      if (this.#prepared.get(nameOfTransaction(id))?.isOrdered === true)
        this.#end({ type: "end", id, commits: true }, index);
    }
  }

  /** Applies the held part of a batch. The reply is stored as that of its sender's `end`, which may come later. */
  #doBatchPart(claim: KeyLock, { endNumber }: PrepareOp, batch: BatchPart, index: number): Reply {
    const reply = [OUTCOME.applied, runRequests(this.#shard, batch, index, false)];
    this.#shard.observers.partEnded();
    if (endNumber?.session === claim.session && endNumber.sequence < claim.sequence)
      this.#remember(endNumber, reply);
    return reply;
  }

  /** Replaces a `hold` by the part that has followed from it, without waiting. Unless the vote is "yes", the keys are released. */
  #upgrade(held: KeyLock, command: PrepareOp, keys: readonly string[] | null, index: number): Reply {
    if (!this.claims.upgrade(held, command, keys)) {
      this.#end({ type: "end", id: command.id, commits: false }, index);
      return VOTE.claimed;
    }
    const vote = this.#vote(held, command, index);
    this.#advance(index);
    return vote;
  }

  /** A transaction that holds keys here has locked shards below this one too, so it must not wait. */
  #takeCommit(session: number, sequence: number, command: CommitOp, index: number): Reply | LateReply {
    const [first] = command.steps;
    if (first?.command?.type !== "hold") return this.#takeInLine(session, sequence, command, index);
    for (const held of this.#prepared.values()) {
      const { id } = held.command as PrepareOp;
      if (holdOf(held)?.isDeciding !== true || id.session !== session || id.sequence !== sequence) continue;
      const isFree = this.claims.canUpgrade(held, keysOf(command, this.#shard.commands));
      const reply = isFree ? this.#commit(session, sequence, command, index) : null;
      this.#end({ type: "end", id, commits: false }, index);
      return reply;
    }
    return FAULTS["transaction-ended"];
  }

  /** It is the turn of `claim`: its keys are held from now on, unless a condition does not hold. */
  #vote(claim: KeyLock, command: PrepareOp, index: number): Reply {
    const refusal = this.#refusalOf(command, index);
    if (refusal === null) {
      claim.heldSinceMs = this.#shard.machineTimeMs;
      this.#shard.observers.prepared(command.id);
      if (!command.predicts || claim.keys === null) return VOTE.yes;
      this.#prediction ??= new Prediction(this.#shard);
      const predicted = this.#prediction.replies(command.steps, claim.keys, index);
      claim.isPredicted = predicted !== null;
      return predicted ?? VOTE.yes;
    }
    this.#prepared.delete(nameOfTransaction(command.id));
    this.claims.release(claim);
    return refusal;
  }

  /** `VOTE.no` or the error of a limit; null if the part can be applied. */
  #refusalOf(command: PrepareOp | CommitOp, index: number): Reply {
    const { staged, checksLimits } = command.options ?? NO_PART_OPTIONS;
    this.#shard.entryMeter.noteWork(command.conditions.length * TYPICAL_STEPS);
    if (staged !== null && !this.#staged.isComplete(staged)) return VOTE.no;
    if (!conditionsHold(this.#shard, command)) return VOTE.no;
    return exceededLimitOfPart(this.#shard, this.withValues(command).steps, checksLimits, index);
  }

  #end({ id, commits }: EndOp, index: number): Reply {
    const name = nameOfTransaction(id);
    const claim = this.#prepared.get(name);
    if (claim?.command.type !== "prepare") return null;
    this.#prepared.delete(name);
    // For the garbage collector, as in `Claims.release`.
    if (this.#prepared.size === 0) this.#prepared = new Map();
    if (claim.heldSinceMs === null) {
      // A client may commit a part of its own that is not prepared. That aborts the part, and must not stop the shard.
      const isExact = this.#shard.entry.allows(STORED_SINCE.exactKeyLocks);
      assert(!commits || isExact, "a transaction commits when all its shards are prepared", { ...id });
      // A "no" would mean that a condition failed.
      this.#settle(claim, isExact ? FAULTS["transaction-ended"] : VOTE.no);
      return [];
    }
    // Others may have filled the shard since.
    this.#shard.mayOverfill = claim.isPredicted;
    if (commits) this.#shard.observers.beginPart(id);
    const part = claim.command;
    let replies: Reply = [];
    if (commits && part.batch !== undefined) replies = this.#doBatchPart(claim, part, part.batch, index);
    else if (commits) replies = this.#doPreparedPart(part, claim.heldSinceMs, index);
    this.#shard.mayOverfill = false;
    this.claims.release(claim);
    this.#advance(index);
    return replies;
  }

  #decide(command: DecideOp): Reply {
    const decision = this.#decisions.get(decisionName(command));
    if (decision !== undefined) return decision.isBatch ? this.batchesBefore(decision) : 1;
    const { session: id, sequence } = command;
    const session = this.#shard.sessions.find(id);
    // Nothing of this session, or so old, is applied any more.
    if (session === undefined || sequence < session.lowWater) return 0;
    // So far ahead nothing can be remembered: whoever asks again will be told.
    if (sequence - session.lowWater >= this.#shard.sessionWindow) return null;
    const stored = session.replyTo(sequence);
    if (stored !== undefined && !(stored instanceof LateResult)) return 0;
    if (stored !== undefined && !this.#isCommit(stored)) return null;
    this.#shard.observers.beforeSessionChange(session);
    session.remember(sequence, FAULTS["transaction-ended"]);
    stored?.settle(FAULTS["transaction-ended"]);
    return 0;
  }

  #isCommit(awaited: LateReply): boolean {
    for (const { reply, command } of this.claims.values())
      if (reply === awaited) return command.type === "commit";
    return false;
  }

  /** Serves all whose turn has come, the oldest first. */
  #advance(index: number): void {
    for (let claim = this.claims.takeFree(); claim !== null; claim = this.claims.takeFree())
      this.#serve(claim, index);
  }

  #serve(claim: KeyLock, index: number): void {
    const { session, sequence, command } = claim;
    this.#shard.entryMeter.beginCommand();
    this.#shard.observers.partEnded();
    if (claim.reply.isSettled) {
      this.claims.release(claim);
    } else if (!this.#steps.waiter(this.#shard.revision)) {
      this.#refuse(claim, SKIPPED);
    } else if (this.#shard.fence?.refuses(logOpSpec(command), command, this.#shard.commands)) {
      this.#refuse(claim, MISPLACED);
    } else if (command.type === "prepare") {
      this.#settle(claim, this.#vote(claim, command, index));
    } else if (claim.foundKeys !== null) {
      this.#serveNarrow(claim, claim.foundKeys, index);
    } else {
      const isLate = command.type === "commit" && !this.#isAwaited(claim);
      this.#settle(
        claim,
        isLate ? FAULTS["transaction-ended"] : this.#run(session, sequence, command, index),
      );
      this.claims.release(claim);
    }
  }

  #serveNarrow(claim: KeyLock, foundKeys: readonly string[], index: number): void {
    const { session, sequence, command } = claim;
    // The entry of a leader that has not seen the upgrade may be unable to roll a script back.
    const outcome = this.#shard.entry.allows(STORED_SINCE.narrowKeyLocks)
      ? this.claims.guard(claim, () => this.#run(session, sequence, command, index))
      : new KeyConflict(null);
    if (outcome instanceof KeyConflict) {
      const request = { session, sequence, command, foundKeys: withFoundKey(foundKeys, outcome.key) };
      this.claims.widen(claim, request.foundKeys, lockedKeysOf(request, this.#shard.commands));
    } else {
      this.#settle(claim, outcome);
      this.claims.release(claim);
    }
  }

  #refuse(claim: KeyLock, reply: Reply): void {
    if (claim.command.type === "prepare") this.#prepared.delete(nameOfTransaction(claim.command.id));
    this.#settle(claim, reply);
    this.claims.release(claim);
  }

  /** Whether the session still waits for the reply: if not, others may have been told that the transaction does not commit. */
  #isAwaited({ session: id, sequence, reply }: KeyLock): boolean {
    const session = this.#shard.sessions.find(id);
    return session !== undefined && sequence >= session.lowWater && session.replyTo(sequence) === reply;
  }

  #run(session: number, sequence: number, command: LogOp, index: number): Reply {
    if (command.type === "ask")
      return runSteps(this.#shard, [{ command: null, query: command.query }], index)[0] ?? null;
    if (command.type === "commit") return this.#commit(session, sequence, command, index);
    const spec = logOpSpec(command);
    assert(spec.applied !== "staged", "a staged command is carried out here", { type: command.type });
    return applyLogOp(spec, this.#shard, command, index);
  }

  #commit(session: number, sequence: number, command: CommitOp, index: number): Reply {
    const refusal = this.#refusalOf(command, index);
    if (refusal !== null) return refusal === VOTE.no ? null : refusal;
    const { participants } = command;
    const decision: DecisionRecord = {
      type: "decision",
      session,
      sequence,
      participants,
      sinceMs: this.#shard.machineTimeMs + (command.options?.extraMs ?? 0),
    };
    this.#decisions.set(decisionName(decision), decision);
    this.#shard.observers.beginCommit(session, sequence, participants);
    return this.#doPart(command, index);
  }

  /**
   * A part runs at the machine time of its vote, however late its `end` comes. Its TTLs therefore count from before the caller's reply, and
   * no key that its conditions saw has expired.
   */
  #doPreparedPart(part: PrepareOp, heldSinceMs: number, index: number): Reply[] {
    const shard = this.#shard;
    const { machineTimeMs } = shard;
    const since = part.conditions.length > 0 ? STORED_SINCE.conditionsAtVote : STORED_SINCE.partsAtVote;
    if (
      shard.entry.allows(since) ||
      part.options?.staged != null ||
      part.steps.some(({ seed }) => seed !== undefined)
    )
      shard.machineTimeMs = heldSinceMs;
    const replies = this.#doPart(part, index);
    shard.machineTimeMs = machineTimeMs;
    return replies;
  }

  #doPart(part: PrepareOp | CommitOp, index: number): Reply[] {
    const { staged, checksLimits } = part.options ?? NO_PART_OPTIONS;
    const whole = staged === null ? part : { ...part, steps: this.#staged.take(staged, part.steps) };
    const replies = runCommittedPart(this.#shard, whole, index, checksLimits);
    this.#shard.observers.partEnded();
    return replies;
  }

  #settle(claim: KeyLock, reply: Reply): void {
    this.#remember(claim, reply);
    claim.reply.settle(reply);
  }

  /** For a repeated command. A session that is gone, or has been told that nobody asks any more, needs nothing. */
  #remember({ session: id, sequence }: CommandNumber, reply: Reply | LateReply): void {
    const session = id === 0 ? undefined : this.#shard.sessions.find(id);
    if (session === undefined || sequence < session.lowWater) return;
    this.#shard.observers.beforeSessionChange(session);
    session.remember(sequence, reply);
  }
}

function refusalAt(positions: readonly number[]): Reply {
  return positions.length === 0 ? null : [OUTCOME.refused, positions];
}

/** The `hold` by which `claim` has locked its keys; null if it waits, or is any other claim. */
function holdOf({ command, heldSinceMs, isOrdered }: KeyLock): HoldOp | null {
  if (heldSinceMs === null || isOrdered || command.type !== "prepare" || command.steps.length !== 1)
    return null;
  const step = command.steps[0]?.command;
  return step?.type === "hold" && command.conditions.length === 0 ? step : null;
}

function decisionName({
  session,
  sequence,
}: {
  readonly session: number;
  readonly sequence: number;
}): string {
  return `${session}:${sequence}`;
}
