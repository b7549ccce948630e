/** A private shard state in which commands run on copies of keys. Its machine time is fixed, in milliseconds since 1970. */
import { Hash } from "../../store/collections/hash.ts";
import { UNTOLD } from "../change.ts";
import { unlimitedRules } from "../current-entry.ts";
import type { ShardCommands } from "../execution/command-table.ts";
import { type CacheOptions, DEFAULT_CACHE_OPTIONS } from "../options.ts";
import type { ScriptRunner } from "../scripts/script-runner.ts";
import { NO_COMPONENTS, type ShardComponents, ShardState } from "../shard-state.ts";
import type { KeyCopy } from "./key-copy.ts";

const OPTIONS = Object.freeze({ ...DEFAULT_CACHE_OPTIONS, changeHistoryMax: 1, changeHistoryBytesMax: 1 });

export interface Interpreters {
  readonly commands: ShardCommands;
  readonly runner: ScriptRunner<ShardState>;
  /** The cluster's `script-max-steps`. Absent: the default. */
  readonly scriptSteps?: number;
  readonly onProgress?: CacheOptions["onProgress"];
}

/** Creates a scratch state. All operations in it share the step budget of one command. */
export function createScratch(interpreters: Interpreters, wallMs: number, version: number): ShardState {
  return createScratchWith(interpreters, wallMs, version, () => NO_COMPONENTS);
}

/** {@link createScratch} with components of its own. */
export function createScratchWith<Components extends ShardComponents>(
  { commands, runner, scriptSteps, onProgress = OPTIONS.onProgress }: Interpreters,
  wallMs: number,
  version: number,
  createComponents: (shard: ShardState) => Components,
): ShardState<Components> {
  const scratch = new ShardState({ ...OPTIONS, onProgress }, createComponents, null, runner, commands);
  scratch.machineTimeMs = wallMs;
  scratch.clockMarks = { atMs: wallMs, epochMs: 0, nodes: [] };
  scratch.beginEntry(unlimitedRules(version, scriptSteps));
  return scratch;
}

/** Shifts the deadlines of hash fields, so that they keep their remaining time even if this node's clock differs. */
export function alignFields(scratch: ShardState, { value, copiedAtMs }: KeyCopy): void {
  if (value instanceof Hash) value.shiftDeadlines(scratch.machineTimeMs - copiedAtMs);
}

/** Inserts `copy` into `scratch`, which must not contain `key` yet. */
export function loadCopy(scratch: ShardState, key: string, copy: KeyCopy): void {
  const { value, remainingMs, momentMs } = copy;
  if (value === null) return;
  alignFields(scratch, copy);
  const entry = scratch.insert(key, value, UNTOLD, true);
  if (remainingMs >= 0)
    scratch.setExpiry(key, entry, scratch.machineTimeMs + Math.max(1, Math.ceil(remainingMs)), momentMs);
}
