/** Which faults, workloads and features a seed enables. */
import { Random } from "../foundation/base/random.ts";
import { FAULT_KINDS, type FaultKind } from "./fault-kind.ts";
import { FEATURES, REDIS_FEATURES } from "./mix/features.ts";
import type { RunOptions } from "./run-options.ts";

/** Fault kinds that were added later. They use a separate random source, so a seed that draws none of them keeps its history. */
const LATER_KINDS: ReadonlySet<FaultKind> = new Set([
  "late-network",
  "crash-loop",
  "founder-restart",
  "address-change",
  "resolver-failure",
  "shortage",
  "transactions",
  "collections",
  "locks",
  "waiting",
  "streams",
  "queues",
  "groups",
  "scripts",
  "computed-values",
  "impatient-calls",
  "feeds",
  "amplifying-writes",
  "changes",
  "read-replicas",
  "cross-shard",
  "reshard",
  "split",
  "rule-change",
  "overlap",
  ...FEATURES,
  "late-timers",
  "power-cut",
  "lost-log-end",
  "turnover",
  "recoveries",
  "joining-programs",
  "merge",
  "auto-shards",
  "slow-link",
  "stalls",
  "slow-member",
  "without-data",
  "restarting-joiner",
  "unequal-fleet",
  "publishing",
  "watched-deployment",
  "leases",
  "zone-outage",
  "shared-machines",
  "empty-return",
  "low-bandwidth",
  "key-leases",
  "memory-limit",
]);
const LATER_KINDS_SALT = 0x1a7e5;
/** The coin flips that must all succeed to enable a kind; default 1. Kinds that slow a run or weaken other checks need more. */
const COINS: Readonly<Partial<Record<FaultKind, number>>> = {
  eviction: 2,
  workers: 2,
  backups: 2,
  "auto-recovery": 3,
  "power-cut": 2,
  turnover: 3,
  recoveries: 2,
  "joining-programs": 3,
  "auto-shards": 2,
  "slow-member": 3,
  "without-data": 2,
  "restarting-joiner": 3,
  "unequal-fleet": 3,
  "watched-deployment": 3,
  "zone-outage": 4,
  "shared-machines": 4,
  "empty-return": 4,
};
/** With fewer nodes, two workers leave too few machines for the other faults, and no recovery has a majority of the system group. */
const LARGE_FLEET_NODES = 5;

/**
 * Draws the enabled fault kinds. It draws for every kind, even an excluded one, so that excluding one changes nothing else.
 * `late-network` needs simultaneous founding, and `founder-restart` a single founder. That founder restarts without a seed and is
 * found by its address, which rules out `address-change`.
 */
export function drawFaults(random: Random, { seed, faults, swarm, nodes }: RunOptions): readonly FaultKind[] {
  const later = new Random(Number(seed & 0xffff_ffffn) ^ LATER_KINDS_SALT, Number(seed >> 32n));
  const drawn = FAULT_KINDS.filter((kind) => {
    const heads = (LATER_KINDS.has(kind) ? later : random).nextBelow(2 ** (COINS[kind] ?? 1)) === 0;
    if ((kind === "workers" || kind === "auto-recovery") && nodes < LARGE_FLEET_NODES) return false;
    return faults.includes(kind) && (heads || !swarm);
  });
  const usesRedis = REDIS_FEATURES.some((kind) => drawn.includes(kind));
  const enabled = FAULT_KINDS.filter((kind) => (kind === "redis" ? usesRedis : drawn.includes(kind)));
  if (enabled.includes("simultaneous-founding")) return enabled.filter((kind) => kind !== "founder-restart");
  const moves = !enabled.includes("founder-restart");
  return enabled.filter((kind) => kind !== "late-network" && (moves || kind !== "address-change"));
}
