/** Bugs by which the cluster gives a false assurance, or a repair does more harm than the failure. */
import type { Mutant } from "./mutant.ts";

const CAPACITY_STATUS = "src/fleet/cluster/capacity/capacity-status.ts";

export const ASSURANCE_MUTANTS: readonly Mutant[] = Object.freeze([
  {
    name: "stop-verdict-ignores-groups",
    what: "A node is called safe to stop if its data fits elsewhere, although another voter is down.",
    edits: [
      {
        file: "src/control/status/cluster-view.ts",
        find: "if (reason !== null) return { reason };",
        replace: "",
      },
    ],
    world: "empty-return",
    options: { storage: "memory" },
    caughtBy: ["assurances"],
  },
  {
    name: "empty-node-is-ready-with-a-bare-quorum",
    what: "A node that returns empty is ready as soon as the groups have a majority, before it has replaced its predecessor.",
    edits: [
      {
        file: "src/control/status/health/start-gate.ts",
        find: "fleet.toleratesLoss(group)",
        replace: "fleet.keepsQuorum(group)",
      },
    ],
    world: "empty-return",
    caughtBy: ["assurances"],
  },
  {
    name: "status-takes-addresses-for-machines",
    what: "The status says that the cluster can lose a machine, although one machine runs two voters of a group.",
    edits: [{ file: CAPACITY_STATUS, find: "hostOf({ ...member, address:", replace: "hostOf({ address:" }],
    world: "shared-machines",
    caughtBy: ["assurances"],
  },
  {
    name: "zone-loss-ignores-majorities",
    what: "The status judges the loss of a zone by memory alone.",
    edits: [
      {
        file: CAPACITY_STATUS,
        find: "if (!keepsMajorities(",
        replace: "if (domains !== zones && !keepsMajorities(",
      },
    ],
    world: "zone-outage",
    caughtBy: ["assurances"],
  },
  {
    name: "lost-copies-are-no-problem",
    what: "The list of problems omits dead members, and the copies that were lost with them.",
    edits: [
      {
        file: "src/control/status/problems/problem-list.ts",
        find: "...failing, ...ofState,",
        replace: '...failing.filter(({ kind }) => kind !== "few-copies"),',
      },
    ],
    world: "zone-outage",
    caughtBy: ["assurances"],
  },
  {
    name: "repair-overfills-the-survivors",
    what: "After the loss of a zone, third copies are made without memory for them.",
    edits: [
      {
        file: "src/fleet/placement/limited-replicas.ts",
        find: "if (fill <= FULL) return true;",
        replace: "return true;",
      },
    ],
    world: "zone-outage",
    caughtBy: ["room", "evictions"],
  },
]);
