/**
 * Provokes each kind of problem on one member, and finds it in the status, `crema status --check`, the dashboard and the metrics of another.
 * test/examples/prometheus.test.ts continues from the metrics to the alerts.
 */
import { describe, expect, test } from "vitest";
import { statusCommand } from "../../../../cli/operator/show.ts";
import { PLAIN } from "../../../../cli/terminal/colours.ts";
import { stateProblems } from "../../../../src/control/status/health/status-problems.ts";
import { addDiscardReport } from "../../../../src/fleet/cluster/settings/discard-reports.ts";
import { shardId } from "../../../../src/foundation/base/ids.ts";
import { PROBLEM_KINDS, type ProblemKind } from "../../../../src/servers/admin/problems.ts";
import type { ClusterStatus } from "../../../../src/servers/admin/status.ts";
import { problemMetricsText } from "../../../../src/servers/http/problem-metrics.ts";
import { failingCommand, plantFailure } from "../../../../src/sim/failing-script.ts";
import { FRAGILE_KEY, flipBit, INTACT_VALUE } from "../../../../src/sim/flipped-bit.ts";
import { VirtualBucket } from "../../../../src/sim/virtual-bucket.ts";
import { troubles } from "../../../../web/views/troubles.ts";
import { waitUntil } from "../../../integration/wait-until.ts";
import { openNode, openReplica } from "../../../library/read-replica/sources.ts";
import { SimulatedFleet } from "../../../support/simulated-fleet.ts";

/** Three members. `asked` reports, and `troubled` has the problem. */
async function startFleet(options = {}) {
  const fleet = new SimulatedFleet({ shards: 1, deadGraceMs: 600_000, evictionPolicy: "lru", ...options });
  if ("backupTo" in options) fleet.bucket = new VirtualBucket(fleet.clock, fleet.random.fork());
  const machines = await fleet.add(3);
  const [asked, troubled] = machines.map(({ life }) => life.node);
  await fleet.until(() => machines.every(({ life }) => life.node.notReadyReason() === null));
  await fleet.clock.runFor(2_000);
  /** Writes `count` new keys, and ignores refusals. */
  let written = 0;
  const write = async (count: number): Promise<void> => {
    const puts = Array.from({ length: count }, () => asked.cache.put(`key:${written++}`, "value"));
    await fleet.result(Promise.allSettled(puts));
  };
  const limit = (maxEntries: number, evictionPolicy: string) =>
    fleet.result(troubled.capacity.changeLimits({ maxMemoryBytes: 0, maxEntries, evictionPolicy }));
  /** Calls `action` once a second. */
  const repeat = async (seconds: number, action: () => unknown): Promise<void> => {
    for (let second = 0; second < seconds; second++) {
      await action();
      await fleet.clock.runFor(1_000);
    }
  };
  const status = (): Promise<ClusterStatus> => fleet.result(asked.view.status());
  return { fleet, machines, asked, troubled, write, limit, repeat, status };
}

type World = Awaited<ReturnType<typeof startFleet>>;

/** Faults that the virtual fleet cannot cause at will are injected where the member records them. */
const PROVOCATIONS: Record<Exclude<ProblemKind, "replica-behind">, (world: World) => unknown> = {
  "member-down": ({ fleet, machines }) => fleet.powerOff(machines[1]),
  "no-quorum": ({ fleet, machines }) => fleet.powerOff(machines[1], machines[2]),
  "no-leader": ({ machines }) => {
    for (const { life } of machines) {
      const ask = life.node.control.askMembers.bind(life.node.control);
      life.node.control.askMembers = async () => ({ ...(await ask()), reports: new Map() });
    }
  },
  "few-copies": ({ fleet, machines }) => fleet.powerOff(machines[1]),
  "not-ready": ({ troubled }) => {
    troubled.standing.isRemoved = true;
  },
  "cluster-conflict": ({ troubled }) => troubled.otherClusters.bar("worker", "a clone runs"),
  "store-failed": ({ troubled }) => {
    troubled.standing.storeFailure = new Error("I/O error");
  },
  "groups-failed": ({ troubled }) => troubled.groups.failedGroups.add(7),
  "shard-quarantined": ({ machines, asked }) => {
    for (const { life } of machines)
      plantFailure(life.node, () => {
        throw new RangeError("planted");
      });
    const command = failingCommand(shardId(0), asked.router.shardMap.layout);
    asked.router.write(shardId(0), command, 30_000, { reply: () => {}, fail: () => {} });
  },
  "replicas-differ": async ({ fleet, machines, asked }) => {
    await fleet.result(asked.cache.put(FRAGILE_KEY, INTACT_VALUE));
    await fleet.clock.runFor(500);
    for (const [bit, { life }] of machines.entries()) flipBit(life.node, bit);
    await fleet.result(asked.replicaChecks.request(null));
  },
  "writes-discarded": ({ fleet, troubled: { control, clock, nodeId } }) => {
    const nowMs = clock.wallMs();
    const report = { nodeId, address: "a:1", recoveryId: "1", discardedAtMs: nowMs, shards: [[0, 0]] };
    return fleet.result(control.settings.change((all) => [addDiscardReport(all, report, nowMs)], 5_000));
  },
  "disk-full": ({ troubled }) => troubled.standing.spaceChanged("the disk is full", false),
  "disk-stalled": ({ troubled }) => troubled.standing.stallChanged(true),
  "member-slow": ({ fleet, machines }) => fleet.network.slowDown(machines[1].address, 150),
  "writes-refused": async ({ limit, write }) => {
    await limit(100, "none");
    await write(120);
  },
  "memory-near-limit": async ({ limit, write }) => {
    await limit(100, "none");
    await write(85);
  },
  "mass-eviction": async ({ limit, write, fleet }) => {
    await limit(1_000, "lru");
    await write(900);
    await fleet.clock.runFor(2_000);
    await limit(300, "lru");
  },
  "eviction-surge": async ({ limit, write, repeat }) => {
    await limit(300, "lru");
    await repeat(6, () => write(100));
  },
  "requests-fail": ({ troubled, repeat }) => repeat(45, () => troubled.meter.counts.client.failures++),
  busy: ({ troubled, repeat }) => repeat(45, () => (troubled.router.counters.busy += 5)),
  "process-pauses": async ({ fleet, machines }) => {
    for (let pause = 0; pause < 4; pause++) {
      fleet.pause(machines[1].life, 2_500);
      await fleet.clock.runFor(6_000);
    }
  },
  "slow-turns": ({ troubled, repeat }) => repeat(45, () => (troubled.turns.count += 5)),
  "port-blocked": ({ fleet, machines: [a, b, c] }) => {
    for (const other of [a, c]) fleet.network.muteDatagrams(b.address, other.address);
  },
  "link-relayed": ({ fleet, machines }) => fleet.network.partition(machines[1].address, machines[2].address),
  "handshakes-refused": ({ troubled }) => (troubled.links.counters.handshakesRefused += 6),
  "peer-slow": ({ troubled, repeat }) => repeat(45, () => troubled.links.counters.framesDropped++),
  "checkpoints-fail": ({ troubled }) => troubled.groups.counters.checkpointsFailed++,
  "snapshots-fail": ({ troubled, repeat }) => repeat(125, () => troubled.transfers.counters.failed++),
  "catching-up": outrunCopy,
  "writes-slowed": outrunCopy,
  "backup-failing": ({ fleet, write }) => {
    fleet.bucket.failureRate = 1;
    return write(1);
  },
  "export-stalled": ({ troubled }) => {
    troubled.exportProblems.ofCollector = () => "the collector refuses connections";
  },
  "clients-refused": ({ troubled }) => {
    troubled.ownProblems.ofProcess.clientsRefused = () => 1;
  },
  "workers-missing": reportedByProcess("workers-missing"),
  "clock-skew": ({ troubled: { clock } }) => {
    const wallMs = clock.wallMs.bind(clock);
    clock.wallMs = () => wallMs() + 120_000;
  },
  "store-in-memory": reportedByProcess("store-in-memory"),
  "import-abandoned": ({ fleet, asked }) =>
    fleet.result(asked.cache.put("crema:import:0", '{"commit":"1","phase":"following","hasHeartbeat":true}')),
  "backups-stopped": ({ fleet, troubled }) =>
    fleet.result(
      troubled.control.settings.change(
        () => [{ kind: "config", name: "backups-expected", value: "yes" }],
        5_000,
      ),
    ),
  "name-shared": ({ fleet, machines }) => fleet.add(2, machines, { name: "twin", replaceNamesake: true }),
  "memory-overcommitted": ({ asked, troubled }) => {
    for (const { ownProblems } of [asked, troubled])
      ownProblems.ofProcess.memoryClaim = () => ({ pool: "host", share: 1 });
  },
  "flag-overridden": reportedByProcess("flag-overridden"),
  "cannot-lose-machine": ({ fleet, machines }) => fleet.result(fleet.leave(machines[1].life)),
  "cannot-lose-zone": ({ fleet, machines }) => fleet.add(1, machines, { zone: "second" }),
  "clients-paused": ({ fleet, troubled }) =>
    fleet.result(troubled.clients.pause("all", 3_600_000, "10.1.1.1:5000")),
  "seeds-gone": async ({ fleet, machines }) => {
    await fleet.add(1, [machines[1]]);
    await fleet.result(fleet.leave(machines[1].life));
  },
  "client-stalled": ({ troubled }) => {
    troubled.connectedClients.stallProblems = () => ["a client blocks its own event loop"];
  },
  misconfigured: ({ troubled }) =>
    Object.defineProperty(troubled.ownAddress, "problem", { value: "the address is unreachable" }),
  other: reportedByProcess("a-kind-of-a-later-release"),
};

/** Makes a follower need a snapshot of several seconds, beside more writes than its budget allows. */
async function outrunCopy({ fleet, machines, asked, repeat }: World): Promise<void> {
  const put = (key: number) => asked.cache.put(`key:${key}`, "v".repeat(20_000));
  const nodes = machines.map(({ life }) => life.node);
  for (let key = 0; key < 40; key++) await fleet.result(put(key));
  for (const { bulk, groups } of nodes) {
    bulk.bytesPerSecondMax = 100_000;
    groups.memory.budgetFor = () => 200_000;
  }
  const follower = nodes.find(({ shards }) => !shards.group(0).isLeader);
  follower.groups.discardState(follower.shards.group(0).id);
  await repeat(3, () => void Promise.allSettled([0, 1, 2, 3].map(put)));
}

function reportedByProcess(kind: string) {
  return ({ troubled }: World): void => {
    troubled.ownProblems.ofProcess.findings = () => [{ kind, text: "the process has a problem" }];
  };
}

async function check(status: ClusterStatus): Promise<{ code: number; output: string }> {
  let output = "";
  const stdout = { write: (text: string) => (output += text) };
  const context = { cluster: { status: async () => status }, colours: PLAIN, stdout };
  return { code: await statusCommand.run({ flags: { check: "true" } }, context), output };
}

async function expectEverywhere(kind: ProblemKind, status: ClusterStatus, metrics: string): Promise<void> {
  const { isNote = false, severity, remedy } = PROBLEM_KINDS[kind];
  const listed = status.problemList.find((problem) => problem.kind === kind);
  expect(listed).toMatchObject({ severity, failsCheck: !isNote });
  // Each display has its own names for nodes.
  const words = listed.text.split(/[0-9a-f]{16}(?: at [\d.:]+\d)?/).at(-1);

  const { code, output } = await check({ ...status, problemList: [listed] });
  const line = output
    .split("\n")
    .find((each) =>
      each.startsWith(isNote ? "note: " : severity === "critical" ? "critical: " : "warning: "),
    );
  expect([code, line]).toEqual([isNote ? 0 : 1, expect.stringContaining(words)]);

  const page = JSON.stringify(troubles({ status, view: "cluster" }));
  expect(page).toContain(JSON.stringify(words).slice(1, -1));
  if (kind !== "other") expect(page).toContain(remedy);

  expect(metrics).toMatch(
    new RegExp(`^crema_problems\\{kind="${kind}",severity="${severity}",.*\\} [1-9]`, "m"),
  );
}

describe("a problem shows in the status, its check, the dashboard and the metrics", () => {
  test.each(Object.keys(PROVOCATIONS))("%s", async (kind) => {
    const world = await startFleet(kind === "backup-failing" ? { backupTo: "s3://bucket/crema" } : {});
    const { fleet, asked } = world;
    let status = await world.status();
    expect(status.problemList).toEqual([]);
    await PROVOCATIONS[kind](world);
    for (let second = 0; !status.problemList.some((each) => each.kind === kind) && second < 60; second++) {
      await fleet.clock.runFor(1_000);
      status = await world.status();
    }
    const scraped = await fleet.result(asked.view.recentProblems());
    await expectEverywhere(kind, status, problemMetricsText(scraped, status.members, "crema_"));
  });

  test("replica-behind", async () => {
    const source = await openNode();
    const replica = await openReplica(source, { httpPort: 0, replicaMaxLagMs: 1_000 });
    const get = (path: string) => fetch(`http://127.0.0.1:${replica.httpAddress.port}${path}`);
    await source.terminate();
    const status = await waitUntil("the replica reports a problem", 20_000, async () => {
      const found = await (await get("/status")).json();
      return found.problemList.length > 0 ? found : null;
    });
    await expectEverywhere("replica-behind", status, await (await get("/metrics")).text());
  });

  test("no kind is left out", () => {
    expect([...Object.keys(PROVOCATIONS), "replica-behind"].sort()).toEqual(
      Object.keys(PROBLEM_KINDS).sort(),
    );
  });
});

test("a full cache that evicts passes the check from the start, and has no note once its rate is steady", async () => {
  const { write, repeat, status } = await startFleet({ maxEntries: 200, evictionPolicy: "lru" });
  await write(1_000);
  await repeat(130, async () => {
    await write(5);
    expect((await status()).problemList.filter(({ failsCheck }) => failsCheck)).toEqual([]);
  });
  expect((await status()).problemList).toEqual([]);
});

test("machines with the same problem share an entry, which ends soon after its cause", async () => {
  const { fleet, asked, write, status } = await startFleet({ maxEntries: 10, evictionPolicy: "none" });
  await write(20);
  await fleet.clock.runFor(1_000);
  const full = await status();
  expect(full.problemList).toMatchObject([{ kind: "writes-refused", nodes: { length: 3 } }]);
  expect(full.problems).toEqual([full.problemList[0].text]);
  for (let key = 0; key < 20; key++) await fleet.result(asked.cache.delete(`key:${key}`));
  await fleet.clock.runFor(21_000);
  expect((await status()).problemList).toEqual([]);
});

test("a scrape needs no status request before it", async () => {
  const { fleet, asked, machines } = await startFleet();
  fleet.powerOff(machines[1]);
  expect(await fleet.result(asked.view.recentProblems())).toContainEqual(
    expect.objectContaining({ kind: "member-down" }),
  );
});

test("a burst of failures, as in a failover, is no problem", async () => {
  const { troubled, repeat, status } = await startFleet();
  await repeat(10, () => (troubled.meter.counts.client.failures += 1_000));
  await repeat(50, async () => expect((await status()).problemList).toEqual([]));
});

test("a shard lacks a copy until its replacement votes", async () => {
  const healthy = await (await startFleet()).status();
  const [shard] = healthy.shards;
  const problemsWith = (change) => stateProblems({ ...healthy, shards: [{ ...shard, ...change }] });
  const others = shard.voters.filter((node) => node !== shard.leader);
  for (const learners of [[], others])
    expect(problemsWith({ voters: [shard.leader], learners })).toMatchObject([
      { kind: "few-copies", text: expect.stringContaining("one copy") },
    ]);
  expect(problemsWith({ learners: ["newcomer"] })).toEqual([]);
});
