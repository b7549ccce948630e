/**
 * The fields that `crema debug` copies from a node's responses. Archives get published, and a node may run any release, so a field that is
 * not listed here is left out. Never list one that can hold a key, a part of a key, a value or a secret.
 */
import { stateProblems } from "../src/control/status/health/status-problems.ts";
import type { ClusterStatus } from "../src/index.ts";
import { type Problem, problem } from "../src/servers/admin/problems.ts";

/** `true` copies a field whole. A nested list selects from an object, or from each element of an array. */
interface AllowList {
  readonly [field: string]: true | AllowList;
}

const fields = (names: string): AllowList => Object.fromEntries(names.split(" ").map((name) => [name, true]));

const GROUP: AllowList = {
  ...fields(
    "shard leader term commitIndex applyIndex voters unavailable standby learners joint wanted splitting",
  ),
  quarantined: fields("nodeId index reason"),
};

const STATUS: AllowList = {
  ...fields("nodeId clusterId clusterVersion mapVersion shardCount replicationFactor problems"),
  backup: fields("ageMs problem"),
  split: fields("target paused"),
  members: {
    ...fields("nodeId name state zone machineName weight address respPort httpPort self release"),
    worker: fields("machine number"),
    trouble: fields("kind reason"),
  },
  system: GROUP,
  shards: GROUP,
  differences: { name: true, values: fields("value nodes") },
  replica: fields("state sourceClusterId sourceAddresses lagMs position keys bytes stored problems"),
};

/** The node itself selects its `options`, because only it knows which are secret. */
const PROCESS = fields(
  "nodeId worker release nodeJs nodeJsFlags system processors memoryBytes heapBytesMax time uptimeSeconds options",
);

export function archivedStatus(status: ClusterStatus): ClusterStatus {
  const selected = select(status, STATUS) as ClusterStatus;
  if (selected.replica === undefined) return selected;
  // An empty list would mean that the replica holds all keys.
  const prefixes = status.replica?.prefixes.map(() => "left out") ?? [];
  return { ...selected, replica: { ...selected.replica, prefixes } };
}

/** Derives the problems from the fields of an archived status, which has no `problemList`. */
export function archivedProblems(status: ClusterStatus): readonly Problem[] {
  const reported = (status.problems ?? []).map((text) => problem("other", text));
  return status.replica === undefined ? [...reported, ...stateProblems(status)] : reported;
}

export function archivedProcess(facts: object): object {
  return select(facts, PROCESS) as object;
}

function select(value: unknown, allowed: true | AllowList): unknown {
  if (allowed === true || typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map((element) => select(element, allowed));
  const present = Object.entries(allowed).filter(([name]) => name in value);
  return Object.fromEntries(
    present.map(([name, nested]) => [name, select(Reflect.get(value, name), nested)]),
  );
}
