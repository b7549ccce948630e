/** Bugs in founding from seed providers, whose lists lag, are partial and differ. */
import type { Mutant } from "./mutant.ts";

const PROPOSER = "src/fleet/cluster/founding/proposer.ts";

export const DISCOVERY_MUTANTS: readonly Mutant[] = Object.freeze([
  {
    name: "provided-list-founds-by-its-majority",
    what: "A majority of a node's own list founds, however few that is: nodes with disjoint lists found two clusters.",
    edits: [
      {
        file: PROPOSER,
        find: "return Math.max(options.bootstrapExpect, Math.floor(slots / 2) + 1);",
        replace: "return Math.floor(slots / 2) + 1;",
      },
      {
        file: PROPOSER,
        find: "return Math.max(this.#quorum(nowMs), this.#parts.options.bootstrapExpect);",
        replace: "return this.#quorum(nowMs);",
      },
    ],
    world: "disjoint-lists",
    caughtBy: ["one-cluster"],
  },
  {
    name: "empty-provided-list-founds-alone",
    what: "A provider that lists nobody yet counts as no seeds: every node founds its own cluster.",
    edits: [
      {
        file: "src/fleet/cluster/founding/seed-list.ts",
        find: "this.#entries.length === 0 && !this.isProvided;",
        replace: "this.#entries.length === 0;",
      },
    ],
    world: "disjoint-lists",
    caughtBy: ["one-cluster"],
  },
  {
    name: "silent-provided-seed-is-left-out",
    what: "A listed address that is silent counts as vacant: newcomers behind a partition found a second cluster.",
    edits: [
      {
        file: PROPOSER,
        find: "!isVacant(probes.get(text))",
        replace: "isVacant(probes.get(text)) && text === ''",
      },
    ],
    world: "overlapping-lists",
    caughtBy: ["one-cluster"],
  },
  {
    name: "provider-is-not-polled-after-a-failure",
    what: "Polling ends with the first failure: a node keeps a useless list and never joins.",
    edits: [
      {
        file: "src/fleet/cluster/seeds/seed-poller.ts",
        find: "    this.#schedule(each);\n    if (isChanged)",
        replace: "    if (each.failure === null) this.#schedule(each);\n    if (isChanged)",
      },
    ],
    world: "overlapping-lists",
    caughtBy: ["scenario"],
  },
]);
