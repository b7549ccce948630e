/**
 * Runs operations on copies of keys from any shards, and collects what each shard must do to commit the result: the versions that
 * were read as conditions, and the writes as steps. An operation on one shard is replayed there. One that combines keys of
 * several shards is split into calls on single keys if it declares how, and otherwise computed here and stored by value.
 * @see docs/decisions/0033-transactions.md
 */

import { fitsKeyLimit } from "../../../foundation/base/databases.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import { ANY_SHARD, type ShardId } from "../../../foundation/base/ids.ts";
import { COMMAND_MEMORY_BYTES_MAX } from "../../../foundation/base/limits.ts";
import type { Random } from "../../../foundation/base/random.ts";
import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import { NO_MOMENT } from "../../store/clock-marks.ts";
import { NEVER_MS } from "../../store/keyspace.ts";
import { kindOf, plainBytesOf, portable } from "../../store/value-table.ts";
import type { Change } from "../change.ts";
import { keyPositions } from "../execution/command-metadata.ts";
import { checkedCommand } from "../execution/command-table.ts";
import { isLong, refusalInScript } from "../execution/effort.ts";
import { Precomputations } from "../execution/precomputations.ts";
import type { ShardCommand } from "../execution/shard-command.ts";
import { type CommandInvocation, ShardContext } from "../execution/shard-context.ts";
import { hasReference, isReference, rangeOf, referencesIn } from "../long-strings/references.ts";
import { DeferredCharges } from "../metering/call-charges.ts";
import { OUT_OF_MEMORY, TOO_LONG_TO_READ } from "../metering/entry-meter.ts";
import { LimitExceeded, tooLongToRead } from "../metering/limit-replies.ts";
import { leaseTakenBy } from "../migration/key-based-locks.ts";
import type { CallOp } from "../ops/call.ts";
import { ScanCursors } from "../queries/scan-cursors.ts";
import { ErrorReply, type Reply, refusal } from "../reply.ts";
import { NO_COMPONENTS, type ShardComponents, type ShardState } from "../shard-state.ts";
import { KEEP_TTL, NO_TTL } from "../time-to-live.ts";
import { payloadBytes } from "../transactions/keys-of.ts";
import { carryStep, isScript, runStep, type SingleOp, type Step } from "../transactions/step.ts";
import type { Condition } from "../transactions/transaction.ts";
import { asListing, enlargeScan, list } from "./listings.ts";
import { createScratchWith, type Interpreters } from "./scratch.ts";
import { type Assumption, type KeySource, Restart, type Task } from "./task.ts";
import { TrialGrowthLimit } from "./trial-growth-limit.ts";
import { WorkingSet } from "./working-set.ts";

/** The holder of a lease renews it only on the shards to which it has written, so a lease cannot follow its key to another one. */
const LEASE_STAYS = refusal(
  "ERR the key has a lease, and the new name is on another shard: give both names one hash tag",
);

const IGNORING_VALUES: ReadonlySet<string> = new Set([
  "delete",
  "exists",
  "expire",
  "expiry",
  "persist",
  "set-many",
  "ttl",
  "type-of",
  "versions",
]);

/**
 * Cross-shard execution does not copy long strings. Returns whether the step can run without the value, because it has the same
 * effect on a placeholder.
 */
function ignoresValue({ command, query }: Step): boolean {
  return command?.type === "set" ? !command.returnOld : IGNORING_VALUES.has((command ?? query)?.type ?? "");
}

/**
 * Returns the Redis command with which a replica can try a step on a part of a string, or null if the step has no such form.
 *
 * @see tried-call.ts
 */
function partialCallOf({ command, query }: Step): CommandInvocation | null {
  const op = command ?? query;
  switch (op?.type) {
    case "append":
      return typeof op.value === "string" ? { args: ["APPEND", op.key, op.value] } : null;
    case "set-range":
      return typeof op.value === "string"
        ? { args: ["SETRANGE", op.key, String(op.offset), op.value] }
        : null;
    case "set-bit":
      return { args: ["SETBIT", op.key, String(op.offset), String(op.bit)] };
    case "get-range":
      return { args: ["GETRANGE", op.key, String(op.first), String(op.last)] };
    case "length":
      return { args: ["STRLEN", op.key] };
    default:
      return null;
  }
}

/** The maximum overhead of a step or condition in a log entry, besides its keys and values. */
const FIELD_BYTES = 32;
/** Pieces of a long command between two pauses. Each takes about a millisecond. */
const PIECES_PER_TURN = 4;
const NOTHING_WAITS = Object.freeze({ haveCalls: false, waitingCommands: () => [] });

export interface WorkspaceDeps extends Interpreters {
  readonly source: KeySource;
  readonly random: Random;
  readonly wallMs: number;
  /** The trial runs like a log entry of this cluster version. */
  readonly version: number;
  /** The bytes that the trial's writes may add to the copies; 0 on a read replica, which runs no writes. */
  readonly growthBytesMax: number;
  /** Whether the attempt has locked all shards, so that nothing else can change them. */
  readonly holdsAllShards: boolean;
}

export interface PlannedPart {
  readonly shard: ShardId;
  readonly steps: Step[];
  readonly conditions: Condition[];
}

export class Workspace {
  readonly copies: WorkingSet;
  readonly deps: WorkspaceDeps;
  readonly assumptions: Assumption[] = [];
  readonly growthLimit: TrialGrowthLimit;
  /** Bytes of all planned steps. */
  writtenBytes = 0;
  /** Calls of {@link run}. */
  operations = 0;
  /** Whether a planned step publishes a message. */
  publishes = false;
  readonly #scratch: ShardState<ShardComponents & { readonly precomputed: Precomputations }>;
  readonly #queryContext: { readonly shard: ShardState; readonly cursors: ScanCursors };
  readonly #writes = new Map<ShardId, Step[]>();
  #grownBytes = 0;
  #scans = 0;
  /** Set while the changes of an operation are collected. */
  #changes: Map<string, Change> | null = null;

  constructor(deps: WorkspaceDeps) {
    this.deps = deps;
    const scratch = createScratchWith(deps, deps.wallMs, deps.version, (shard) => ({
      ...NO_COMPONENTS,
      precomputed: new Precomputations(shard),
    }));
    this.#scratch = scratch;
    this.growthLimit = new TrialGrowthLimit(scratch);
    this.#queryContext = { shard: scratch, cursors: new ScanCursors() };
    this.copies = new WorkingSet(scratch, deps.source, deps.random, this.#bytesMax);
    scratch.observers.add({
      changed: (change) => {
        this.copies.replaced(change.key);
        this.#changes?.set(change.key, change);
      },
    });
  }

  /** Weighted steps of all operations so far. */
  get steps(): number {
    return this.#scratch.entryMeter.steps;
  }

  /** How much the trial may receive from other nodes, and how much it may plan to write. */
  get #bytesMax(): number {
    return COMMAND_MEMORY_BYTES_MAX + this.deps.growthBytesMax;
  }

  /** Returns the planned part of each shard, in ascending shard order. */
  parts(): PlannedPart[] {
    const parts = new Map<ShardId, PlannedPart>();
    for (const [shard, steps] of this.#writes) parts.set(shard, { shard, steps, conditions: [] });
    for (const [key, { shard, version, expiresAtMs, mark, isUsed }] of this.copies.keys) {
      if (!isUsed) continue;
      const part = parts.get(shard) ?? { shard, steps: [], conditions: [] };
      part.conditions.push(mark === undefined ? { key, version, expiresAtMs } : { key, version, mark });
      parts.set(shard, part);
    }
    return [...parts.values()].sort((one, other) => one.shard - other.shard);
  }

  /** Runs a step that is not a script. `shard` matters only if it names no key. */
  *run(shard: ShardId, step: Step, isScripted: boolean): Task<Reply> {
    const { command, query } = step;
    this.operations++;
    if (command?.type === "publish") {
      yield* this.copies.use([command.key]);
      this.#plan(this.deps.source.shardMap.shardOf(command.key), command, 0, false);
      this.publishes = true;
      return null;
    }
    const op = command ?? query;
    if (command !== null && this.growthLimit.isShortOfMemory)
      yield* this.copies.use(namedKeys(step, this.deps));
    if (command !== null && !this.growthLimit.admits(command)) return OUT_OF_MEMORY;
    if (op?.type === "call") return yield* this.#call(op, command !== null, isScripted);
    const keys = namedKeys(step, this.deps);
    if (keys.length === 0) return yield* this.#runOnShard(shard, step);
    if (command?.type === "set" && leaseTakenBy(command, this.deps.version) !== null)
      throw unsupported("taking a lock of Crema");
    yield* this.copies.use(keys);
    if (command?.type === "rename" || query?.type === "object")
      yield* this.copies.copyWhole(keys[0] as string);
    for (const key of keys) {
      if (!this.copies.isRemote(key) || this.copies.keys.get(key)?.kind !== "string" || ignoresValue(step))
        continue;
      const call = partialCallOf(step);
      const reply = call === null ? undefined : yield* this.#tryRemotely(key, call, command);
      const isTooLong = reply instanceof ErrorReply && reply.text === TOO_LONG_TO_READ.text;
      if (reply !== undefined && (isScripted || !isTooLong)) return reply;
      yield* this.copies.copyWhole(key);
    }
    const reply = this.#runOnCopies(step, this.#commonShard(keys));
    const [long] = isScripted && hasReference(reply) ? referencesIn(reply) : [];
    // This is a limit error, so the trial is discarded, including the writes that the step has planned.
    return long !== undefined
      ? tooLongToRead(rangeOf(long).length, true)
      : this.#scratch.pinned.resolve(reply);
  }

  *#call(call: CallOp, writes: boolean, isScripted: boolean): Task<Reply> {
    const spec = checkedCommand(this.deps.commands, call);
    if (spec instanceof ErrorReply) return spec;
    const step = writes ? { command: call, query: null } : { command: null, query: call };
    const named = keyPositions(spec, call.args).map((at) => call.args[at] as string);
    const keys = [...new Set(named)];
    const hasPatterns = (spec.findPatterns?.(call.args).length ?? 0) > 0;
    const shard = hasPatterns ? null : this.#commonShard(keys);
    if (keys.length > 1 && spec.split !== undefined) {
      yield* this.copies.prefetch(keys);
      if (shard === null || keys.some((key) => !this.copies.keys.has(key) || this.copies.isRemote(key)))
        return yield* this.#split(call, spec.split, isScripted);
    }
    yield* this.copies.use(keys);
    const [only = ""] = keys;
    if (
      keys.length === 1 &&
      shard !== null &&
      // A replica tries calls with the options of this version only.
      (spec.optionsSince?.(call.args) ?? 0) <= STORED_SINCE.crossShardExecution &&
      this.copies.isRemote(only)
    ) {
      const reply = yield* this.#tryRemotely(only, call, step.command);
      if (reply !== undefined) return reply;
    }
    for (const [at, key] of named.entries()) if (!isOverwritten(spec, at)) yield* this.copies.copyWhole(key);
    const refused = isScripted ? refusalInScript(this.#scratch, call) : null;
    if (refused !== null) return refused;
    if (hasPatterns) yield* this.#copyPatternKeys(call, spec);
    if ((shard === null || !writes) && isLong(this.#scratch, call)) yield* this.#precompute(call);
    const reply = this.#runOnCopies(step, shard);
    this.#scratch.precomputed.forget();
    return reply;
  }

  /** Tries `call` at a replica of `key`, and plans the equivalent `write`. Returns undefined if the value must be copied instead. */
  *#tryRemotely(key: string, call: CommandInvocation, write: SingleOp | null): Task<Reply | undefined> {
    if (this.copies.isWorthCopying(key)) return undefined;
    const seed = this.deps.random.nextU32();
    const reply = yield* this.copies.tryCall(key, { call, seed }, write !== null);
    if (write !== null && reply !== undefined && !(reply instanceof ErrorReply))
      this.#plan(this.deps.source.shardMap.shardOf(key), write, seed);
    return reply;
  }

  *#split(call: CallOp, split: NonNullable<ShardCommand["split"]>, isScripted: boolean): Task<Reply> {
    const calls = split(call.args);
    const { writtenBytes } = this;
    let next = calls.next(null);
    while (next.done !== true) {
      const wanted = next.value;
      if ("typeOf" in wanted) {
        const query = { type: "type-of", key: wanted.typeOf } as const;
        next = calls.next(yield* this.run(ANY_SHARD, { command: null, query }, isScripted));
        continue;
      }
      const writes = this.deps.commands.find(wanted[0] ?? "")?.flags.includes("write") === true;
      const reply = yield* this.#call({ ...call, args: wanted }, writes, isScripted);
      // Only a limit can stop the command halfway, and then none of it may be applied.
      if (reply instanceof ErrorReply && this.writtenBytes !== writtenBytes)
        throw new CremaError("CREMA_VALUE_TOO_LARGE", `${reply.text || reply.code}; nothing was changed`);
      next = calls.next(reply);
    }
    return next.value;
  }

  /** Copies the keys that a command's patterns reach, by dry-running the command until no key is missing. */
  *#copyPatternKeys(call: CallOp, spec: ShardCommand): Task<void> {
    const scratch = this.#scratch;
    for (;;) {
      const missing = new Set<string>();
      const context = new ShardContext(scratch, call, false, new DeferredCharges(scratch.entryMeter));
      context.enter({
        valueOf: (key) => {
          if (this.copies.keys.get(key)?.isUsed === true && !this.copies.isRemote(key))
            return scratch.keyspace.get(key)?.value;
          if (fitsKeyLimit(key)) missing.add(key);
          return undefined;
        },
        nextSeed: () => 0,
        change: () => {},
      });
      const work = (spec.work as NonNullable<ShardCommand["work"]>)(context);
      for (let pieces = 1; work.next().done !== true; pieces++) if (pieces % PIECES_PER_TURN === 0) yield [];
      if (missing.size === 0) return;
      yield* this.copies.use([...missing]);
      for (const key of missing) yield* this.copies.copyWhole(key);
    }
  }

  /** Precomputes a long call with pauses, so that running it afterwards takes little time. */
  *#precompute(command: CallOp): Task<void> {
    const scratch = this.#scratch;
    const commands = [{ session: 0, sequence: 0, lowWater: 0, command }];
    const index = ++scratch.appliedIndex;
    let pieces = 0;
    const isTimeUp = (): boolean => ++pieces % PIECES_PER_TURN === 0;
    while (!scratch.precomputed.prepare(index, scratch.machineTimeMs, commands, NOTHING_WAITS, isTimeUp))
      yield [];
  }

  /** Runs `step` on the copies, and plans its writes. `shard` owns all its keys, or is null if they are on several shards. */
  #runOnCopies(step: Step, shard: ShardId | null): Reply {
    const { command } = step;
    if (command === null) return runStep(this.#queryContext, step, 0);
    if (shard === null) return this.#runByValue(step);
    const scratch = this.#scratch;
    const { revision } = scratch;
    const seed = this.deps.random.nextU32();
    scratch.fixSeed(seed);
    const reply = this.#write(step);
    scratch.fixSeed(null);
    // Other operations may change an expiry or end a load guard, which takes no revision.
    const hasEffect =
      scratch.revision !== revision ||
      (command.type !== "call" && (!(reply instanceof ErrorReply) || isReference(reply)));
    if (hasEffect) this.#plan(shard, command, seed, scratch.revision !== revision);
    return reply;
  }

  #write(step: Step): Reply {
    const { keyspace, costs } = this.#scratch;
    const bytesBefore = keyspace.accountedBytes(costs);
    const reply = runStep(this.#queryContext, step, 0);
    this.#grownBytes += keyspace.accountedBytes(costs) - bytesBefore;
    if (this.#grownBytes > this.deps.growthBytesMax) throw new LimitExceeded(OUT_OF_MEMORY);
    return reply;
  }

  #runByValue(step: Step): Reply {
    const [source = ""] = namedKeys(step, this.deps);
    if (passesOnExpiry(step) && this.copies.keys.get(source)?.isLeased === true) return LEASE_STAYS;
    const { keyspace, machineTimeMs } = this.#scratch;
    const expiryOf = (key: string): number => {
      const entry = keyspace.get(key);
      return entry === undefined ? NEVER_MS : keyspace.expiryOf(entry);
    };
    const expiriesBefore = new Map(namedKeys(step, this.deps).map((key) => [key, expiryOf(key)]));
    const changes = new Map<string, Change>();
    this.#changes = changes;
    const reply = this.#write(step);
    this.#changes = null;
    for (const [key, { event }] of changes) {
      const entry = keyspace.get(key);
      const value = entry === undefined ? null : portable(kindOf(entry.value).freeze(entry.value));
      const expiresAtMs = expiryOf(key);
      const isKept = expiresAtMs !== NEVER_MS && expiresAtMs === expiriesBefore.get(key);
      const ttlMs = expiresAtMs === NEVER_MS ? NO_TTL : isKept ? KEEP_TTL : expiresAtMs - machineTimeMs;
      const momentMs = entry !== undefined && ttlMs > NO_TTL ? keyspace.momentOf(entry) : NO_MOMENT;
      const put = { type: "put-value", key, value, ttlMs, event } as const;
      this.#plan(
        this.deps.source.shardMap.shardOf(key),
        momentMs === NO_MOMENT ? put : { ...put, momentMs },
        0,
      );
    }
    return reply;
  }

  *#runOnShard(shard: ShardId, { command, query }: Step): Task<Reply> {
    const listing = query === null ? null : asListing(query);
    if (listing === null && !isFlush(command)) throw unsupported(`'${(command ?? query)?.type}'`);
    if (!this.deps.holdsAllShards) throw new Restart("all-shards");
    if (listing !== null)
      return yield* list(
        this.#scratch,
        this.copies,
        shard,
        listing.query.type === "scan" ? enlargeScan(listing, this.#scans++) : listing,
      );
    this.copies.flush(shard, command?.type === "clear-database" ? command.database : null);
    this.#plan(shard, command as SingleOp, 0);
    return 0;
  }

  #plan(shard: ShardId, command: SingleOp, seed: number, changesValue = true): void {
    const steps = this.#writes.get(shard) ?? [];
    this.#writes.set(shard, steps);
    steps.push({ command, query: null, seed });
    this.growthLimit.planned(command, changesValue);
    this.writtenBytes += plannedBytesOf(command);
    if (this.writtenBytes > this.#bytesMax) throw new LimitExceeded(OUT_OF_MEMORY);
  }

  #commonShard(keys: readonly string[]): ShardId | null {
    const { shardMap } = this.deps.source;
    const shard = shardMap.shardOf(keys[0] ?? "");
    return keys.every((key, at) => at === 0 || shardMap.shardOf(key) === shard) ? shard : null;
  }
}

/** The approximate size of `command` in a log entry. */
export function plannedBytesOf(command: SingleOp): number {
  const value = command.type === "put-value" || command.type === "restore" ? command.value : null;
  return (
    FIELD_BYTES +
    payloadBytes(command) +
    (value === null || typeof value === "string" ? 0 : plainBytesOf(value))
  );
}

/** The keys that `step` declares. */
export function namedKeys(step: Step, { commands }: Pick<Interpreters, "commands">): string[] {
  const keys: string[] = [];
  carryStep(step, { key: (key) => keys.push(key), value: () => {} }, commands);
  return keys;
}

/** Whether a workspace can run `step`. */
export function isSupported(step: Step, deps: Pick<Interpreters, "commands">): boolean {
  const { command, query } = step;
  if (isScript(step) || isFlush(command) || (query !== null && asListing(query) !== null)) return true;
  return namedKeys(step, deps).length > 0;
}

function isFlush(command: SingleOp | null): boolean {
  return command?.type === "clear-all" || command?.type === "clear-database";
}

/** Whether the command ignores the value that its key number `ordinal` has. */
function isOverwritten({ keyFlags }: ShardCommand, ordinal: number): boolean {
  return typeof keyFlags === "object" && keyFlags?.[ordinal === 0 ? 0 : 1].startsWith("OW") === true;
}

/** Whether the step gives the expiry of its first key to another one. */
function passesOnExpiry({ command }: Step): boolean {
  return (
    command?.type === "rename" || (command?.type === "call" && command.args[0]?.toLowerCase() === "copy")
  );
}

function unsupported(what: string): CremaError {
  return new CremaError(
    "CREMA_CROSS_SHARD",
    `${what} cannot be part of a script or transaction that combines keys of several shards; nothing was changed`,
  );
}
