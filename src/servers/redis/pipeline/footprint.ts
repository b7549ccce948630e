/**
 * The one rule for the order of a connection's requests. Requests start in order of arrival, and each starts as soon as it conflicts with no
 * earlier request that is still running. The connection then sees what it would see if each request had waited for the one before.
 */
import type { ShardId } from "../../../foundation/base/ids.ts";

/**
 * How a request reaches its keys.
 * - `none`: it uses no keys.
 * - `log`: as one command in the log of their shard.
 * - `read`: as a linearizable read, which sees earlier commands of its connection and may see later ones.
 * - `local-read`: at a replica that may lack earlier commands.
 * - `multi-step`: by several steps, which all come after earlier commands. Two-phase commit is an example.
 * - `script`: as a command that is undone and sent again if it needs another shard. The next script runs on condition that it has run.
 * - `executor`: by cross-shard execution, which keeps the order within a key family.
 * - `unordered`: in a way that promises no order.
 * - `exclusive`: it blocks, or depends on all earlier requests, or changes how later ones run.
 */
export type Path =
  | "none"
  | "log"
  | "read"
  | "local-read"
  | "multi-step"
  | "script"
  | "executor"
  | "unordered"
  | "exclusive";

export interface Footprint<Keys = readonly string[]> {
  readonly path: Path;
  /** The shard or key family within which `path` keeps the order. null: requests with a common key are always within the same one. */
  readonly sequence: ShardId | string | null;
  /** The keys of the request. null means that they are unknown, so the request may use any key. */
  readonly keys: Keys | null;
}

export interface KeySet {
  includes(key: string): boolean;
}

export const NO_FOOTPRINT: Footprint = Object.freeze({ path: "none", sequence: null, keys: [] });
export const EXCLUSIVE: Footprint = Object.freeze({ path: "exclusive", sequence: null, keys: null });

/** Whether `later` must wait for the reply to `earlier`, which may also be the union of footprints with one path and sequence. */
export function conflicts(earlier: Footprint<KeySet>, later: Footprint): boolean {
  if (earlier.path === "exclusive" || later.path === "exclusive") return true;
  if (earlier.path === "none" || later.path === "none") return false;
  const isSameSequence = earlier.sequence === null || earlier.sequence === later.sequence;
  if (isSameSequence && keepsOrder(earlier.path, later.path)) return false;
  if (earlier.keys === null || later.keys === null) return true;
  for (const key of later.keys) if (earlier.keys.includes(key)) return true;
  return false;
}

/** Whether requests with a common key may run at the same time, because `later` cannot take effect first or neither writes. */
function keepsOrder(earlier: Path, later: Path): boolean {
  switch (earlier) {
    case "log":
      return later === "log" || later === "read" || later === "multi-step" || later === "script";
    case "read":
      // A local read could return an older value than the read before it.
      return later === "read";
    case "local-read":
      return later === "read" || later === "local-read";
    case "script":
    case "executor":
      return later === earlier;
    default:
      return false;
  }
}
