/**
 * One contract on all paths: every promise of `promises.ts`, with one shard and several, small and large requests, leases on
 * and off, through each interface, and under each fault. All cells of one cluster and fault run at the same time.
 */
// @tier main-timing
import { readFileSync } from "node:fs";
import { setImmediate } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { VALUE_BYTES_MAX } from "../../../src/foundation/base/limits.ts";
import { sleep } from "../../../src/foundation/ports/clock.ts";
import { VirtualCluster } from "../../support/virtual-cluster.ts";
import { client, embedded, http, redis } from "./interfaces.ts";
import { PROMISES } from "./promises.ts";

const CLIENT_MACHINE = 9;
/** A large request does not fit the byte path or a batch. */
const SIZES = { small: 8, large: 40_000 };
/** A long string is staged in pieces. Its cells take a single step, and run on one cluster, because each costs about a second. */
const LONG = { sizes: { long: VALUE_BYTES_MAX + 1 }, stepsMax: 1 };
/** The steps of a cell follow each other at once just before and after a fault begins, so that the fault meets a request in flight. */
const BUSY_MS = 60;
const THINK_MS = 150;

const FAULTS = {
  async "a timeout"({ cluster, members }) {
    for (const { clock } of members.slice(1)) clock.pause();
    await sleep(cluster.clock, 6_000);
    for (const { clock } of members.slice(1)) clock.resume();
  },
  "an abort"({ interfaces }) {
    for (const via of Object.values(interfaces)) via.abort?.();
  },
  "a lost connection"({ cluster, interfaces }) {
    for (const via of Object.values(interfaces)) via.disconnect?.();
    for (const from of [CLIENT_MACHINE, 1, 2])
      for (const to of [1, 2, 3])
        if (from !== to) cluster.network.breakStreams(cluster.address(from), cluster.address(to), "reset");
  },
  async "a change of leader"({ cluster, members }) {
    const before = cluster.leaders();
    for (const [at, { node }] of members.entries())
      for (const { id, raft, isLeader } of node.groups.groups()) {
        if (!isLeader) continue;
        raft.transferLeader(members[(at + 1) % members.length].node.nodeId);
        node.groups.markDirty(id);
      }
    const hasChanged = () => cluster.leaders().every((leader, at) => leader !== before[at]);
    while (!hasChanged()) await sleep(cluster.clock, 1);
  },
  "a split": ({ members: [{ node }] }) => node.resharding.run({ shards: 2 * node.router.shardMap.count }, {}),
};

/** Returns why a cell of the table does not apply, or undefined if it does. */
function exemption(promise, via, size, fault) {
  return (
    via.lacks[promise.calls] ??
    (fault === "an abort" ? via.lacks.abort : undefined) ??
    (size === "small" ? undefined : promise.onlySmall)
  );
}

/** Advances virtual time until `work` has settled, with a real turn after each step for the HTTP server. */
async function drive({ clock }, work) {
  let isSettled = false;
  void Promise.allSettled([work]).then(() => {
    isSettled = true;
  });
  for (const endMs = clock.nowMs() + 300_000; !isSettled; await setImmediate()) {
    if (clock.nowMs() > endMs) throw new Error("a call has not ended");
    await clock.runFor(2);
  }
  return work;
}

/** Runs the cells of `promises` through `fault`, and returns a line for each that breaks its promise. */
async function violations(world, fault, promises, { sizes = SIZES, stepsMax = Infinity } = {}) {
  const { cluster, members, interfaces, other } = world;
  const pause = (ms) => sleep(cluster.clock, ms);
  const until = async (condition) => {
    for (let tries = 0; !(await condition()); tries++, await pause(100)) expect(tries).toBeLessThan(600);
  };
  const found = new Set();
  const cells = [];
  for (const promise of promises)
    for (const [name, via] of Object.entries(interfaces))
      for (const [size, bytes] of Object.entries(sizes)) {
        if (exemption(promise, via, size, fault) !== undefined) continue;
        const run = await promise.begin({
          via,
          other,
          key: `cell${++world.cells}`,
          numbered: (n) => `${n} `.padEnd(bytes, "x"),
          subscribe: (channel) => members[2].node.messageApi.subscribe(channel, {}),
          lostConnections: fault === "a lost connection" && via.disconnect !== undefined ? 1 : 0,
          sleep: pause,
          until,
        });
        cells.push({
          ...run,
          report: (error) => found.add(`${promise.claim}: ${name}, ${size}: ${error.message}`),
        });
      }
  const busyUntilMs = cluster.clock.nowMs() + 2 * BUSY_MS;
  let isOver = false;
  const stepping = cells.map(async ({ step, report }) => {
    for (let n = 1; !isOver && n <= stepsMax; n++) {
      await step(n).catch(report);
      await pause(cluster.clock.nowMs() < busyUntilMs ? 1 : THINK_MS);
    }
  });
  await pause(BUSY_MS);
  await FAULTS[fault](world);
  await until(() => cluster.ready && cluster.settledWith(3));
  await pause(2 * THINK_MS);
  isOver = true;
  await Promise.all(stepping);
  await Promise.all(cells.map(({ check, report }) => check?.().catch(report)));
  return [...found];
}

test("every call of nodes and clients in the manual's table has a promise", () => {
  const [, table] = readFileSync("docs/reference/guarantees.md", "utf8").split(/^## /m);
  const rows = [...table.matchAll(/^\| \[?`(\w+)`/gm)].map(([, first]) => first);
  expect(new Set(PROMISES.flatMap(({ row, alsoRow = row }) => [row, alsoRow]))).toEqual(new Set(rows));
});

describe.each([
  { shards: 1, readLeases: false },
  { shards: 1, readLeases: true },
  { shards: 3, readLeases: false },
  { shards: 3, readLeases: true },
])("$shards shards, leases $readLeases", (options) => {
  const cluster = new VirtualCluster(options.shards);
  const world = { cluster, cells: 0 };

  beforeAll(async () => {
    cluster.network.setConditions({ delayMs: 2, jitterMs: 1 });
    world.members = [1, 2, 3].map((machine) => cluster.start(machine, [1, 2, 3], options));
    expect(await cluster.until(() => cluster.ready && cluster.settledWith(3), 60_000)).toBe(true);
    const [member, second] = world.members;
    world.other = embedded(second);
    world.interfaces = {
      embedded: embedded(member),
      client: await client(cluster, CLIENT_MACHINE),
      redis: redis(cluster, member),
      http: await http(member),
    };
  });
  afterAll(() => world.interfaces.http.close());

  test.for(Object.keys(FAULTS))("the promises hold through %s", { timeout: 240_000 }, async (fault) => {
    const shared = PROMISES.filter(({ runsAlone }) => !runsAlone);
    for (const promises of [shared, ...PROMISES.filter(({ runsAlone }) => runsAlone).map((each) => [each])])
      expect(await drive(cluster, violations(world, fault, promises))).toEqual([]);
  });

  if (options.shards === 1 && !options.readLeases)
    test.for(["a change of leader", "a split"])(
      "a long string is written once and whole through %s",
      { timeout: 240_000 },
      async (fault) => {
        const writes = PROMISES.filter(({ calls }) => calls === "create");
        expect(await drive(cluster, violations(world, fault, writes, LONG))).toEqual([]);
      },
    );
});
