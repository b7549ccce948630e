/** Bugs that show only in lasting partial failures: broken links, hung members and stalled disks. */
import type { Mutant } from "./mutant.ts";

export const RELAY_MUTANTS: readonly Mutant[] = Object.freeze([
  {
    name: "relay-forwards-one-direction",
    what: "A relay passes on what the dialling node sends, but not the responses.",
    edits: [{ file: "src/network/transport/relay/tunnels.ts", find: "pipe(onward, incoming);", replace: "" }],
    world: "broken-links",
    caughtBy: ["scenario"],
  },
  {
    name: "relay-is-safe-to-stop",
    what: "A node calls itself safe to stop while two others depend on it as their relay.",
    edits: [
      {
        file: "src/control/status/health/health-reports.ts",
        find: "relays: relays.inUse,",
        replace: "relays: [],",
      },
    ],
    world: "broken-links",
    caughtBy: ["scenario"],
  },
  {
    name: "silent-member-counts",
    what: "A member that does not respond counts as a replica until gossip suspects it.",
    edits: [
      {
        file: "src/control/status/health/health-verdicts.ts",
        find: 'if (silent.has(member)) return "it does not respond";',
        replace: "",
      },
    ],
    world: "health-verdicts",
    caughtBy: ["scenario"],
  },
  {
    name: "idle-disk-is-not-tested",
    what: "A stalled disk counts as working until a client's write waits for it.",
    edits: [
      {
        file: "src/control/status/health/health-reports.ts",
        find: "() => resolve(STALLED)",
        replace: "() => resolve(standing.diskStalled ? STALLED : null)",
      },
    ],
    world: "health-verdicts",
    caughtBy: ["scenario"],
  },
  {
    name: "ready-without-writable-majority",
    what: "Readiness and the gauges count voters whose disks take no writes.",
    edits: [
      {
        file: "src/control/status/health/readiness.ts",
        find: "health.unwritable.size > 0",
        replace: "health.unwritable.size < 0",
      },
    ],
    world: "health-verdicts",
    caughtBy: ["scenario"],
  },
  {
    name: "status-counts-unwritable-voters",
    what: "The status counts every voter that its leader has not missed.",
    edits: [
      {
        file: "src/control/status/health/health-verdicts.ts",
        find: "{ ...report, lagging }",
        replace: "report",
      },
    ],
    world: "health-verdicts",
    caughtBy: ["scenario"],
  },
]);
