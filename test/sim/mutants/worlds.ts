/**
 * The worlds that mutants are hunted in: small, short and rough, each with the faults that one family of bugs needs, so that
 * a bug shows within few seeds. The product as it is must live through the same seeds of each; that is the control.
 */

import { FAULT_KINDS } from "../../../src/sim/fault-kind.ts";
import type { RunOptions } from "../../../src/sim/run-options.ts";

export type WorldOptions = Partial<Omit<RunOptions, "seed">>;

export interface World {
  /** A script that is played instead of a storm, for bugs that break a bound in it. It needs no options. */
  readonly scenario?: string;
  readonly options: WorldOptions;
  /** Seeds that are run here for each that is asked for: where they are cheap and bugs are rare. */
  readonly patience: number;
}

const SMALL: WorldOptions = {
  nodes: 5,
  shards: 1,
  clients: 30,
  chaosMs: 15_000,
  storage: "memory",
  swarm: false,
};

const EPISODE: WorldOptions = { ...SMALL, nodes: 3, shards: 2, clients: 1, chaosMs: 1_000, storage: "disk" };
/** Drills found their own cluster, so the run before them is as small as possible. */
const DRILL: WorldOptions = { ...EPISODE, nodes: 1, shards: 1, clients: 0, chaosMs: 0, storage: "either" };

export const WORLDS: Readonly<Record<string, World>> = Object.freeze({
  /** Nodes without a replica read in their zone, while links break and replicas fall behind. */
  zones: {
    patience: 1,
    options: {
      ...SMALL,
      nodes: 6,
      zones: 3,
      chaosMs: 15_000,
      faults: ["partition", "one-way-partition", "stream-stall", "heavy-tail"],
    },
  },
  /** Ways break, messages are late and processes stand still; nobody comes or goes. */
  partitions: {
    patience: 1,
    options: {
      ...SMALL,
      chaosMs: 30_000,
      faults: [
        "partition",
        "one-way-partition",
        "bridge-partition",
        "isolation",
        "stream-stall",
        "heavy-tail",
        "pause",
      ],
    },
  },
  /** The same where everybody votes in every group, so that leaders follow one another and logs part often. */
  elections: {
    patience: 1,
    options: {
      ...SMALL,
      shards: 3,
      replicationFactor: 5,
      chaosMs: 40_000,
      faults: ["partition", "bridge-partition", "isolation", "stream-stall", "heavy-tail", "pause"],
    },
  },
  /** Machines come, go and die, so that replicas move all the time; ways break meanwhile. */
  churn: {
    patience: 3,
    options: {
      ...SMALL,
      shards: 6,
      chaosMs: 25_000,
      faults: [
        "join",
        "leave",
        "drain",
        "crash",
        "machine-loss",
        "partition",
        "isolation",
        "stream-stall",
        "pause",
      ],
    },
  },
  /** Clients run transactions over all shards while machines fail and ways break. */
  transactions: {
    patience: 2,
    options: {
      ...SMALL,
      shards: 4,
      clients: 4,
      chaosMs: 20_000,
      faults: ["transactions", "partition", "isolation", "crash", "pause", "heavy-tail"],
    },
  },
  /** Clients fill and empty collections while machines fail and others take their place. */
  collections: {
    patience: 2,
    options: {
      ...SMALL,
      shards: 4,
      clients: 2,
      chaosMs: 20_000,
      faults: ["collections", "partition", "isolation", "crash", "pause", "join", "leave"],
    },
  },
  /** Clients multiply data on nodes that have little memory. */
  amplifying: {
    patience: 3,
    options: {
      ...SMALL,
      nodes: 3,
      clients: 1,
      chaosMs: 10_000,
      limits: "small",
      faults: ["amplifying-writes", "crash"],
    },
  },
  /** Clients wait for elements of lists, and read a stream as a group, while machines fail. */
  queues: {
    patience: 2,
    options: {
      ...SMALL,
      shards: 2,
      clients: 1,
      chaosMs: 20_000,
      faults: ["waiting", "streams", "partition", "isolation", "crash", "pause", "heavy-tail"],
    },
  },
  /** Clients wait for lists on several shards, and their calls time out. */
  "queues-across-shards": {
    patience: 2,
    options: { ...SMALL, nodes: 3, shards: 4, clients: 1, faults: ["waiting", "isolation", "stream-stall"] },
  },
  /** Blocked clients move jobs while other nodes read under leases. */
  "leased-queues": {
    patience: 2,
    options: { ...SMALL, nodes: 3, clients: 1, chaosMs: 8_000, faults: ["waiting", "leases"] },
  },
  /** Programs take from typed lists, and abort or time out, while machines fail. */
  "typed-queues": {
    patience: 2,
    options: {
      ...SMALL,
      shards: 2,
      clients: 1,
      chaosMs: 20_000,
      faults: ["queues", "isolation", "stream-stall", "heavy-tail"],
    },
  },
  /** Programs consume streams as a group, restart and stall. */
  groups: {
    patience: 2,
    options: {
      ...SMALL,
      shards: 2,
      clients: 1,
      chaosMs: 20_000,
      faults: ["groups", "isolation", "heavy-tail"],
    },
  },
  /** Scripts with undeclared keys run beside transactions over all shards. */
  scripts: {
    patience: 2,
    options: {
      ...SMALL,
      shards: 4,
      clients: 1,
      chaosMs: 20_000,
      faults: ["scripts", "partition", "isolation", "crash", "pause", "heavy-tail"],
    },
  },
  /** Commands and scripts combine keys of several shards, of which each node holds only some. */
  "cross-shard": {
    patience: 2,
    options: {
      ...SMALL,
      nodes: 5,
      shards: 4,
      clients: 1,
      chaosMs: 20_000,
      faults: ["cross-shard", "partition", "crash", "pause", "heavy-tail"],
    },
  },
  /** Redis clients send generated pipelines, while some messages are late. */
  redis: {
    patience: 2,
    options: {
      ...SMALL,
      shards: 2,
      clients: 0,
      chaosMs: 6_000,
      faults: ["tight-limits", "users", "heavy-tail"],
    },
  },
  /** The same with the usual limits, under which cross-shard commits follow each other most closely. */
  "redis-contention": {
    patience: 2,
    options: { ...SMALL, shards: 3, clients: 0, chaosMs: 6_000, faults: ["redis"] },
  },
  /** The same on three nodes that hold all shards, with messages that overtake each other. */
  batches: {
    patience: 2,
    options: { ...SMALL, nodes: 3, shards: 3, clients: 0, chaosMs: 6_000, faults: ["redis", "heavy-tail"] },
  },
  "stalled-batches": { patience: 1, scenario: "stalled-batches", options: {} },
  /** The same while shards split. */
  "redis-split": {
    patience: 4,
    options: {
      ...SMALL,
      shards: 2,
      clients: 0,
      chaosMs: 1_200,
      faults: ["flushes", "functions", "overlap", "split"],
    },
  },
  /** Programs watch keys and read through near caches. */
  watches: {
    patience: 1,
    options: { ...SMALL, shards: 2, clients: 0, faults: ["watches", "near-caches", "stream-reset"] },
  },
  /** Programs keep live maps on nodes that are cut off. */
  "live-maps": {
    patience: 3,
    options: { ...SMALL, shards: 2, clients: 0, chaosMs: 20_000, faults: ["watches", "isolation"] },
  },
  /** Programs make every kind of call while some shards have no leader. */
  "impatient-calls": {
    patience: 2,
    options: {
      ...SMALL,
      shards: 8,
      clients: 1,
      chaosMs: 20_000,
      faults: ["impatient-calls", "partition", "isolation", "crash", "pause", "heavy-tail"],
    },
  },
  /** TTLs run while leaders, majorities and whole fleets are down. */
  downtime: { patience: 1, scenario: "downtime", options: {} },
  /** Keys expire while wall clocks jump. */
  "wrong-clocks": { patience: 1, scenario: "wrong-clocks", options: {} },
  /** Hash fields expire while clocks jump and leaders change. */
  "field-expiry": { patience: 8, scenario: "field-expiry", options: {} },
  /** Several nodes die at once under `--auto-recover`. */
  "busy-backup": { patience: 1, scenario: "busy-backup", options: {} },
  "faulty-bucket": { patience: 1, scenario: "faulty-bucket", options: {} },
  "staggered-stop": { patience: 1, scenario: "staggered-stop", options: {} },
  "fleet-from-bucket": { patience: 1, scenario: "fleet-from-bucket", options: {} },
  "auto-recovery": { patience: 1, scenario: "auto-recovery", options: {} },
  "auto-recovery-partition": { patience: 1, scenario: "auto-recovery-partition", options: {} },
  "majority-unlisted": { patience: 1, scenario: "majority-unlisted", options: {} },
  "provider-in-partition": { patience: 1, scenario: "provider-in-partition", options: {} },
  "shard-refill": { patience: 1, scenario: "shard-refill", options: {} },
  "newcomer-dies": { patience: 1, scenario: "newcomer-dies", options: {} },
  "two-releases": { patience: 1, scenario: "two-releases", options: {} },
  /** A node is cut off while it leaves. */
  "silent-leaver": { patience: 1, scenario: "silent-leaver", options: {} },
  /** Leadership moves away and back under a pipeline. */
  "leader-returns": { patience: 1, scenario: "leader-returns", options: {} },
  "read-leases": { patience: 1, scenario: "read-leases", options: {} },
  "leases-in-recovery": { patience: 1, scenario: "leases-in-recovery", options: {} },
  /** Shards split on a node that has not received the new cluster map. */
  "late-map": { patience: 1, scenario: "late-map", options: {} },
  /** Seed providers whose lists have nothing in common. */
  "disjoint-lists": { patience: 1, scenario: "disjoint-lists", options: {} },
  /** Seed providers whose lists share one node, which a partition may hide. */
  "overlapping-lists": { patience: 1, scenario: "overlapping-lists", options: {} },
  /** Replicas of Redis follow while answers are late or lost, and leaders change. */
  feeds: {
    patience: 3,
    options: {
      ...SMALL,
      shards: 2,
      clients: 1,
      chaosMs: 20_000,
      faults: ["feeds", "stream-reset", "stream-stall", "isolation", "pause", "heavy-tail"],
    },
  },
  /** Consumers of the change stream come and go during transactions, while answers are late and leaders change. */
  changes: {
    patience: 1,
    options: {
      ...SMALL,
      nodes: 3,
      shards: 4,
      clients: 1,
      chaosMs: 20_000,
      faults: ["changes", "heavy-tail", "stream-stall", "pause"],
    },
  },
  /** Read replicas restart and fall out of backlogs during transactions. */
  "read-replicas": {
    patience: 1,
    options: {
      ...SMALL,
      nodes: 3,
      shards: 4,
      clients: 1,
      chaosMs: 20_000,
      faults: ["read-replicas", "heavy-tail"],
    },
  },
  /** Shards split under consumers of the change stream. */
  "split-changes": {
    patience: 3,
    options: {
      ...SMALL,
      nodes: 3,
      shards: 1,
      clients: 1,
      chaosMs: 12_000,
      faults: ["split", "changes", "heavy-tail"],
    },
  },
  /** Shards split under read replicas. */
  "split-replicas": {
    patience: 3,
    options: {
      ...SMALL,
      nodes: 3,
      shards: 2,
      clients: 1,
      chaosMs: 12_000,
      faults: ["split", "read-replicas", "heavy-tail"],
    },
  },
  /** Placement rules change while clients with old maps write, and the nodes that change them die. */
  "placement-rules": {
    patience: 2,
    options: {
      ...SMALL,
      nodes: 3,
      shards: 4,
      clients: 1,
      chaosMs: 20_000,
      faults: ["placement-rules", "heavy-tail", "crash"],
    },
  },
  /** The replication factor changes while nodes crash. */
  reshard: {
    patience: 2,
    options: { ...SMALL, nodes: 5, shards: 4, clients: 1, chaosMs: 15_000, faults: ["reshard", "crash"] },
  },
  /** Shards split while nodes crash and links break. */
  split: {
    patience: 2,
    options: {
      ...SMALL,
      nodes: 4,
      shards: 1,
      chaosMs: 12_000,
      faults: ["split", "crash", "pause", "heavy-tail"],
    },
  },
  /** Shards merge while messages are late. */
  merge: {
    patience: 3,
    options: { ...SMALL, nodes: 3, shards: 4, chaosMs: 8_000, faults: ["merge", "heavy-tail"] },
  },
  /** Programs share locks while nodes evict, clocks are wrong, links break and processes stand still. */
  locks: {
    patience: 3,
    options: {
      ...SMALL,
      nodes: 3,
      clients: 1,
      chaosMs: 20_000,
      limits: "small",
      faults: ["locks", "clock-step", "clock-drift", "isolation", "crash", "pause", "heavy-tail"],
    },
  },
  /** Programs write keys with leases, and write while they hold locks. */
  "key-leases": {
    patience: 3,
    options: { ...SMALL, nodes: 3, shards: 2, clients: 0, chaosMs: 8_000, faults: ["key-leases"] },
  },
  /** Replicas move all the time, slowly, and ways break meanwhile. Nobody dies, so nothing waits for the fleet to be whole. */
  moves: {
    patience: 2,
    options: {
      ...SMALL,
      shards: 16,
      clients: 6,
      chaosMs: 25_000,
      faults: ["join", "leave", "drain", "partition", "heavy-tail"],
    },
  },
  /** Programs cache and invalidate rows on nodes that evict, while clocks are wrong and machines fail. */
  "computed-values": {
    patience: 2,
    options: {
      ...SMALL,
      nodes: 4,
      shards: 3,
      clients: 1,
      chaosMs: 20_000,
      limits: "small",
      faults: ["computed-values", "clock-step", "clock-drift", "isolation", "crash", "pause", "heavy-tail"],
    },
  },
  /** Clocks are wrong, and leadership moves. */
  clocks: {
    patience: 1,
    options: {
      ...SMALL,
      faults: ["clock-skew", "clock-step", "clock-drift", "isolation", "partition", "heavy-tail", "pause"],
    },
  },
  /** A fleet is founded by machines that hardly hear one another. */
  founding: {
    patience: 10,
    options: {
      ...SMALL,
      nodes: 3,
      chaosMs: 12_000,
      clients: 1,
      faults: [
        "simultaneous-founding",
        "bridge-partition",
        "isolation",
        "stream-stall",
        "heavy-tail",
        "pause",
      ],
    },
  },
  /** The first machine, which names no seed, is started again and again, sometimes while nobody reaches it. */
  founders: {
    patience: 1,
    options: {
      ...SMALL,
      nodes: 4,
      shards: 2,
      clients: 2,
      chaosMs: 25_000,
      faults: ["founder-restart", "isolation"],
    },
  },
  /** Large values and bursts, so that logs are long and what is sent is cut; some machines are new and get all of it. */
  load: {
    patience: 1,
    options: {
      ...SMALL,
      faults: [
        "large-values",
        "overload",
        "join",
        "leave",
        "isolation",
        "stream-reset",
        "heavy-tail",
        "pause",
      ],
    },
  },
  /** Clients read large values through one machine, over slow ways. */
  workers: { patience: 1, scenario: "workers", options: {} },
  "busy-consumer": { patience: 1, scenario: "busy-consumer", options: {} },
  "slow-consumers": { patience: 1, scenario: "slow-consumers", options: {} },
  "members-without-data": { patience: 1, scenario: "members-without-data", options: {} },
  "data-members-replaced": { patience: 1, scenario: "data-members-replaced", options: {} },
  "busy-copy": { patience: 1, scenario: "busy-copy", options: {} },
  "hopeless-copy": { patience: 1, scenario: "hopeless-copy", options: {} },
  "slow-follower": { patience: 1, scenario: "slow-follower", options: {} },
  "copy-of-a-large-value": { patience: 1, scenario: "copy-of-a-large-value", options: {} },
  "distant-replica": { patience: 1, scenario: "distant-replica", options: {} },
  "full-follower-returns": { patience: 1, scenario: "full-follower-returns", options: {} },
  "slow-drains": { patience: 1, scenario: "slow-drains", options: {} },
  "last-copies-drain": { patience: 1, scenario: "last-copies-drain", options: {} },
  "growing-fleet": { patience: 1, scenario: "growing-fleet", options: {} },
  "unequal-shards": { patience: 1, scenario: "unequal-shards", options: {} },
  "similar-cache": { patience: 1, scenario: "similar-cache", options: {} },
  "similar-store": { patience: 1, scenario: "similar-store", options: {} },
  "unequal-machines": { patience: 1, scenario: "unequal-machines", options: {} },
  "bulk-readers": { patience: 1, scenario: "bulk-readers", options: {} },
  "key-ranges": { patience: 3, scenario: "key-ranges", options: {} },
  "bulk-pipelines": { patience: 1, scenario: "bulk-pipelines", options: {} },
  "default-directories": { patience: 1, scenario: "default-directories", options: {} },
  "founder-remembers": { patience: 1, scenario: "founder-remembers", options: {} },
  "changed-options": { patience: 1, scenario: "changed-options", options: {} },
  "eventual-default": { patience: 1, scenario: "eventual-default", options: {} },
  "eventual-clocks": { patience: 1, scenario: "eventual-clocks", options: {} },
  "eventual-keyspaces": { patience: 1, scenario: "eventual-keyspaces", options: {} },
  "health-verdicts": { patience: 1, scenario: "health-verdicts", options: {} },
  "broken-links": { patience: 1, scenario: "broken-links", options: {} },
  /** An in-memory cluster is founded anew under a busy client. */
  "client-outlives-cluster": { patience: 1, scenario: "client-outlives-cluster", options: {} },
  /** A node returns from a partition and accuses the healthy leaders of idle groups. */
  "stale-replicas": { patience: 1, scenario: "stale-replicas", options: {} },
  "minority-partition": { patience: 1, scenario: "minority-partition", options: {} },
  "idle-partition": { patience: 1, scenario: "idle-partition", options: {} },
  /** A command fails on every replica, and an operator skips it. */
  "bad-memory": { patience: 1, scenario: "bad-memory", options: {} },
  "failing-entry": { patience: 1, scenario: "failing-entry", options: {} },
  /** What `crema sim run` does by default, shorter and without the feature mix: for bugs that need a little of everything. They are rare. */
  everything: {
    patience: 10,
    options: {
      nodes: 5,
      shards: 16,
      clients: 6,
      chaosMs: 15_000,
      storage: "either",
      faults: FAULT_KINDS.slice(0, FAULT_KINDS.indexOf("rule-change")),
    },
  },
  /** Machines that remember come, die, come back and go; there are few, so that those who are new suffer as often as the others. */
  restarts: {
    patience: 3,
    options: {
      ...SMALL,
      nodes: 3,
      clients: 1,
      chaosMs: 20_000,
      storage: "disk",
      faults: ["crash", "join", "leave", "partition", "pause"],
    },
  },
  /** After a short calm, majorities are lost, recovered, and return. */
  recoveries: { patience: 1, options: { ...EPISODE, faults: ["recoveries"] } },
  /** After a short calm, machines are replaced or stopped, or one loses the end of its log. */
  turnover: { patience: 1, options: { ...EPISODE, faults: ["turnover"] } },
  /** After a short calm, one member or all turn slow. */
  "slow-member": { patience: 1, options: { ...EPISODE, faults: ["slow-member"] } },
  /** After a short calm, a program joins and dies again and again. */
  "restarting-joiner": { patience: 1, options: { ...EPISODE, shards: 8, faults: ["restarting-joiner"] } },
  /** After a short calm, six equal machines fill up, join and go. */
  "equal-fleet": { patience: 1, options: { ...EPISODE, nodes: 6, shards: 1, faults: ["unequal-fleet"] } },
  /** Drills: a zone fails, a machine with several nodes fails, or nodes return empty. */
  "zone-outage": { patience: 1, options: { ...DRILL, faults: ["zone-outage"] } },
  "shared-machines": { patience: 1, options: { ...DRILL, faults: ["shared-machines"] } },
  "empty-return": { patience: 1, options: { ...DRILL, faults: ["empty-return"] } },
  /** After a short calm, all machines are replaced while programs watch. */
  "watched-deployment": { patience: 1, options: { ...EPISODE, shards: 1, faults: ["watched-deployment"] } },
  /** After a short calm, programs join each other and leave. */
  "joining-programs": { patience: 1, options: { ...EPISODE, nodes: 1, faults: ["joining-programs"] } },
  /** Nodes live at their limits, and leaders change. Machines come, so that nodes hold different shares. */
  limits: {
    patience: 1,
    options: {
      ...SMALL,
      shards: 8,
      clients: 20,
      limits: "small",
      faults: ["partition", "isolation", "stream-stall", "heavy-tail", "pause", "join", "leave"],
    },
  },
  /** The same under policies that evict only keys with an expiry. */
  "volatile-limits": {
    patience: 1,
    options: {
      ...SMALL,
      nodes: 4,
      shards: 4,
      clients: 20,
      limits: "volatile",
      faults: ["isolation", "heavy-tail"],
    },
  },
  /** Machines remember, and lose their power before they have written. */
  disks: {
    patience: 1,
    options: {
      ...SMALL,
      nodes: 3,
      storage: "disk",
      faults: [
        "crash",
        "power-loss",
        "slow-disk",
        "lost-writes",
        "torn-write",
        "isolation",
        "heavy-tail",
        "pause",
      ],
    },
  },
});
