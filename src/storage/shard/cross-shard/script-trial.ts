/**
 * Runs a script in a workspace. If an operation must wait for a query, there are two options. The pass can continue on empty keys to
 * guess which others it needs; the script then restarts with the recorded replies of its earlier operations. Or the pass is suspended,
 * which needs the interpreter's slower mode. Restarts use a credit that grows with the round trips, so the total work stays linear.
 */
import type { ShardId } from "../../../foundation/base/ids.ts";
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

/** Credit for restarts, in steps: at first, and for each round trip that is made or saved by a guess. */
const INITIAL_CREDIT = 500_000;
const ROUND_TRIP_CREDIT = 5_000;
/** Estimates for a resumable pass: creating its engine, and replaying one operation. */
const RESUMABLE_PASS_STEPS = 250_000;
const REPLAYED_OPERATION_STEPS = 400;

/** Ends a run whose result will not be used. */
const ABANDONED = Symbol("abandoned");

type ScriptOp = RunScriptOp | CallFunctionOp;

/** The state that the passes of one script share. */
interface Progress {
  readonly replies: Reply[];
  credit: number;
  /** The keys that the previous pass has guessed, until they have been credited. */
  guessedKeys: Iterable<string>;
}

export class ScriptTrials {
  readonly #workspace: Workspace;
  /** A scratch state without keys, which meters the scripts. */
  readonly #host: ShardState;
  readonly #sources = new Map<string, string | null>();
  readonly #libraries = new Map<string, Library | ErrorReply>();
  /** Weighted steps of the scripts themselves. */
  steps = 0;
  /** The first key that the latest script has declared, or else used. */
  firstKey: string | undefined;

  constructor(workspace: Workspace) {
    this.#workspace = workspace;
    this.#host = createScratch(workspace.deps, workspace.deps.wallMs, workspace.deps.version);
  }

  *run(op: ScriptOp): Task<Reply> {
    this.firstKey = op.order.keys[0];
    const program = yield* this.#programOf(op);
    if (program instanceof ErrorReply) return program;
    const progress: Progress = { replies: [], credit: INITIAL_CREDIT, guessedKeys: [] };
    for (let isResumable = false; ; isResumable ||= progress.credit < 0) {
      const pass = new Pass(this.#workspace, progress);
      const result = yield* this.#runPass(pass, op.order, program, isResumable);
      const { steps, budget } = this.#host.entryMeter;
      this.steps += steps;
      if (!pass.isWaiting) return result;
      progress.credit -= steps / budget.blockingWeight + (isResumable ? RESUMABLE_PASS_STEPS : 0);
      progress.guessedKeys = pass.guessedKeys;
      yield* this.#workspace.copies.prefetch([...pass.guessedKeys]);
      yield* pass.wait();
    }
  }

  /** Runs the script once. The result has no meaning if the pass still waits. */
  *#runPass(pass: Pass, given: ScriptOrder, program: string | Library, isResumable: boolean): Task<Reply> {
    const host = this.#host;
    const { runner } = host;
    const order: ScriptOrder = {
      ...given,
      execute: (shard, step, canSuspend) => {
        this.firstKey ??= namedKeys(step as Step, this.#workspace.deps)[0];
        return pass.execute(shard, step, canSuspend);
      },
      copiedBytes: () => this.#workspace.copies.storedBytes,
    };
    host.beginEntry(host.entry.rules);
    try {
      if (!isResumable)
        return typeof program === "string"
          ? runner.run(host, order, program, 0)
          : runner.call(host, order, program, 0);
      const script = runner.runResumably(host, order, program);
      let next = script.next();
      for (; next.done !== true; next = script.next()) yield* pass.wait();
      return next.value;
    } catch (error) {
      if (error !== ABANDONED) throw error;
      return null;
    }
  }

  /** The source of the script, or the library of the function. */
  *#programOf(op: ScriptOp): Task<ErrorReply | string | Library> {
    const { runner } = this.#host;
    if (op.type === "run-script") {
      const source = op.source ?? (yield* this.#sourceOf(op));
      return source === null ? NO_SCRIPT : (runner.check(op.order.name, source, true) ?? source);
    }
    const source = yield* this.#sourceOf(op);
    if (source === null) return NO_FUNCTION;
    const library = this.#libraries.get(source) ?? runner.readLibrary(source);
    this.#libraries.set(source, library);
    return library;
  }

  /** Fetches the source from the shard on which the script would have started. It is confirmed during the commit, to save round trips. */
  *#sourceOf({ type, order: { name, shard } }: ScriptOp): Task<string | null> {
    const id = `${type} ${shard} ${name}`;
    if (!this.#sources.has(id)) {
      const query = { type: "script-source", name, isFunction: type === "call-function" } as const;
      const request = { shard: shard as ShardId, query };
      let [source] = yield [request];
      if (typeof source === "string") this.#workspace.assumptions.push({ ...request, reply: source });
      else [source] = yield [{ ...request, isFinal: true }];
      this.#sources.set(id, typeof source === "string" ? source : null);
    }
    return this.#sources.get(id) ?? null;
  }
}

/** One pass through a script. */
class Pass {
  readonly guessedKeys = new Set<string>();
  readonly #workspace: Workspace;
  readonly #progress: Progress;
  #waiting: { readonly task: Task<Reply>; readonly requests: readonly ShardRequest[] } | null = null;
  #replayed = 0;
  #fruitless = 0;
  #guesses: { readonly shard: ShardState; readonly cursors: ScanCursors } | null = null;

  constructor(workspace: Workspace, progress: Progress) {
    this.#workspace = workspace;
    this.#progress = progress;
  }

  /** Whether an operation has no reply yet. */
  get isWaiting(): boolean {
    return this.#waiting !== null;
  }

  /** @see ScriptOrder.execute */
  execute(shard: ShardId, given: ScriptStep, canSuspend: boolean): Reply | undefined {
    const step = given as Step;
    const { replies } = this.#progress;
    if (this.#waiting !== null) return this.#guess(step);
    if (this.#replayed === replies.length) {
      const task = this.#workspace.run(shard, step, true);
      const first = task.next();
      if (first.done !== true) {
        this.#waiting = { task, requests: first.value };
        this.#earnCredit();
        return canSuspend && !this.#isWorthGuessing(step) ? undefined : this.#guess(step);
      }
      replies.push(first.value);
    }
    return replies[this.#replayed++] ?? null;
  }

  /** Completes the operation that waits, and records its reply. */
  *wait(): Task<void> {
    if (this.#waiting === null) return;
    const { task, requests } = this.#waiting;
    let next = task.next(yield requests);
    while (next.done !== true) next = task.next(yield next.value);
    this.#progress.replies.push(next.value);
    this.#waiting = null;
  }

  #earnCredit(): void {
    const progress = this.#progress;
    progress.credit += ROUND_TRIP_CREDIT;
    for (const key of progress.guessedKeys)
      if (this.#workspace.copies.keys.get(key)?.isUsed === true) progress.credit += ROUND_TRIP_CREDIT;
    progress.guessedKeys = [];
  }

  #isWorthGuessing(step: Step): boolean {
    const { deps, copies } = this.#workspace;
    return (
      this.#progress.credit >= RESUMABLE_PASS_STEPS + this.#replayed * REPLAYED_OPERATION_STEPS &&
      namedKeys(step, deps).some((key) => !copies.keys.has(key) && !copies.isListed(key))
    );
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
    if (this.#guesses.shard.copiedBytes > GUESSED_BYTES_MAX) throw ABANDONED;
    return runStep(this.#guesses, step, 0);
  }
}
