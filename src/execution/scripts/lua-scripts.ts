/**
 * Runs scripts and functions of Redis clients on a shard. All replicas run the same one at the same index of the log, and have the same result.
 */
// @public

import { keyOf } from "../../foundation/base/databases.ts";
import {
  COMMAND_BYTES_MAX,
  SCRIPT_MEMORY_BYTES_MAX,
  SCRIPT_TOKENS_MAX,
} from "../../foundation/base/limits.ts";
import { STORED_SINCE } from "../../foundation/base/stored-versions.ts";
import { type HashModulo, ShardMapCache } from "../../foundation/sharding/shard-map.ts";
import type { EntryMeter } from "../../storage/shard/metering/entry-meter.ts";
import { LimitExceeded, rolledBack } from "../../storage/shard/metering/limit-replies.ts";
import { compileSteps } from "../../storage/shard/metering/prices.ts";
import { ErrorReply, NEEDS_OTHER_SHARDS, type Reply, refusal } from "../../storage/shard/reply.ts";
import type { Library, ScriptOrder, ScriptRunner } from "../../storage/shard/scripts/script-runner.ts";
import { hasOpenJournal, UndoJournal } from "../../storage/shard/scripts/undo-journal.ts";
import type { ShardState } from "../../storage/shard/shard-state.ts";
import { detached } from "../../storage/store/flat-string.ts";
import { LuaEngine, type RunLimits, type Script } from "../lua/engine.ts";
import { ResumableEngine } from "../lua/resumable-engine.ts";
import { LimitError } from "../lua/runtime/lua-error.ts";
import { LuaTable, type LuaValue } from "../lua/runtime/value.ts";
import { Lexer } from "../lua/syntax/lexer.ts";
import { LuaSyntaxError } from "../lua/syntax/syntax-error.ts";
import { CallCounts } from "./call-report.ts";
import { CompiledCache } from "./compiled-cache.ts";
import { LibraryState } from "./library-state.ts";
import { LuaLibraries } from "./lua-libraries.ts";
import { OlderScriptRun } from "./migration/older-script-run.ts";
import { type CurrentScript, redisLibrary, resumableRedisCalls } from "./redis-library.ts";
import { failureTextOf, returnedErrorOf } from "./script-error.ts";
import { type ScriptFeatures, scriptFeaturesOf } from "./script-features.ts";
import { ScriptResult } from "./script-result.ts";
import { ScriptRights } from "./script-rights.ts";
import { ScriptRun, WrongShard } from "./script-run.ts";
import { OtherShardsNeeded, ScriptShardApi } from "./script-shard-api.ts";
import { headerOf, readHeader, type ScriptHeader } from "./shebang.ts";

const CHUNK = "user_script";
/** Compiled scripts that are kept. Others are compiled again, which changes nothing but the time it takes. */
const COMPILED_MAX = 500;
/** The parsed rights of this many users are kept, because scripts of different users alternate in a log. */
const RIGHTS_MAX = 32;

const RESULT_TOO_LARGE = `ERR the result of the script is too large: it may have ${COMMAND_BYTES_MAX} bytes`;
const SHORT_OF_MEMORY = refusal(
  "OOM allow-oom flag is not set on the script, can not run it when used memory > 'maxmemory'",
);
const MAY_WRITE = refusal("ERR Can not execute a script with write flag using *_ro command.");

interface Compiled {
  readonly script: Script;
  readonly header: ScriptHeader;
  readonly counts: CallCounts;
}

interface Tools {
  readonly engine: LuaEngine;
  readonly libraries: LuaLibraries;
}

/** A run whose meter and journal are open. */
interface Started {
  /** What errors call the script. */
  readonly name: string;
  readonly limits: RunLimits;
  readonly tools: Tools;
  /** Turns what `body` returns or throws into the reply, and ends the run. */
  finish(body: () => LuaValue): Reply;
}

/** One serves all shards of a node. */
export class LuaScripts implements ScriptRunner<ShardState> {
  readonly hashModulo: HashModulo;
  readonly #shardMaps: ShardMapCache;
  /** Made for the first script: most nodes never get one. */
  #tools: Tools | null = null;
  readonly #compiled = new CompiledCache<Compiled | ErrorReply>(COMPILED_MAX);
  /** The one that was asked for last: each is checked before it runs, and clients repeat themselves. */
  #latest: { readonly name: string; readonly compiled: Compiled | ErrorReply } | null = null;
  readonly #sizes = new ScriptSizes();
  readonly #current: { run: ScriptRun | null } = { run: null };
  /** The features of the last script. */
  #features: ScriptFeatures | null = null;
  #rights = new ScriptRights("");
  readonly #knownRights = new CompiledCache<ScriptRights>(RIGHTS_MAX);
  readonly #functionCounts = new CallCounts();
  readonly #onProgress: () => void;

  /** `onProgress` is called every few milliseconds while a long script runs. */
  constructor(hashModulo: HashModulo, onProgress: () => void = () => {}) {
    this.#onProgress = onProgress;
    this.hashModulo = hashModulo;
    this.#shardMaps = new ShardMapCache(hashModulo);
  }

  check(name: string, source: string, isMetered = false): ErrorReply | null {
    const tooLarge = isMetered ? this.#sizes.refusalOf(name, source) : null;
    if (tooLarge !== null) return tooLarge;
    const compiled = this.#compile(name, source);
    return compiled instanceof ErrorReply ? compiled : null;
  }

  run(shard: ShardState, order: ScriptOrder, source: string, index: number): Reply {
    const compiled = this.#compile(order.name, source);
    if (compiled instanceof ErrorReply) return compiled;
    const started = this.#start(shard, order, compiled, index, order.name);
    if (started instanceof ErrorReply) return started;
    return started.finish(() =>
      started.tools.engine.run(compiled.script, variablesOf(order), started.limits, order.seed),
    );
  }

  readLibrary(source: string, meter: EntryMeter | null = null): Library | ErrorReply {
    const isMetered = meter?.entry.allows(STORED_SINCE.meteredEntries) === true;
    const refused =
      meter?.charge(compileSteps(source)) ?? (isMetered ? this.#sizes.refusalOf(source, source) : null);
    if (refused !== null) return refused;
    const { libraries } = this.#readyTools();
    const stepsBefore = libraries.steps;
    // A snapshot must yield the same functions as the entry that loaded the library, whose version it does not record.
    libraries.useVersion(false);
    let library = libraries.read(source, isMetered);
    if (
      library instanceof ErrorReply &&
      source.includes("REDIS_VERSION") &&
      meter?.entry.allows(STORED_SINCE.scriptInspection) !== false
    ) {
      libraries.useVersion(true);
      library = libraries.read(source, isMetered);
    }
    // One library is limited by its own steps. The charge limits how many a command may load.
    return meter?.charge(libraries.steps - stepsBefore) ?? library;
  }

  call(shard: ShardState, order: ScriptOrder, library: Library, index: number): Reply {
    const started = this.#startFunction(shard, order, library, index);
    if (started instanceof ErrorReply) return started;
    const isConstant = shard.entry.allows(STORED_SINCE.constantLibraries);
    return started.finish(() =>
      started.tools.libraries.call(library.source, started.name, order, started.limits, isConstant),
    );
  }

  runResumably(
    shard: ShardState,
    order: ScriptOrder,
    program: string | Library,
  ): Generator<undefined, Reply> {
    return new LuaScripts(this.hashModulo, this.#onProgress).#runAlone(shard, order, program);
  }

  /** For an instance that runs nothing else. */
  *#runAlone(shard: ShardState, order: ScriptOrder, program: string | Library): Generator<undefined, Reply> {
    const current = this.#current as CurrentScript;
    const engine = new ResumableEngine(
      { redis: redisLibrary(current) },
      { redis: resumableRedisCalls(current) },
    );
    const { libraries } = this.#useEngine(engine);
    const variables = variablesOf(order);
    if (typeof program !== "string")
      return yield* finishResumably(
        this.#startFunction(shard, order, program, 0),
        function* ({ name, limits }) {
          const callback = libraries.find(program.source, name, limits, order.seed);
          if (callback === undefined) return undefined;
          const state = shard.entry.allows(STORED_SINCE.constantLibraries)
            ? new LibraryState(callback)
            : null;
          const result = yield* engine.callResumably(callback, [variables.KEYS, variables.ARGV]);
          state?.requireUnchanged();
          return result;
        },
      );
    const compiled = this.#compileNew(program);
    if (compiled instanceof ErrorReply) return compiled;
    return yield* finishResumably(this.#start(shard, order, compiled, 0, order.name), ({ limits }) =>
      engine.runResumably(compiled.script, variables, limits, order.seed),
    );
  }

  #startFunction(
    shard: ShardState,
    order: ScriptOrder,
    { functions }: Library,
    index: number,
  ): Started | ErrorReply {
    const called =
      functions.find(({ name }) => name === order.name) ??
      functions.find(({ name }) => name.toLowerCase() === order.name.toLowerCase());
    const header = headerOf(new Set(called?.flags));
    if (order.isReadOnly && !header.isReadOnly) return MAY_WRITE;
    return this.#start(
      shard,
      order,
      { header, counts: this.#functionCounts },
      index,
      called?.name ?? order.name,
    );
  }

  #start(
    shard: ShardState,
    order: ScriptOrder,
    { header, counts }: Omit<Compiled, "script">,
    index: number,
    name: string,
  ): Started | ErrorReply {
    const meter = shard.entryMeter;
    const refused = meter.refusalOfScript();
    if (refused !== null) return refused;
    const isShort = order.isShortOfMemory === true || meter.isShardFull;
    if (isShort && header.whenShortOfMemory === "refused") return SHORT_OF_MEMORY;
    const limits = {
      isReadOnly: order.isReadOnly || header.isReadOnly || order.onCopy !== undefined,
      mayGrow: !isShort || header.whenShortOfMemory === "runs",
    };
    if (this.#rights.text !== order.rights) this.#rights = this.#parseRights(order.rights);
    const tools = this.#readyTools();
    if (this.#features?.version !== shard.entry.rules.version) this.#features = scriptFeaturesOf(shard);
    const features = this.#features;
    tools.libraries.useVersion(features.reportsCurrentVersion);
    const shardApi = new ScriptShardApi(
      shard,
      order,
      index,
      this.#shardMaps,
      tools.engine.interpreter,
      features,
    );
    const Run = features.isOlder ? OlderScriptRun : ScriptRun;
    const run = new Run(order, limits, shardApi, this.#rights, counts);
    this.#current.run = run;
    const result = new ScriptResult(run);
    const { interpreter } = tools.engine;
    const { isAtomic, isMetered } = features;
    // A transaction has a journal of its own, and cannot move to another shard. A trial is discarded instead of undone.
    const isInTransaction = hasOpenJournal(shard);
    const writesDirectly = !isInTransaction && !limits.isReadOnly && order.execute === undefined;
    const mayBeUndone = isAtomic || (order.shardCount > 1 && features.mayLeaveShard);
    let journal = writesDirectly && mayBeUndone ? new UndoJournal(shard) : null;
    const undo = (reply: ErrorReply): ErrorReply => {
      journal?.rollBack();
      journal = null;
      return reply;
    };
    const { scriptSteps } = meter.budget;
    meter.beginScript(interpreter, argumentBytesOf(order), order.keys.length);
    const finish = (body: () => LuaValue): Reply => {
      try {
        const value = body();
        result.begin(returnedErrorOf(value));
        result.add(value);
        if (result.bytes <= COMMAND_BYTES_MAX) return result.parts;
        return isAtomic
          ? undo(rolledBack(RESULT_TOO_LARGE))
          : refusal(`${RESULT_TOO_LARGE}. What the script wrote stays`);
      } catch (error) {
        if (error instanceof WrongShard && !isInTransaction) return error.parts;
        if (error instanceof WrongShard || error instanceof OtherShardsNeeded)
          return undo(NEEDS_OTHER_SHARDS);
        if (error instanceof LimitExceeded) return undo(error.reply);
        const hint =
          isAtomic && interpreter.steps < 0 ? ` The cluster setting script-max-steps is ${scriptSteps}` : "";
        const text = failureTextOf(error, name) + hint;
        if (isAtomic && (error instanceof LimitError || interpreter.hasOverflowed))
          return undo(rolledBack(text));
        const isSilent = run.messages.length === 0 && run.sleepMs === 0 && run.report?.isEmpty !== false;
        if (isSilent) return refusal(text);
        result.begin(text);
        result.fail(text);
        return result.parts;
      } finally {
        this.#current.run = null;
        journal?.commit();
        const steps = scriptSteps - Math.max(0, interpreter.steps) + result.parts.length;
        meter.endScript(steps);
        shard.scriptCosts.note(name, steps);
      }
    };
    return { name, limits: { steps: scriptSteps, bytes: SCRIPT_MEMORY_BYTES_MAX, isMetered }, tools, finish };
  }

  #parseRights(text: string): ScriptRights {
    const known = this.#knownRights.get(text);
    if (known !== undefined) return known;
    const rights = new ScriptRights(detached(text));
    this.#knownRights.add(rights.text, rights, text, 0);
    return rights;
  }

  #readyTools(): Tools {
    return (
      this.#tools ?? this.#useEngine(new LuaEngine({ redis: redisLibrary(this.#current as CurrentScript) }))
    );
  }

  #useEngine(engine: LuaEngine): Tools {
    engine.interpreter.onProgress = this.#onProgress;
    this.#tools = { engine, libraries: new LuaLibraries(engine) };
    return this.#tools;
  }

  #compile(name: string, source: string): Compiled | ErrorReply {
    if (this.#latest?.name !== name) this.#latest = { name, compiled: this.#find(name, source) };
    return this.#latest.compiled;
  }

  #find(name: string, source: string): Compiled | ErrorReply {
    const known = this.#compiled.get(name);
    if (known !== undefined) return known;
    const compiled = this.#compileNew(source);
    this.#compiled.add(
      name,
      compiled,
      source,
      compiled instanceof ErrorReply ? 0 : compiled.script.code.nodes,
    );
    return compiled;
  }

  #compileNew(source: string): Compiled | ErrorReply {
    const header = readHeader(source);
    if (typeof header === "string") return refusal(header);
    try {
      return { script: this.#readyTools().engine.compile(source, CHUNK), header, counts: new CallCounts() };
    } catch (error) {
      if (error instanceof LuaSyntaxError) {
        return refusal(`ERR Error compiling script (new function): ${error.message}`);
      }
      throw error;
    }
  }
}

function* finishResumably(
  started: Started | ErrorReply,
  body: (started: Started) => Generator<undefined, LuaValue>,
): Generator<undefined, Reply> {
  if (started instanceof ErrorReply) return started;
  let value: LuaValue;
  try {
    value = yield* body(started);
  } catch (error) {
    return started.finish(() => {
      throw error;
    });
  }
  return started.finish(() => value);
}

function variablesOf({ keys, args }: ScriptOrder): Record<"KEYS" | "ARGV", LuaTable> {
  return { KEYS: new LuaTable(keys.map(keyOf)), ARGV: new LuaTable([...args]) };
}

function argumentBytesOf({ keys, args }: ScriptOrder): number {
  let bytes = 0;
  for (const { length } of keys) bytes += length;
  for (const { length } of args) bytes += length;
  return bytes;
}

const TOO_MANY_TOKENS = refusal(`ERR the script is too large: it may have ${SCRIPT_TOKENS_MAX} tokens`);
const KNOWN_MAX = 100;

/** Refuses a text whose compiled form would take too much memory, without compiling it. */
class ScriptSizes {
  readonly #known = new CompiledCache<ErrorReply | null>(KNOWN_MAX);

  /** `key` identifies the source. */
  refusalOf(key: string, source: string): ErrorReply | null {
    if (source.length <= SCRIPT_TOKENS_MAX) return null;
    const known = this.#known.get(key);
    if (known !== undefined) return known;
    const refused = hasTooManyTokens(source) ? TOO_MANY_TOKENS : null;
    this.#known.add(key, refused, source, 0);
    return refused;
  }
}

function hasTooManyTokens(source: string): boolean {
  const lexer = new Lexer(source, "");
  try {
    for (let count = 0; count <= SCRIPT_TOKENS_MAX; count++)
      if (lexer.next().kind === "end of text") return false;
    return true;
  } catch (error) {
    // The parser stops at the same place at the latest, and reports the error.
    if (error instanceof LuaSyntaxError) return false;
    throw error;
  }
}
