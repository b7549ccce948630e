/**
 * Runs a script in a workspace. The interpreter cannot pause, but scripts are deterministic: when an operation has to wait for a query, the script
 * is abandoned and later run again from its start, with the recorded replies of its earlier operations.
 */
import type { ShardId } from "../../base/ids.ts";
import type { CallFunctionOp } from "../ops/functions.ts";
import { NO_FUNCTION } from "../ops/functions.ts";
import { NO_SCRIPT, type RunScriptOp } from "../ops/scripts.ts";
import { ScanCursors } from "../queries/scan-cursors.ts";
import { ErrorReply, type Reply } from "../reply.ts";
import type { Library, ScriptOrder, ScriptStep } from "../scripts/script-runner.ts";
import type { ShardState } from "../shard-state.ts";
import { runStep, type Step } from "../transactions/step.ts";
import { createScratch } from "./scratch.ts";
import type { ShardRequest, Task } from "./task.ts";
import { namedKeys, type Workspace } from "./workspace.ts";

/** Guessing ends after this many operations in a row that name no new key, or with this many keys or written bytes. */
const FRUITLESS_GUESSES_MAX = 32;
const GUESSED_KEYS_MAX = 20_000;
const GUESSED_BYTES_MAX = 32 * 1024 * 1024;

/** Ends a run whose result will not be used. */
const ABANDONED = Symbol("abandoned");

type ScriptOp = RunScriptOp | CallFunctionOp;

export class ScriptTrials {
  readonly #workspace: Workspace;
  /** Holds no keys: it meters the scripts. */
  readonly #host: ShardState;
  readonly #sources = new Map<string, string | null>();
  readonly #libraries = new Map<string, Library | ErrorReply>();
  /** Weighted steps of the scripts themselves. */
  steps = 0;

  constructor(workspace: Workspace) {
    this.#workspace = workspace;
    this.#host = createScratch(workspace.deps, workspace.deps.wallMs, workspace.deps.version);
  }

  *run(op: ScriptOp): Task<Reply> {
    const start = yield* this.#starterOf(op);
    if (start instanceof ErrorReply) return start;
    const replies: Reply[] = [];
    for (;;) {
      const run = new Run(this.#workspace, replies);
      const result = this.#runOnce(start, {
        ...op.order,
        execute: (shard, step) => run.execute(shard, step),
      });
      if (run.paused === null) return result;
      yield* this.#workspace.copies.prefetch([...run.guessedKeys]);
      const { task, requests } = run.paused;
      let next = task.next(yield requests);
      while (next.done !== true) next = task.next(yield next.value);
      replies.push(next.value);
    }
  }

  #runOnce(start: (order: ScriptOrder) => Reply, order: ScriptOrder): Reply {
    const meter = this.#host.entryMeter;
    this.#host.beginEntry(this.#host.entry.rules);
    try {
      return start(order);
    } catch (error) {
      if (error !== ABANDONED) throw error;
      return null;
    } finally {
      this.steps += meter.steps;
    }
  }

  *#starterOf(op: ScriptOp): Task<ErrorReply | ((order: ScriptOrder) => Reply)> {
    const host = this.#host;
    const { runner } = host;
    if (op.type === "run-script") {
      const source = op.source ?? (yield* this.#sourceOf(op));
      if (source === null) return NO_SCRIPT;
      return runner.check(op.order.name, source, true) ?? ((order) => runner.run(host, order, source, 0));
    }
    const source = yield* this.#sourceOf(op);
    if (source === null) return NO_FUNCTION;
    const library = this.#libraries.get(source) ?? runner.readLibrary(source);
    this.#libraries.set(source, library);
    return library instanceof ErrorReply ? library : (order) => runner.call(host, order, library, 0);
  }

  /** Asks the shard on which the script would have started. */
  *#sourceOf({ type, order: { name, shard } }: ScriptOp): Task<string | null> {
    const id = `${type} ${shard} ${name}`;
    if (!this.#sources.has(id)) {
      const query = { type: "script-source", name, isFunction: type === "call-function" } as const;
      const [source] = yield [{ shard: shard as ShardId, query, isFinal: true }];
      this.#sources.set(id, typeof source === "string" ? source : null);
    }
    return this.#sources.get(id) ?? null;
  }
}

/** One pass through a script. After the first operation that has to wait, it continues on empty keys to find out which it will need. */
class Run {
  paused: { readonly task: Task<Reply>; readonly requests: readonly ShardRequest[] } | null = null;
  readonly guessedKeys = new Set<string>();
  readonly #workspace: Workspace;
  readonly #replies: Reply[];
  #replayed = 0;
  #fruitless = 0;
  #guesses: { readonly shard: ShardState; readonly cursors: ScanCursors } | null = null;

  /** Adds to `replies`. */
  constructor(workspace: Workspace, replies: Reply[]) {
    this.#workspace = workspace;
    this.#replies = replies;
  }

  execute(shard: ShardId, given: ScriptStep): Reply {
    const step = given as Step;
    if (this.paused !== null) return this.#guess(step);
    if (this.#replayed === this.#replies.length) {
      const task = this.#workspace.run(shard, step, true);
      const first = task.next();
      if (first.done !== true) {
        this.paused = { task, requests: first.value };
        return this.#guess(step);
      }
      this.#replies.push(first.value);
    }
    return this.#replies[this.#replayed++] ?? null;
  }

  #guess(step: Step): Reply {
    const { deps, copies } = this.#workspace;
    const keys = namedKeys(step, deps);
    const { size } = this.guessedKeys;
    for (const key of keys) if (key !== "" && !copies.keys.has(key)) this.guessedKeys.add(key);
    this.#fruitless = this.guessedKeys.size > size ? 0 : this.#fruitless + 1;
    const isOver = this.#fruitless > FRUITLESS_GUESSES_MAX || this.guessedKeys.size > GUESSED_KEYS_MAX;
    // If the script waits for something other than a missing key, guesses would hardly find one.
    if (isOver || keys.length === 0 || this.guessedKeys.size === 0) throw ABANDONED;
    this.#guesses ??= { shard: createScratch(deps, deps.wallMs, deps.version), cursors: new ScanCursors() };
    if (this.#guesses.shard.keyspace.accountedBytes > GUESSED_BYTES_MAX) throw ABANDONED;
    return runStep(this.#guesses, step, 0);
  }
}
