/** One attempt to run commands, scripts and transactions one after the other, on copies of their keys. It changes no shard. */

import type { Message } from "../../../foundation/base/message.ts";
import { isLimitReply, LimitExceeded } from "../metering/limit-replies.ts";
import type { ErrorReply, Reply } from "../reply.ts";
import { hasMessages, moveMessages } from "../scripts/script-messages.ts";
import type { TransactionCondition, TransactionStep } from "../shard-api.ts";
import { extraTimeMs } from "../transactions/extra-time.ts";
import { firstKeyOf } from "../transactions/step.ts";
import { ScriptTrials } from "./script-trial.ts";
import type { Assumption, Task } from "./task.ts";
import { namedKeys, type PlannedPart, Workspace, type WorkspaceDeps } from "./workspace.ts";

/** A share of a trial is about 40 ms of work, or this many written bytes. */
const STEPS_MAX = 2_000_000;
/** A large job that writes pauses after this many of its keys or steps. Its commit detects what has changed meanwhile. */
export const ITEMS_PER_TURN = 2_048;
const WRITTEN_BYTES_MAX = 1024 * 1024;

export interface Job {
  readonly steps: readonly TransactionStep[];
  readonly conditions: readonly TransactionCondition[];
}

export class Trial {
  readonly #workspace: Workspace;
  #scripts: ScriptTrials | null = null;

  constructor(deps: WorkspaceDeps) {
    this.#workspace = new Workspace(deps);
  }

  /** The work so far, in shares that one turn of the event loop has time for. */
  get shares(): number {
    const { steps, writtenBytes } = this.#workspace;
    return Math.max((steps + (this.#scripts?.steps ?? 0)) / STEPS_MAX, writtenBytes / WRITTEN_BYTES_MAX);
  }

  /** Whether the writes so far may use the reserve of a full node. */
  get usesReserve(): boolean {
    return this.#workspace.growthLimit.usesReserve;
  }

  get publishes(): boolean {
    return this.#workspace.publishes;
  }

  get assumptions(): readonly Assumption[] {
    return this.#workspace.assumptions;
  }

  /** The deadline extension for the size of this trial, including `otherMs` for its queries. */
  extraMs(otherMs: number): number {
    const { operations, writtenBytes, copies } = this.#workspace;
    return extraTimeMs(operations, writtenBytes + copies.receivedBytes, otherMs);
  }

  prefetch(keys: readonly string[]): Task<void> {
    return this.#workspace.copies.prefetch(keys);
  }

  /**
   * Returns the replies of the steps, or null if a condition does not hold. Conditions are about the stored keys, so only the first job may have
   * any. Throws {@link LimitExceeded} if a job that may write exceeds a limit. After an exception the trial must be discarded.
   */
  *run({ steps, conditions }: Job): Task<readonly Reply[] | null> {
    const workspace = this.#workspace;
    yield* workspace.copies.use(conditions.map(({ key }) => key));
    for (const { key, version, expiresAtMs } of conditions) {
      const copied = workspace.copies.keys.get(key);
      if (copied?.version !== version || (expiresAtMs ?? copied.expiresAtMs) !== copied.expiresAtMs)
        return null;
    }
    if (!(yield* workspace.copies.requireMarks(conditions))) return null;
    const mayWrite = workspace.deps.growthBytesMax > 0 && steps.some(({ command }) => command !== null);
    const replies: Reply[] = [];
    workspace.growthLimit.beginJob();
    for (const step of steps) {
      const { shard, command } = step;
      if (command?.type === "run-script" || command?.type === "call-function") {
        this.#scripts ??= new ScriptTrials(workspace);
        workspace.growthLimit.isShortOfMemory = command.order.isShortOfMemory === true;
        replies.push(yield* this.#logMessages(yield* this.#scripts.run(command), steps));
        workspace.growthLimit.isShortOfMemory = false;
      } else replies.push(yield* workspace.run(shard, step, false));
      const reply = replies.at(-1) ?? null;
      if (mayWrite && isLimitReply(reply)) throw new LimitExceeded(reply as ErrorReply);
      if (mayWrite && replies.length % ITEMS_PER_TURN === 0) yield [];
    }
    return replies;
  }

  /** Plans a step for each message in the `result` of a script, on the shard of the first key of its job. Returns the script's reply. */
  *#logMessages(result: Reply, steps: Job["steps"]): Task<Reply> {
    const { commands, source } = this.#workspace.deps;
    if (!hasMessages(result)) return result;
    const key = firstKeyOf(steps, commands) ?? this.#scripts?.firstKey;
    if (key === undefined) return result;
    const shard = source.shardMap.shardOf(key);
    const messages: Message[] = [];
    const reply = moveMessages(result, shard, (message) => messages.push(message));
    for (const message of messages)
      yield* this.#workspace.run(shard, { command: { type: "publish", key, ...message }, query: null }, true);
    return reply;
  }

  /** Returns the conditions and steps that each shard must apply to commit all jobs so far. */
  parts(): PlannedPart[] {
    return this.#workspace.parts();
  }
}

/** The keys that `job` declares. It may use others too. */
export function declaredKeys({ steps, conditions }: Job, deps: Pick<WorkspaceDeps, "commands">): string[] {
  return [...conditions.map(({ key }) => key), ...steps.flatMap((step) => namedKeys(step, deps))];
}
