import type { Entry } from "../../store/keyspace.ts";
import { unlimitedRules } from "../current-entry.ts";
import { leaseTakenBy } from "../migration/key-based-locks.ts";
import { type Reply, replyBytes } from "../reply.ts";
import { NO_COMPONENTS, ShardState } from "../shard-state.ts";
import { isPredictable, runSteps, type Step } from "./step.ts";

/** Of a value, and of all replies. What is larger is worked on once, when it is done. */
const PREDICTED_BYTES_MAX = 16 * 1024;
const SOME_VERSION = 1;

/** Whether nothing but its value decides what becomes of a key, and that is quick to work on. */
function isSimple(entry: Entry | undefined): boolean {
  if (entry === undefined) return true;
  return entry.isString && entry.valueBytes <= PREDICTED_BYTES_MAX && !entry.hasExpiry;
}

export class Prediction {
  readonly #shard: ShardState;
  /** Where steps are tried out. It holds no keys in between. */
  readonly #trial: ShardState;

  constructor(shard: ShardState) {
    this.#shard = shard;
    this.#trial = new ShardState(
      { ...shard.options, changeHistoryMax: 1, changeHistoryBytesMax: 1 },
      () => NO_COMPONENTS,
    );
    this.#trial.mayOverfill = true;
  }

  /** The replies of `steps`, which concern `keys`, as long as nobody else changes these; null: nobody knows. Changes nothing. */
  replies(steps: readonly Step[], keys: readonly string[], index: number): readonly Reply[] | null {
    if (!steps.every(isPredictable)) return null;
    const { entry, keyspace, locks } = this.#shard;
    if (
      locks.isActive &&
      steps.some(
        ({ command }) => command?.type === "set" && leaseTakenBy(command, entry.rules.version) !== null,
      )
    )
      return null;
    const named = keys.length === 1 ? keys : [...new Set(keys)];
    if (!this.#shard.hasRoomFor(named.length)) return null;
    for (const key of named) if (!isSimple(keyspace.get(key))) return null;
    const { keyspace: tried } = this.#trial;
    for (const key of named) {
      const value = keyspace.get(key)?.value;
      if (value !== undefined) this.#trial.insert(key, value);
    }
    const { entryMeter: meter } = this.#trial;
    this.#trial.beginEntry(unlimitedRules(this.#shard.entry.rules.version));
    const replies = runSteps(this.#trial, steps, index);
    for (const key of named) {
      const entry = tried.get(key);
      if (entry !== undefined) tried.remove(key, entry);
    }
    if (meter.steps > meter.budget.predictedSteps) return null;
    return replyBytes(replies) > PREDICTED_BYTES_MAX
      ? null
      : replies.map((reply, at) => withoutVersion(steps[at], reply));
  }
}

/**
 * The reply of a SET has the key's new version, which nobody can predict. That of the trial counts the earlier predictions of this replica,
 * and would make the replies that sessions store differ between replicas.
 */
function withoutVersion(step: Step | undefined, reply: Reply): Reply {
  if (step?.command?.type !== "set") return reply;
  if (typeof reply === "number") return SOME_VERSION;
  return Array.isArray(reply) && reply[0] !== null ? [SOME_VERSION, reply[1]] : reply;
}
