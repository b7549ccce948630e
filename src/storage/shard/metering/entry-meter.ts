/**
 * The meter of the log entry that is being applied: steps, memory in use, and growth of the shard.
 *
 * Work that is proportional to the size of a request is free, because the size of an entry is limited. Work that depends on stored data or on
 * a number in the request is charged here before it is done, and a command that is refused has changed nothing. The meter reads only the entry
 * and replicated state, so every replica refuses the same commands.
 * @see docs/decisions/0040-work-of-a-request.md
 */

import { COMMAND_MEMORY_BYTES_MAX, VALUE_BYTES_MAX } from "../../../foundation/base/limits.ts";
import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import type { CurrentEntry } from "../current-entry.ts";
import { UNMETERED_BUDGET } from "../migration/unmetered-budget.ts";
import type { CacheOptions } from "../options.ts";
import { type ErrorReply, refusal } from "../reply.ts";
import { BUDGET, type Budget, budgetWith, scaledBudget, VERSION_3_BUDGET } from "./budget.ts";
import type { SizeLimits } from "./reserve.ts";

/** The size of the shard, which is the same on all replicas. */
export interface MeteredShard {
  readonly keyspace: { readonly size: number };
  readonly accountedBytes: number;
  readonly copiedBytes: number;
  readonly options: Pick<CacheOptions, "onProgress">;
}

/** The steps of a running script. Both methods end the script by an exception that it cannot catch. */
export interface ScriptSteps {
  spend(steps: number): void;
  exhausted(): never;
}

const STEPS_PER_MS = 50_000;
/** Progress is reported after this much work. */
const REPORTED_STEPS = 5 * STEPS_PER_MS;
/** A script starts only while its command has this many steps left. */
const SCRIPT_START_STEPS = 20_000_000;
/** The growth that a running script is always allowed, in addition to twice the size of its arguments. */
const SCRIPT_GROWTH_BYTES_MIN = 1024 * 1024;
const SCRIPT_GROWTH_KEYS_MIN = 1_000;

export const TOO_MUCH_WORK = refusal(
  "ERR the command would take too long and was not run: split the work into smaller requests",
);
export const TOO_MUCH_MEMORY = refusal(
  "ERR the command would need too much memory and was not run: split the work into smaller requests",
);
export const ENTRY_EXHAUSTED = refusal(
  "BUSY earlier commands have used all steps of this log entry: nothing was changed, retry",
);
export const TOO_LONG_TO_READ = refusal(
  `ERR the string is too long to be read at once: a reply may have ${VALUE_BYTES_MAX} bytes of it. Read it in parts with GETRANGE`,
);
export const REPLIES_PENDING = refusal(
  "BUSY too many large replies are under way: nothing was changed, retry",
);
export const OUT_OF_MEMORY = refusal("OOM command not allowed when used memory > 'maxmemory'.");

export class EntryMeter {
  readonly entry: CurrentEntry;
  readonly #shard: MeteredShard;
  /** The budget of the current entry. Only this class sets it. */
  budget = BUDGET;
  /** Weighted steps of the entry so far, and their value when the current command began. */
  #steps = 0;
  #stepsBeforeCommand = 0;
  /** Why the current command may not begin any work that has a price; null if it may. */
  #busy: ErrorReply | null = null;
  /** Whether the current command's replies were promised to its client, so that nothing may be refused. */
  #isWaived = false;
  /** Memory of the replies that the steps of the current command have returned. */
  #replyBytes = 0;
  /** Limits of the current command. */
  #bytesMax = Number.POSITIVE_INFINITY;
  #keysMax = Number.POSITIVE_INFINITY;
  #script: ScriptSteps | null = null;
  /** The limits that apply again when the script ends. */
  readonly #outsideScript = { bytesMax: 0, keysMax: 0 };
  /** Steps that the running script has already paid for its current Redis command. */
  #prepaidSteps = 0;
  #unreportedSteps = 0;

  constructor(shard: MeteredShard, entry: CurrentEntry) {
    this.entry = entry;
    this.#shard = shard;
  }

  get isInScript(): boolean {
    return this.#script !== null;
  }

  /** Weighted steps of the current entry, or of the last one. */
  get steps(): number {
    return this.#steps;
  }

  /** Why the current command has to be retried later, if it needs any steps; null if it can run. */
  get busy(): ErrorReply | null {
    return this.#busy;
  }

  /** Memory that one command may use while it runs. */
  get memoryBytesMax(): number {
    return COMMAND_MEMORY_BYTES_MAX + this.#shard.copiedBytes;
  }

  /** Starts to count for the shard's current entry. Between entries, each query is checked against the limits of one command. */
  reset(): void {
    const { entry } = this;
    if (entry.allows(STORED_SINCE.longScripts)) this.budget = budgetWith(entry.rules.scriptSteps);
    else if (entry.allows(STORED_SINCE.largerScripts)) this.budget = scaledBudget(entry.rules.scriptSteps);
    else this.budget = entry.allows(STORED_SINCE.meteredEntries) ? VERSION_3_BUDGET : UNMETERED_BUDGET;
    this.#steps = 0;
    this.#script = null;
  }

  /** Begins a command. If the entry has any steps left, it gets the full allowance, so its result is independent of other commands. */
  beginCommand(): void {
    const { rules } = this.entry;
    this.#stepsBeforeCommand = this.#steps;
    this.#busy = this.#steps >= this.budget.entrySteps ? ENTRY_EXHAUSTED : null;
    this.#isWaived = false;
    this.#replyBytes = 0;
    this.#bytesMax = rules.bytesMax;
    this.#keysMax = rules.keysMax;
  }

  /** Begins work that an earlier entry has accepted, such as a committed transaction. It gets the full allowance in any entry. */
  beginAccepted(isWaived = false): void {
    this.beginCommand();
    this.#busy = null;
    this.#isWaived = isWaived;
  }

  /** Records that the command's session stores `bytes` of replies, which every replica keeps until the sender acknowledges them. */
  noteStoredReplies(bytes: number): void {
    if (bytes > this.entry.rules.replyBytesMax) this.#busy = REPLIES_PENDING;
  }

  /** Lets the current command grow by this much, whatever the entry allows. */
  reserve(bytes: number, keys: number): void {
    const { accountedBytes, keyspace } = this.#shard;
    this.#bytesMax = Math.max(this.#bytesMax, accountedBytes + bytes);
    this.#keysMax = Math.max(this.#keysMax, keyspace.size + keys);
  }

  /** Why `steps` more cannot be taken; null if they can. Charges nothing. */
  refusalOfSteps(steps: number, canPause: boolean): ErrorReply | null {
    if (!this.entry.isApplying)
      return weigh(steps, canPause, BUDGET) > BUDGET.commandSteps ? TOO_MUCH_WORK : null;
    if (this.#isWaived) return null;
    const budget = this.budget;
    const used = this.#steps - this.#stepsBeforeCommand;
    if (used + weigh(steps, canPause, budget) > budget.commandSteps) return TOO_MUCH_WORK;
    if (this.#replyBytes > 0 && this.#replyBytes > budget.replyBytes(this.#shard.copiedBytes))
      return TOO_MUCH_MEMORY;
    return this.#busy;
  }

  /** Charges work that is about to be done; a step is about 20 ns. Returns the refusal, or ends the running script. */
  charge(steps: number, canPause = false): ErrorReply | null {
    if (steps <= 0) return null;
    this.noteWork(steps);
    if (this.#script !== null) {
      const due = Math.ceil(steps) - this.#prepaidSteps;
      this.#prepaidSteps = Math.max(0, -due);
      if (due > 0) this.#chargeScript(this.#script, due);
      return null;
    }
    const refused = this.refusalOfSteps(steps, canPause);
    if (refused === null) this.#count(steps, canPause);
    return refused;
  }

  /** Counts work that is about to be done towards the next report of progress. Charges nothing. */
  noteWork(steps: number): void {
    this.#unreportedSteps += steps;
    if (this.#unreportedSteps < REPORTED_STEPS) return;
    this.#unreportedSteps = 0;
    this.#shard.options.onProgress(steps / STEPS_PER_MS);
  }

  /** Counts a reply that stays in memory until the current command ends. */
  retainReply(bytes: number): void {
    this.#replyBytes += bytes;
  }

  /** Why the shard cannot grow by this much; null if it can. */
  refusalOfGrowth(bytes: number, keys: number): ErrorReply | null {
    if (this.#isWaived) return null;
    const { accountedBytes, keyspace } = this.#shard;
    const exceeds =
      (bytes > 0 && accountedBytes + bytes > this.#bytesMax) ||
      (keys > 0 && keyspace.size + keys > this.#keysMax);
    return exceeds ? OUT_OF_MEMORY : null;
  }

  /** Whether the shard already holds all that the entry allows. */
  get isShardFull(): boolean {
    return this.refusalOfGrowth(1, 0) !== null;
  }

  /** Why a script cannot start; null if it can. A script starts with all its steps or not at all. */
  refusalOfScript(): ErrorReply | null {
    return this.refusalOfSteps(SCRIPT_START_STEPS, false);
  }

  /** Charges all further work to `script`. `argumentBytes` and `keys` describe what the script was given. */
  beginScript(script: ScriptSteps, argumentBytes: number, keys: number): void {
    this.#script = script;
    this.#prepaidSteps = 0;
    this.#outsideScript.bytesMax = this.#bytesMax;
    this.#outsideScript.keysMax = this.#keysMax;
    if (this.entry.allows(STORED_SINCE.meteredEntries))
      this.reserve(SCRIPT_GROWTH_BYTES_MIN + 2 * argumentBytes, SCRIPT_GROWTH_KEYS_MIN + keys);
    else this.#bytesMax = this.#shard.accountedBytes + this.memoryBytesMax;
  }

  /** Replaces the growth limits of the running script. */
  limitScript({ bytesMax, keysMax }: SizeLimits): void {
    this.#bytesMax = bytesMax;
    this.#keysMax = keysMax;
  }

  /** Begins a Redis command for which the script has paid `steps`. Only work beyond them is charged again. */
  beginScriptCommand(steps: number): void {
    this.#prepaidSteps = steps;
  }

  /** Records that the script has paid `steps` more for its current Redis command. */
  prepay(steps: number): void {
    this.#prepaidSteps += steps;
  }

  endScript(steps: number): void {
    this.#script = null;
    this.#count(Math.min(steps, this.budget.countedScriptSteps ?? steps), false);
    this.#bytesMax = this.#outsideScript.bytesMax;
    this.#keysMax = this.#outsideScript.keysMax;
  }

  #chargeScript(script: ScriptSteps, due: number): void {
    if (this.entry.allows(STORED_SINCE.meteredEntries)) script.spend(due);
    else if (this.refusalOfSteps(due, false) === null) this.#count(due, false);
    else script.exhausted();
  }

  #count(steps: number, canPause: boolean): void {
    if (this.entry.isApplying) this.#steps += weigh(steps, canPause, this.budget);
  }
}

function weigh(steps: number, canPause: boolean, { blockingWeight }: Budget): number {
  return canPause ? steps : steps * blockingWeight;
}
