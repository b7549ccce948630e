/** One run of a script: what its commands may do, and how they are carried out. */

import type { VersionGate } from "../../foundation/base/cluster-version.ts";
import {
  COMMAND_BYTES_MAX,
  KEY_BYTES_MAX,
  SCRIPT_DATA_BYTES_MAX,
  VALUE_BYTES_MAX,
} from "../../foundation/base/limits.ts";
import { STORED_SINCE } from "../../foundation/base/stored-versions.ts";
import { arityAllows } from "../../storage/shard/execution/command-metadata.ts";
import type { ShardCommand } from "../../storage/shard/execution/shard-command.ts";
import { LimitExceeded, rolledBack } from "../../storage/shard/metering/limit-replies.ts";
import { copySteps, STEPS_PER_LOOKUP } from "../../storage/shard/metering/prices.ts";
import { withReserve } from "../../storage/shard/metering/reserve.ts";
import type { CallOp } from "../../storage/shard/ops/call.ts";
import { ErrorReply, type Reply } from "../../storage/shard/reply.ts";
import type { ScriptOrder } from "../../storage/shard/scripts/script-runner.ts";
import type { ShardState } from "../../storage/shard/shard-state.ts";
import { detached } from "../../storage/store/flat-string.ts";
import { forEachKey } from "../commands/command-facts.ts";
import type { CommandSpec } from "../commands/command-spec.ts";
import { argumentsIn, refusalOfKey } from "../commands/database-arguments.ts";
import { replyFormOf } from "../commands/forwarding.ts";
import type { CheckedCommand } from "../commands/permission-check.ts";
import {
  channelTooLong,
  NOT_AN_INTEGER,
  SHORT_OF_MEMORY,
  valueTooLarge,
} from "../commands/replies/error-text.ts";
import { integerForm, plainForm, type ReplyForm, verbatimForm } from "../commands/replies/reply-forms.ts";
import { exampleOf } from "../commands/server/debug-protocol.ts";
import { SLEEP_SECONDS_MAX, sleepMsOf } from "../commands/server/debug-sleep.ts";
import { parseInteger } from "../commands/shared/number-arguments.ts";
import type { Interpreter } from "../lua/runtime/interpreter.ts";
import type { LuaValue } from "../lua/runtime/value.ts";
import { type CallCounts, CallReport } from "./call-report.ts";
import { LuaReplyWriter, tableWith, VALUE_BYTES } from "./lua-reply-writer.ts";
import { ScriptCall } from "./script-call.ts";
import {
  availableCommand,
  BUILT_IN_COMMANDS,
  isRedisCommand,
  type ScriptCommand,
  scriptCommand,
} from "./script-commands.ts";
import type { ScriptRights } from "./script-rights.ts";
import { OtherShardsNeeded, type ScriptShardApi } from "./script-shard-api.ts";

/** Steps of the script that a command takes, beside those for what it is told and answers. */
const COMMAND_STEPS = 200;
/** The memory that each command earns its script. Building the arguments of a short command takes that, and is garbage afterwards. */
const COMMAND_BYTES = 256;
/** 128 bytes of a collection. */
const SEARCHED_PER_STEP_SHIFT = 7;
/** Of one that goes on for long. */
const FURTHER_STEPS = 50_000;

const WRONG_NUMBER = "ERR Wrong number of args calling Redis command from script";
const NOT_ALLOWED = "ERR This Redis command is not allowed from script";
const READ_ONLY = "ERR Write commands are not allowed from read-only scripts.";
const DENIED = Object.freeze({
  command: "ERR The user executing the script can't run this command or subcommand",
  key: "ERR The user executing the script can't access at least one of the keys mentioned in the command arguments",
  channel:
    "ERR The user executing the script can't access at least one of the channels mentioned in the command arguments",
});
const NO_SUBSCRIBER_COUNT =
  "ERR a script cannot use the reply of PUBLISH in a transaction with SWAPDB, SCRIPT or FUNCTION: send those before MULTI";
const SLEEPS_TOO_LONG = `ERR a script sleeps for ${SLEEP_SECONDS_MAX} seconds at most`;
export const ELSEWHERE =
  "CROSSSLOT Script attempted to access a key on another shard: declare all keys, with one {hash tag}";

/** What its commands may not do, whoever runs it. */
export interface RunLimits {
  readonly isReadOnly: boolean;
  /** There is memory for commands that need some, or the script goes on without. */
  readonly mayGrow: boolean;
}

/** A command that is running, or the result of one that has ended. */
type Begun = ScriptCall | LuaValue | ScriptFailure;

export class ScriptRun {
  /** The protocol that answers are told in. */
  isResp3 = false;
  /** What it publishes: kind of the channel, its name, the message. They go out when all replicas will have run it, once. */
  readonly messages: (readonly [command: string, channel: string, text: string])[] = [];
  /** How long its client waits for the answer, besides. The script itself has one moment, which does not pass. */
  sleepMs = 0;
  /** null: nobody wants to know. */
  readonly report: CallReport | null;
  /** It has declared no key, and used none: it could as well begin anew on another shard. */
  #isUnbound: boolean;
  protected hasWritten = false;
  /** Of the current command. */
  #ignoresReply = false;
  /** The extra memory for replies, and for commands. */
  #grantedBytes = 0;
  #earnedBytes = 0;
  /** When the script began. */
  readonly #shardBytes: number;
  /** The one that its next command concerns. */
  #database: number;
  protected readonly order: ScriptOrder;
  protected readonly limits: RunLimits;
  protected readonly shardApi: ScriptShardApi;
  readonly #rights: ScriptRights;
  /** Whether {@link refusalOfUse} can refuse a command of this run. */
  readonly #checksUse: boolean;
  /** Whether this run can refuse a command that scripts may use. */
  readonly #isRestricted: boolean;
  /** The growth limit of a script on one full shard, and otherwise null. The trial of a cross-shard script has its own limit. */
  readonly #growthLimit: ScriptGrowthLimit | null;

  constructor(
    command: ScriptOrder,
    limits: RunLimits,
    shardApi: ScriptShardApi,
    rights: ScriptRights,
    counts: CallCounts,
  ) {
    this.order = command;
    this.report = command.tells === undefined ? null : new CallReport(counts, command.tells === "calls");
    this.#database = command.database;
    this.#isUnbound = command.keys.length === 0;
    this.limits = limits;
    this.shardApi = shardApi;
    this.#shardBytes = shardApi.shard.copiedBytes;
    this.#rights = rights;
    this.#checksUse = !rights.mayAll || !this.reachesAllKeys;
    this.#isRestricted = this.#checksUse || limits.isReadOnly;
    this.#growthLimit =
      this.isGrowthLimited && command.execute === undefined ? new ScriptGrowthLimit(shardApi.shard) : null;
  }

  /** Whether memory is short, so that commands are refused by what they add. */
  protected get isGrowthLimited(): boolean {
    return !this.limits.mayGrow;
  }

  /** Whether the script can use every key where it runs. */
  protected get reachesAllKeys(): boolean {
    return this.shardApi.ownsAllKeys;
  }

  /** Runs `named`, the data command that `args` name, if any. Returns a value or an error. `ignoresReply`: the script cannot see the value. */
  call(
    named: ScriptCommand | undefined,
    args: readonly string[],
    interpreter: Interpreter,
    ignoresReply: boolean,
  ): LuaValue | ScriptFailure {
    this.#ignoresReply = ignoresReply;
    const command = named?.since === undefined ? named : availableCommand(named, this.shardApi.entry);
    const begun = this.#begin(command, args, interpreter);
    // Only a cross-shard script queues operations, which must run even after their command has its reply.
    if (begun instanceof ScriptCall && (!begun.settled || this.order.execute !== undefined))
      begun.advance(FURTHER_STEPS, false);
    return this.#end(command, args, begun, interpreter);
  }

  /** As {@link call}. Yields while an operation of the command waits. */
  *callResumably(
    args: readonly string[],
    interpreter: Interpreter,
  ): Generator<undefined, LuaValue | ScriptFailure> {
    const command = availableCommand(scriptCommand(args[0] as string), this.shardApi.entry);
    const begun = this.#begin(command, args, interpreter);
    while (begun instanceof ScriptCall && !begun.advance(FURTHER_STEPS, true)) yield;
    return this.#end(command, args, begun, interpreter);
  }

  #begin(command: ScriptCommand | undefined, args: readonly string[], interpreter: Interpreter): Begun {
    const { entryMeter } = this.shardApi.shard;
    entryMeter.beginScriptCommand(COMMAND_STEPS);
    let bytes = 0;
    for (let at = 0; at < args.length; at++) bytes += (args[at] as string).length;
    // This is the price of checking, hashing and copying the arguments.
    entryMeter.charge(args.length * STEPS_PER_LOOKUP + copySteps(4 * bytes));
    return command === undefined
      ? this.#carryOutOther((args[0] as string).toLowerCase(), args, interpreter)
      : this.#start(command, args, bytes, interpreter);
  }

  #end(
    command: ScriptCommand | undefined,
    args: readonly string[],
    begun: Begun,
    interpreter: Interpreter,
  ): LuaValue | ScriptFailure {
    const { entryMeter } = this.shardApi.shard;
    const name = args[0] as string;
    const result =
      begun instanceof ScriptCall ? this.#resultOf(begun, command?.writes === true, interpreter) : begun;
    if (result instanceof ScriptFailure && result.outcome === "rejected") {
      // A rejected command has not paid its base price.
      entryMeter.beginScriptCommand(0);
      entryMeter.charge(COMMAND_STEPS);
    }
    if (this.report !== null) {
      const known = command?.name ?? (isRedisCommand(name.toLowerCase()) ? name.toLowerCase() : null);
      const failure = result instanceof ScriptFailure ? result : null;
      if (known !== null) this.report.counts.note(known, failure?.outcome ?? "ok");
      if (failure !== null) this.report.noteError(failure.text);
      if (this.report.calls !== null) this.report.noteCall(args);
    }
    return result;
  }

  #start(command: ScriptCommand, args: readonly string[], bytes: number, interpreter: Interpreter): Begun {
    const { spec } = command;
    if (!arityAllows(command.arity, args.length)) return new ScriptFailure(WRONG_NUMBER);
    const database = this.#database;
    const named = database === 0 ? args : argumentsIn(database, spec, args);
    const { entry } = this.shardApi;
    const tooLarge =
      (bytes > VALUE_BYTES_MAX ? sizeRefusalOf(args, bytes) : null) ??
      (command.hasOneKey
        ? refusalOfKey(args[1] as string, database, entry)
        : refusalOfKeys(spec, args, database, entry));
    if (tooLarge !== null) return new ScriptFailure(this.limit(tooLarge));
    const refusal =
      this.#isRestricted || command.isForbidden || command.mayBlock
        ? this.#refusalOf(command, args, named)
        : null;
    if (refusal !== null) return new ScriptFailure(refusal);
    this.#growthLimit?.limit(command);
    interpreter.spend(COMMAND_STEPS);
    if (
      this.shardApi.features.earnsMemory &&
      this.#earnedBytes + this.#grantedBytes + COMMAND_BYTES <= SCRIPT_DATA_BYTES_MAX
    ) {
      this.#earnedBytes += COMMAND_BYTES;
      interpreter.grantBytes(COMMAND_BYTES);
    }
    interpreter.allocateTexts(args);
    const searched = command.isFast ? 0 : this.#collectionBytes(spec, named) >>> SEARCHED_PER_STEP_SHIFT;
    if (searched !== 0) this.shardApi.prepay(searched);
    const given = command.writes ? this.#storable(named) : named;
    if (command.direct !== null && this.order.execute === undefined)
      return this.#runDirectly(command, command.direct, given, interpreter);
    const call = new ScriptCall(spec, given, this.shardApi, database);
    spec.run(call);
    return call;
  }

  /** Runs a command whose key is known to be on this shard. Only an error needs a {@link ScriptCall}, which classifies it. */
  #runDirectly(
    { spec, writes, isTimed }: ScriptCommand,
    direct: ShardCommand,
    args: readonly string[],
    interpreter: Interpreter,
  ): Begun {
    const api = this.shardApi;
    const op: CallOp = isTimed
      ? { type: "call", args, resolved: direct, atMs: Math.floor(api.wallMs()) }
      : { type: "call", args, resolved: direct };
    const reply = writes ? api.apply(op) : api.answer(op);
    if (reply instanceof ErrorReply) {
      const failed = new ScriptCall(spec, args, api, this.#database);
      failed.reply(reply);
      return failed;
    }
    this.hasWritten ||= writes;
    return this.#told(replyFormOf(direct, args), reply, interpreter);
  }

  /** Returns `args` in a form that keeps no larger string of the script alive once it is stored. A declared key needs no copy. */
  #storable(args: readonly string[]): readonly string[] {
    const { keys } = this.order;
    let stored: string[] | null = null;
    for (let at = 0; at < args.length; at++) {
      const text = args[at] as string;
      if (text.length < SHARED_LENGTH_MIN) continue;
      const declared = at === 1 && keys.length <= SEARCHED_KEYS_MAX ? keys.indexOf(text) : -1;
      stored ??= args.slice();
      stored[at] = declared < 0 ? detached(text) : (keys[declared] as string);
    }
    return stored ?? args;
  }

  #resultOf(call: ScriptCall, writes: boolean, interpreter: Interpreter): LuaValue | ScriptFailure {
    if (call.errorText === SHORT_OF_MEMORY && this.isGrowthLimited && !this.hasWritten)
      return new ScriptFailure(SHORT_OF_MEMORY);
    if (call.errorText !== null)
      return new ScriptFailure(call.exceedsLimit ? this.limit(call.errorText) : call.errorText, "failed");
    this.hasWritten ||= writes;
    this.#database = call.selected ?? call.database;
    return this.#told(call.form, call.value, interpreter);
  }

  /** Ends the script at the limit that `text` names. */
  protected limit(text: string): string {
    throw new LimitExceeded(rolledBack(text));
  }

  /** What scripts have besides the commands about data. */
  #carryOutOther(name: string, args: readonly string[], interpreter: Interpreter): LuaValue | ScriptFailure {
    if (name === "publish" || name === "spublish") return this.#publish(name, args, interpreter);
    if (name === "wait") return this.#wait(args, interpreter);
    if (this.isInspection(name)) {
      const spec = BUILT_IN_COMMANDS[name];
      const refusal = arityAllows(spec.arity, args.length) ? this.#denialOf(spec, args) : WRONG_NUMBER;
      return refusal === null
        ? this.#inspect([name, ...args.slice(1)], interpreter)
        : new ScriptFailure(refusal);
    }
    if (name === "debug" && this.#rights.mayDebug) return this.#debug(args, interpreter);
    return new ScriptFailure(
      isRedisCommand(name) ? NOT_ALLOWED : "ERR Unknown Redis command called from script",
    );
  }

  protected isInspection(name: string): name is "info" | "pubsub" {
    return name === "info" || name === "pubsub";
  }

  /** Replicas would get different replies. So the script moves to the node that received it, and only its writes are replicated. */
  #inspect(args: readonly string[], interpreter: Interpreter): LuaValue | ScriptFailure {
    const { execute, inspect } = this.order;
    if (execute === undefined) throw new OtherShardsNeeded();
    if (inspect === undefined) return new ScriptFailure(NOT_ALLOWED);
    interpreter.allocateTexts(args);
    const { reply, steps } = inspect(args);
    interpreter.spend(COMMAND_STEPS + steps);
    if (reply instanceof ErrorReply) return new ScriptFailure(reply.text, "failed");
    return this.#told(args[0] === "info" ? verbatimForm : plainForm, reply, interpreter);
  }

  #told(form: ReplyForm, value: Reply, interpreter: Interpreter): LuaValue {
    if (form === integerForm && typeof value === "number") {
      interpreter.allocate(VALUE_BYTES);
      return value;
    }
    if (form === plainForm && (value === null || typeof value === "number")) {
      this.grantFor(VALUE_BYTES, interpreter);
      interpreter.allocate(VALUE_BYTES);
      return value ?? (this.isResp3 ? undefined : false);
    }
    const writer = new LuaReplyWriter(this.isResp3);
    form(writer, value);
    this.grantFor(writer.bytes + writer.meteredBytes, interpreter);
    interpreter.allocate(writer.bytes, writer.meteredBytes);
    return writer.value;
  }

  /** A script may read stored data and write it again without using up its own memory, up to the size of that data. */
  protected grantFor(replyBytes: number, interpreter: Interpreter): void {
    const storedBytes = this.order.copiedBytes?.() ?? this.#shardBytes;
    const bytes = Math.min(
      2 * replyBytes,
      Math.min(SCRIPT_DATA_BYTES_MAX - this.#earnedBytes, storedBytes) - this.#grantedBytes,
    );
    this.#grantedBytes += bytes;
    interpreter.grantBytes(bytes);
  }

  /** What the script has written lies nowhere else while it runs. */
  #wait(args: readonly string[], interpreter: Interpreter): LuaValue | ScriptFailure {
    if (args.length !== 3) return new ScriptFailure(WRONG_NUMBER);
    if (args.slice(1).some((arg) => parseInteger(arg) === null)) return new ScriptFailure(NOT_AN_INTEGER);
    const denial = this.#denialOf(BUILT_IN_COMMANDS.wait, args);
    if (denial !== null) return new ScriptFailure(denial);
    interpreter.spend(COMMAND_STEPS);
    return 0;
  }

  #debug(args: readonly string[], interpreter: Interpreter): LuaValue | ScriptFailure {
    const [, subcommand = "", argument = ""] = args;
    if (args.length !== 3) return new ScriptFailure(WRONG_NUMBER);
    interpreter.spend(COMMAND_STEPS);
    switch (subcommand.toLowerCase()) {
      case "protocol": {
        const example = exampleOf(argument);
        return typeof example === "string"
          ? new ScriptFailure(example)
          : this.#told(example, null, interpreter);
      }
      case "sleep": {
        const forMs = sleepMsOf(argument);
        if (typeof forMs === "string") return new ScriptFailure(forMs);
        if (this.sleepMs + forMs > SLEEP_SECONDS_MAX * 1_000) return new ScriptFailure(SLEEPS_TOO_LONG);
        this.sleepMs += forMs;
        return tableWith("ok", "OK");
      }
      default:
        return new ScriptFailure("ERR of DEBUG scripts can use PROTOCOL and SLEEP only");
    }
  }

  /** Most scripts ignore the number of subscribers, and need not leave their shard for it. */
  #publish(
    name: "publish" | "spublish",
    args: readonly string[],
    interpreter: Interpreter,
  ): LuaValue | ScriptFailure {
    const [, channel = "", text = ""] = args;
    if (args.length !== 3) return new ScriptFailure(WRONG_NUMBER);
    if (this.limits.isReadOnly) return new ScriptFailure(READ_ONLY);
    if (channel.length > KEY_BYTES_MAX) return new ScriptFailure(this.limit(channelTooLong(channel.length)));
    if (text.length > VALUE_BYTES_MAX) return new ScriptFailure(this.limit(valueTooLarge(text.length)));
    const denial = this.#denialOf(BUILT_IN_COMMANDS[name], args);
    if (denial !== null) return new ScriptFailure(denial);
    interpreter.spend(COMMAND_STEPS);
    interpreter.allocate(channel.length + text.length);
    this.messages.push([name, channel, text]);
    return this.countsSubscribers() ? this.#inspect([name, channel], interpreter) : 0;
  }

  protected countsSubscribers(): boolean {
    const { isConfined, execute } = this.order;
    if (execute !== undefined) return true;
    const isExact = this.shardApi.entry.allows(STORED_SINCE.exactPublishReplies);
    if (!this.#ignoresReply && isConfined === true && isExact) this.limit(NO_SUBSCRIBER_COUNT);
    return !(this.#ignoresReply || isConfined === true);
  }

  /** What a command may have to go through that is not quick on large collections. */
  #collectionBytes(spec: CommandSpec, args: readonly string[]): number {
    const { keyspace } = this.shardApi.shard;
    let bytes = 0;
    forEachKey(spec, args, (key) => {
      const entry = keyspace.get(key);
      if (entry !== undefined && !entry.isString) bytes += entry.valueBytes;
    });
    return bytes;
  }

  /** Whether the caller may run a command with these arguments; null: there is no such command. */
  mayRun(args: readonly string[]): boolean | null {
    const name = (args[0] as string).toLowerCase();
    const command = availableCommand(scriptCommand(name), this.shardApi.entry);
    if (name === "publish" || name === "spublish" || name === "wait" || this.isInspection(name))
      return this.#denialOf(BUILT_IN_COMMANDS[name], [name, args[1] ?? ""]) === null;
    if (command === undefined) return isRedisCommand(name) ? this.#rights.mayAll : null;
    return this.#denialOf(command.spec, args) === null;
  }

  /** `named`: `args` with the names that keys have in the database. */
  #refusalOf(command: ScriptCommand, args: readonly string[], named: readonly string[]): string | null {
    const { spec } = command;
    if (command.isForbidden) return NOT_ALLOWED;
    if (command.mayBlock && spec.mayWait?.(args) === true)
      return `ERR ${spec.name} command is not allowed with BLOCK option from scripts`;
    if (this.limits.isReadOnly && command.writes) return this.order.onCopy?.writeRefusal ?? READ_ONLY;
    return this.#checksUse ? this.refusalOfUse(command, args, named) : null;
  }

  /** Why a command that is allowed in this script cannot use its keys; null when it can. */
  protected refusalOfUse(
    command: ScriptCommand,
    args: readonly string[],
    named: readonly string[],
  ): string | null {
    const { spec } = command;
    if (this.order.execute !== undefined) return this.#denialOf(spec, args);
    if (command.concernsAllShards && this.shardApi.shardMap.count > 1) return this.leaveShard(spec.name);
    let refusal: string | null = null;
    if (command.hasOneKey) refusal = this.refusalOfPlace(named[1] as string);
    else
      forEachKey(spec, named, (key) => {
        refusal ??= this.refusalOfPlace(key);
      });
    return refusal ?? this.#denialOf(spec, args);
  }

  /**
   * Why a key cannot be used that lies elsewhere; null when it can. A script claims its whole shard, so every other claim that exists while
   * it runs is queued behind it and holds nothing.
   */
  protected refusalOfPlace(key: string): string | null {
    // Whoever was asked has found the shard by the keys that are declared.
    if (key !== this.order.keys[0] && this.shardApi.shardOf(key) !== this.order.shard) {
      if (this.#isUnbound) throw new WrongShard(this.shardApi.shardOf(key));
      return this.leaveShard(null);
    }
    this.#isUnbound = false;
    return null;
  }

  /** Ends the script, which then runs again across shards. It needs all shards for `command`, or another one for a key if that is null. */
  protected leaveShard(_command: string | null): string {
    throw new OtherShardsNeeded();
  }

  #denialOf(spec: CheckedCommand, args: readonly string[]): string | null {
    if (this.#rights.mayAll) return null;
    const missing = this.#rights.checkOf(spec)(args);
    return missing === null ? null : DENIED[missing.reason];
  }
}

/** V8 shares the characters of a longer string with its slices and concatenations. */
const SHARED_LENGTH_MIN = 13;
/** With more declared keys than this, copying a key is cheaper than finding it among them. */
const SEARCHED_KEYS_MAX = 16;

/** Ends a script that has done nothing yet, and whose first key lies elsewhere. It cannot catch this. */
export class WrongShard {
  /** Its error, where it cannot be sent on: in a transaction. */
  readonly parts: readonly Reply[];

  constructor(shard: number) {
    this.parts = ["^", shard, "-", ELSEWHERE];
  }
}

/** A command that was refused, or failed. */
export class ScriptFailure {
  readonly text: string;
  readonly outcome: "rejected" | "failed";

  constructor(text: string, outcome: "rejected" | "failed" = "rejected") {
    this.text = text;
    this.outcome = outcome;
  }
}

/** Returns the error for arguments of `bytes` in total that a server would refuse. A shard relies on that limit. */
function sizeRefusalOf(args: readonly string[], bytes: number): string | null {
  const tooLong = args.find(({ length }) => length > VALUE_BYTES_MAX);
  if (tooLong !== undefined) return valueTooLarge(tooLong.length);
  return bytes > COMMAND_BYTES_MAX ? valueTooLarge(bytes) : null;
}

/** Returns the error for the first key of `args` that a server would refuse. */
function refusalOfKeys(
  spec: CommandSpec,
  args: readonly string[],
  database: number,
  gate: VersionGate,
): string | null {
  let refusal: string | null = null;
  forEachKey(spec, args, (key) => {
    refusal ??= refusalOfKey(key, database, gate);
  });
  return refusal;
}

/**
 * Limits the growth of a script that began on a full shard. The script may always use the memory that it has freed. After it has removed or
 * moved data it may also use the reserve, so that a worker of a job queue can complete its job.
 * Needs `STORED_SINCE.removalsAtLimit`.
 */
class ScriptGrowthLimit {
  readonly #shard: ShardState;
  /** The size of the shard when the script began. */
  readonly #bytes: number;
  readonly #keys: number;
  #hasRemoved = false;

  constructor(shard: ShardState) {
    this.#shard = shard;
    this.#bytes = shard.accountedBytes;
    this.#keys = shard.keyspace.size;
  }

  /** Sets the limits for `command`, which the script is about to run. */
  limit({ spec, needsMemory }: ScriptCommand): void {
    const { accountedBytes, entry, entryMeter } = this.#shard;
    this.#hasRemoved ||= accountedBytes < this.#bytes || spec.inShard?.moves === true;
    const reserve = this.#hasRemoved || !needsMemory ? withReserve(entry.rules) : null;
    entryMeter.limitScript({
      bytesMax: Math.max(this.#bytes, reserve?.bytesMax ?? 0),
      keysMax: Math.max(this.#keys, reserve?.keysMax ?? 0),
    });
  }
}
