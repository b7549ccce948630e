/**
 * What a part of a transaction will answer, told when its keys are claimed and nothing is changed yet. So the caller need not wait until the part is
 * done: it is enough that the transaction is decided.
 *
 * That is only known where nothing but the claimed keys decides: they hold texts, which cost nothing to copy, and do not expire meanwhile.
 */
import { COMMAND_STEPS_MAX } from "../../base/limits.ts";
import type { Entry } from "../../store/keyspace.ts";
import { NO_GROWTH_LIMIT } from "../metering/entry-meter.ts";
import { leaseTakenBy } from "../ops/set.ts";
import { type Reply, replyBytes } from "../reply.ts";
import { ShardState } from "../shard-state.ts";
import { isPredictable, runSteps, type Step } from "./step.ts";

/** Of a value, and of all replies. What is larger is worked on once, when it is done. */
const PREDICTED_BYTES_MAX = 16 * 1024;
/** The meter cannot refuse a part whose replies were predicted, so only cheap parts are. */
const PREDICTED_STEPS_MAX = 1_000_000;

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
    this.#trial = new ShardState({ ...shard.options, changeHistoryMax: 1, changeHistoryBytesMax: 1 });
    this.#trial.mayOverfill = true;
  }

  /** The replies of `steps`, which concern `keys`, as long as nobody else changes these; null: nobody knows. Changes nothing. */
  replies(steps: readonly Step[], keys: readonly string[], index: number): readonly Reply[] | null {
    if (!steps.every(isPredictable)) return null;
    const { keyspace, locks } = this.#shard;
    if (
      locks.isActive &&
      steps.some(({ command }) => command?.type === "set" && leaseTakenBy(command) !== null)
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
    const isMetered = this.#shard.entryMeter.limits !== null;
    meter.beginEntry(isMetered ? NO_GROWTH_LIMIT : null);
    meter.beginCommand();
    const replies = runSteps(this.#trial, steps, index);
    for (const key of named) {
      const entry = tried.get(key);
      if (entry !== undefined) tried.remove(key, entry);
    }
    if (meter.steps > (isMetered ? PREDICTED_STEPS_MAX : COMMAND_STEPS_MAX)) return null;
    return replyBytes(replies) > PREDICTED_BYTES_MAX ? null : replies;
  }
}
