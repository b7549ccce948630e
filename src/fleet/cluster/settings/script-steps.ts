/** The step limit of scripts, as a shared setting of the kind `config`. Leaders write it into each log entry, so all replicas apply the same limit. */
import { SCRIPT_STEPS_DEFAULT, SCRIPT_STEPS_MAX } from "../../../foundation/base/limits.ts";
import type { ClusterMap } from "../cluster-map.ts";

export const SCRIPT_STEPS = "script-max-steps";

/** The valid step limits. A script blocks the nodes that run it, at the upper end for 30 to 60 s. */
export const SCRIPT_STEPS_RANGE = Object.freeze({ min: 1_000, max: 2_000_000_000 });

/** Parses a step limit. Returns null if `text` is invalid or out of range. */
export function parseScriptSteps(text: string): number | null {
  const steps = /^[0-9]+$/.test(text) ? Number(text) : 0;
  return steps >= SCRIPT_STEPS_RANGE.min && steps <= SCRIPT_STEPS_RANGE.max ? steps : null;
}

/** Returns the step limit that is in force. */
export function scriptStepsOf(map: ClusterMap | null): number {
  const text = map?.shared?.config.get(SCRIPT_STEPS);
  return (
    (text === undefined ? null : parseScriptSteps(text)) ??
    (map === null ? SCRIPT_STEPS_MAX : SCRIPT_STEPS_DEFAULT)
  );
}
