/** Bugs in the defaults that keep data. */
import type { Mutant } from "./mutant.ts";

const JOINING = "src/control/node/joining";

export const DEFAULT_MUTANTS: readonly Mutant[] = Object.freeze([
  {
    name: "joiner-ignores-durability",
    what: "A node without a data directory joins a durable cluster as it is, so votes move to memory.",
    edits: [
      {
        file: `${JOINING}/join-check.ts`,
        find: 'if (named.durability === "disk" || (isUnprotectedStore && canGetDisk))',
        replace: "if (isUnprotectedStore && canGetDisk)",
      },
      {
        file: `${JOINING}/join-check.ts`,
        find: 'if (this.lacksDisk && durabilityOf(map) === "disk")',
        replace: 'if (this.lacksDisk && durabilityOf(map) === "memory")',
      },
    ],
    world: "default-directories",
    caughtBy: ["durable-votes"],
  },
  {
    name: "founds-in-memory-beside-a-disk",
    what: "A node without a data directory founds a cluster with one that has a disk, and holds its votes in memory.",
    edits: [
      {
        file: `${JOINING}/join-check.ts`,
        find: 'if ((await this.#ask(address)).durability === "disk")',
        replace: 'if ((await this.#ask(address)).durability === "memory")',
      },
    ],
    world: "default-directories",
    caughtBy: ["durable-votes"],
  },
  {
    name: "durability-is-not-stored",
    what: "The cluster never stores its durability, so only the members' answers protect it.",
    edits: [
      {
        file: `${JOINING}/cluster-durability.ts`,
        find: "if (disks.includes(false)) return Number.POSITIVE_INFINITY;",
        replace: "if (disks.includes(true)) return Number.POSITIVE_INFINITY;",
      },
    ],
    world: "default-directories",
    caughtBy: ["scenario"],
  },
  {
    name: "silence-ends-the-former-cluster",
    what: "A restarted founder takes unreachable members for gone, and serves an empty second cluster.",
    edits: [
      {
        file: `${JOINING}/start-decision.ts`,
        find: 'if (silent !== "")',
        replace: 'if (silent === "-")',
      },
    ],
    world: "founder-remembers",
    caughtBy: ["scenario"],
  },
  {
    name: "founds-beside-an-unused-directory",
    what: "A store that is started at another port founds an empty cluster beside its data.",
    edits: [
      {
        file: `${JOINING}/start-decision.ts`,
        find: "if (unused.length === 0) return",
        replace: "if (unused.length >= 0) return",
      },
    ],
    world: "changed-options",
    caughtBy: ["scenario"],
  },
  {
    name: "clone-votes-as-the-original",
    what: "The clone of a default directory opens its state before it has met a seed.",
    edits: [
      {
        file: `${JOINING}/start-decision.ts`,
        find: "if (!own.hasMoved) return null;",
        replace: "if (!own.isOpen) return null;",
      },
    ],
    world: "changed-options",
    caughtBy: ["election-safety"],
  },
  {
    name: "members-ignore-a-foreign-seed",
    what: "Nodes that resume their old directories together serve beside the cluster of their seed.",
    edits: [
      {
        file: `${JOINING}/start-decision.ts`,
        find: "if (foreign !== undefined && isInDoubt)",
        replace: 'if (foreign !== undefined && isInDoubt && own.size === "alone")',
      },
    ],
    world: "changed-options",
    caughtBy: ["scenario"],
  },
  {
    name: "default-write-waits-for-nobody",
    what: "An eventual write without options is acknowledged while only its own node has it.",
    edits: [
      {
        file: "src/keyspaces/eventual/spreading.ts",
        find: "if (wait !== null) parcel.secondCopies.push(wait);",
        replace: "wait?.settle(false);",
      },
    ],
    world: "eventual-default",
    caughtBy: ["scenario"],
  },
]);
