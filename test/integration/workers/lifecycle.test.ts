// @tier long
import { cpSync, readdirSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { CremaNode } from "../../../src/index.ts";
import { RespClient, RespError } from "../../support/resp-client.ts";
import { slowdown } from "../../support/slowdown.ts";
import { crema, testFolder } from "../durability/backup-process.ts";
import { freePorts, TestCluster } from "../harness.ts";
import { WriteLoad } from "../load.ts";
import { waitUntil } from "../wait-until.ts";
import {
  connect,
  connectTo,
  fill,
  kept,
  QUIET,
  signalWorker,
  untilLogged,
  untilSpread,
  workerPids,
} from "./machines.ts";

const TWO = { ...QUIET, workers: "2" };
const CACHE = { ...TWO, preset: "cache" };

it.each([1, 2])(
  "a lone cache without a disk loses only the keys of worker %i, and serves again by itself",
  async (number) => {
    const machine = new TestCluster().launch(CACHE);
    const { clusterId } = await machine.untilReady();
    const client = await connectTo(machine, 3 - number);
    await untilSpread(machine, 2);
    await waitUntil("the replicas that moved are closed", 10_000, async () => {
      const held = (await machine.httpText("/metrics")).match(/(?<=^crema_groups_hosted\S* )\d+/gm);
      return held?.join() === "3,2";
    });
    await fill(client, 400);
    signalWorker(machine, number);
    await untilLogged(machine, "2 start empty");
    expect((await untilSpread(machine, 2)).clusterId).toBe(clusterId);
    const left = await kept(client, 400);
    expect(left).toBeGreaterThan(150);
    expect(left).toBeLessThan(250);
    await fill(await connectTo(machine, number), 400);
  },
);

it.each([1, 2])(
  "any other cluster discards the keys of worker %i only on an operator's word",
  async (number) => {
    const machine = new TestCluster().launch(TWO);
    await machine.untilReady();
    const client = await connectTo(machine, 3 - number);
    await untilSpread(machine, 2);
    await waitUntil("the replicas that moved are closed", 10_000, async () => {
      const held = (await machine.httpText("/metrics")).match(/(?<=^crema_groups_hosted\S* )\d+/gm);
      return held?.join() === "3,2";
    });
    await fill(client, 400);
    signalWorker(machine, number);
    await untilLogged(machine, "'crema recover' shows which writes");
    const keys = Array.from({ length: 400 }, (_, at) => `key:${at}`);
    expect(await client.send("EXISTS", ...keys)).toBeInstanceOf(RespError);
    expect((await crema(machine, "status", "--check")).code).not.toBe(0);
    expect(await crema(machine, "recover", "--force")).toMatchObject({ code: 0 });
    await untilSpread(machine, 2);
    expect(await kept(client, 400)).toBeGreaterThan(150);
  },
);

it("a machine without a disk whose workers all die starts again", async () => {
  const machine = new TestCluster().launch(TWO);
  await machine.untilReady();
  await untilSpread(machine, 2);
  signalWorker(machine, 1);
  signalWorker(machine, 2);
  await waitUntil("both were restarted", 30_000, () => workerPids(machine).length >= 4);
  await untilSpread(machine, 2);
  await fill(await connectTo(machine, 2), 50);
});

it("in a cache of two machines without disks, the standby takes over from a worker of the deciding one with nothing lost", async () => {
  const cluster = new TestCluster();
  const deciding = cluster.launch(CACHE);
  await deciding.untilReady();
  const standby = await cluster.add(TWO);
  const { shards, members } = await untilSpread(standby, 4);
  const leading = members.filter(({ nodeId }) => shards.some(({ leader }) => leader === nodeId));
  expect(leading.map(({ respPort }) => respPort)).toEqual([deciding.respPort, deciding.respPort]);
  const client = await connect(standby);
  await fill(client, 400);
  signalWorker(deciding, 1);
  await untilLogged(deciding, "0 start empty");
  await untilSpread(standby, 4);
  expect(await kept(client, 400)).toBe(400);
});

it("surplus workers hand over their data, also after a kill and a stop in the middle", async () => {
  const cluster = new TestCluster();
  const dataDir = await testFolder();
  const padding = "x".repeat(2_000);
  const start = async (flags: Record<string, string>) => {
    const machine = cluster.launch({
      ...QUIET,
      shards: "6",
      "data-dir": dataDir,
      "checkpoint-log-bytes": "64kb",
      ...flags,
    });
    await machine.untilReady();
    return machine;
  };
  const three = await start({ workers: "3" });
  await untilSpread(three, 3);
  await fill(await connect(three), 1_500, padding);
  const eventual = (machine: typeof three, key: number, init?: RequestInit) =>
    fetch(`http://${machine.ready.http}/eventual/notes/note-${key}`, init);
  const notes = Array.from({ length: 40 }, (_, at) => at);
  const defined = await crema(three, "keyspace", "create", "notes", "--storage", "disk", "--replicas", "1");
  expect(defined).toMatchObject({ code: 0 });
  for (const key of notes)
    expect((await eventual(three, key, { method: "PUT", body: "kept" })).ok).toBe(true);
  await three.terminate();
  await expect(CremaNode.open({ dataDir, port: 0 })).rejects.toThrow("holds the data of several workers");

  for (const end of ["kill", "terminate"] as const) {
    const slow = await start({ workers: "1", "snapshot-bandwidth": "64kb" });
    await waitUntil("a replica is moving", 30_000, async () =>
      (await slow.status()).shards.some(({ learners }) => learners.length > 0),
    );
    await slow[end]();
    expect(readdirSync(join(dataDir, "workers"))).toEqual(["2", "3", "machine"]);
  }
  const copy = await testFolder();
  cpSync(join(dataDir, "workers/3"), copy, { recursive: true });
  const retiring = await start({});
  await untilLogged(retiring, "worker 3 has handed over");
  await retiring.kill();
  // As if it had been killed after the cluster removed the worker, and before the folder was removed.
  cpSync(copy, join(dataDir, "workers/3"), { recursive: true });
  const one = await start({});
  await waitUntil(
    "the folders are removed",
    60_000,
    () => readdirSync(join(dataDir, "workers")).length === 1,
  );
  await one.kill();
  const alone = await start({});
  expect(workerPids(alone)).toEqual([]);
  expect(await kept(await connect(alone), 1_500, padding)).toBe(1_500);
  for (const key of notes) expect(await (await eventual(alone, key)).text()).toBe("kept");
});

it("one leave or SIGTERM drains all workers of a machine, and the last machine may not leave", async () => {
  const cluster = new TestCluster();
  const last = cluster.launch({ ...TWO, shards: "8" });
  await last.untilReady();
  const others = [
    await cluster.add(TWO),
    await cluster.add({ ...TWO, name: "named" }),
    await cluster.add(TWO),
  ];
  await untilSpread(last, 8);
  const load = new WriteLoad({ ports: [last.respPort], workers: 4, depth: 4, resend: true }).start();
  const ends = [
    () => crema(others[0], "leave", "--wait", "60s"),
    () => crema(last, "leave", "named"),
    () => others[2].terminate(),
  ];
  for (const [at, end] of ends.entries()) {
    expect(await end()).toMatchObject({ code: 0 });
    expect(await others[at].exited).toEqual({ code: 0, signal: null });
    expect(workerPids(others[at])).toHaveLength(2);
    await untilSpread(last, 6 - 2 * at);
  }
  await load.stop();
  expect([...load.refused, ...load.unknown, ...(await load.verify(last.respPort))]).toEqual([]);
  expect((await crema(last, "leave")).errors).toContain("the last copy");
  expect((await crema(last, "health", "--safe-to-stop")).errors).toContain("the only node");
  const plan = await crema(last, "reshard", "--replication-factor", "2", "--dry-run");
  expect(plan.output + plan.errors).toContain("the cluster has 1");
});

it("two machines with disks restart one after the other under load, and no write fails", async () => {
  const cluster = new TestCluster();
  const ports = await freePorts(6, 2);
  const flags = await Promise.all(
    [0, 1].map(async (at) => ({
      ...TWO,
      "data-dir": await testFolder(),
      // On a busy machine a worker may need longer than the default to start, and would be removed.
      "dead-grace": "2m",
      seed: `127.0.0.1:${ports[0]},127.0.0.1:${ports[1]}`,
      port: String(ports[at]),
      "resp-port": String(ports[2 + at]),
      "http-port": String(ports[4 + at]),
    })),
  );
  const machines = flags.map((each) => cluster.launch(each));
  await Promise.all(machines.map((machine) => machine.untilReady()));
  const { members } = await untilSpread(machines[0], 4);
  const load = new WriteLoad({ ports: ports.slice(2, 4), workers: 4, depth: 4, resend: true }).start();
  for (const at of [0, 1]) {
    expect(await crema(machines[at], "health", "--safe-to-stop", "--wait", "60s")).toMatchObject({ code: 0 });
    expect(await machines[at].terminate()).toEqual({ code: 0, signal: null });
    const before = load.acknowledgedCount;
    await waitUntil("the other machine serves alone", 20_000, () => load.acknowledgedCount > before + 100);
    machines[at] = cluster.launch(flags[at]);
    await machines[at].untilReady();
  }
  await load.stop();
  expect([...load.refused, ...load.unknown, ...(await load.verify(ports[2]))]).toEqual([]);
  expect((await untilSpread(machines[0], 4)).members.map(({ nodeId }) => nodeId)).toEqual(
    members.map(({ nodeId }) => nodeId),
  );
});

it("a stop under load answers every request that was read, although the workers need each other's shards", async () => {
  const machine = new TestCluster().launch({ ...TWO, "data-dir": await testFolder() });
  await machine.untilReady();
  await untilSpread(machine, 2);
  const client = await connectTo(machine, 1);
  // The scripts must be pending at the signal, and finish within the server's time limit for a graceful close.
  const steps = Math.ceil(100_000 / slowdown());
  const slow = `local n = 0 for i = 1, ${steps} do n = n + i end return redis.call('INCR', KEYS[1])`;
  const replies = Array.from({ length: 200 }, (_, at) => client.send("EVAL", slow, "1", `key:${at}`));
  await replies[0];
  expect(await machine.terminate()).toEqual({ code: 0, signal: null });
  const answered = (await Promise.allSettled(replies)).flatMap((reply) =>
    reply.status === "fulfilled" ? [reply.value] : [],
  );
  expect(answered).toEqual(Array(200).fill(1));
});

it("a connection that a dying worker has not confirmed is closed, and does not hang", async () => {
  const machine = new TestCluster().launch(TWO);
  await machine.untilReady();
  signalWorker(machine, 2, "SIGSTOP");
  const pings: Promise<unknown>[] = [];
  for (let count = 0; count < 4; count++)
    pings.push((await connect(machine)).send("PING").catch(() => "closed"));
  await pings[3];
  signalWorker(machine, 2);
  expect((await Promise.all(pings)).toSorted()).toEqual(["PONG", "PONG", "PONG", "closed"]);
});

it("all workers refuse clients when the machine's seed belongs to another cluster than its disk", async () => {
  const cluster = new TestCluster();
  const flags = { ...TWO, "data-dir": await testFolder() };
  const before = cluster.launch(flags);
  await before.untilReady();
  await untilSpread(before, 2);
  await fill(await connect(before), 20);
  expect((await crema(before, "join", "--force", "127.0.0.1:1")).errors).toContain("runs several workers");
  await before.terminate();
  const other = cluster.launch(QUIET);
  const [port, respPort] = await freePorts(2, 2);
  const seed = (await other.untilReady()).cluster;
  const machine = cluster.launch({ ...flags, seed, port: String(port), "resp-port": String(respPort) });
  await untilLogged(machine, "The node refuses requests");
  await waitUntil("both workers refuse", 30_000, async () => {
    const replies = new Map<string, unknown>();
    for (let count = 0; count < 4; count++) {
      const client = await RespClient.open(respPort);
      replies.set(
        String(await client.ask("INFO", "server")).match(/crema_worker:\d/)?.[0] ?? "",
        await client.send("GET", "key:1"),
      );
      client.close();
    }
    expect([...replies.values()]).toEqual(
      Array(2).fill(new RespError(expect.stringContaining("belongs to cluster"))),
    );
    return true;
  });
});

it("a dead worker is removed without its machine", async () => {
  const cluster = new TestCluster();
  const flags = { ...TWO, "dead-grace": "1h", "data-dir": await testFolder() };
  const machine = cluster.launch(flags);
  await machine.untilReady();
  await cluster.add(QUIET);
  await cluster.add(QUIET);
  const { members } = await untilSpread(machine, 4);
  const dead = members.find(({ worker }) => worker?.number === 2)?.nodeId ?? "";
  writeFileSync(join(flags["data-dir"], "workers/2/crema.json"), "{}");
  signalWorker(machine, 2);
  await untilLogged(machine, "restarting it in 400 ms");
  await waitUntil("it is known to be dead", 60_000, async () =>
    (await machine.status()).members.some(({ state }) => state === "dead"),
  );
  // On a busy machine, the restarts can make the first worker count as slow for a while.
  await expect
    .poll(async () => (await crema(machine, "members")).output)
    .toMatch(/ (alive|recovering) +1\/2 /);
  await expect
    .poll(async () => JSON.parse(await machine.httpText("/readyz")))
    .toMatchObject({
      ready: true,
      problems: [expect.stringContaining("worker 2")],
    });
  expect(await crema(machine, "leave", dead, "--wait", "60s")).toMatchObject({ code: 0 });
  await untilSpread(machine, 3);
});

it("a worker that cannot start ends the whole node with the reason", async () => {
  const [port] = await freePorts(1, 2);
  const taken = createServer().listen(port + 1, "127.0.0.1");
  onTestFinished(() => void taken.close());
  const machine = new TestCluster().launch({ ...TWO, port: String(port) });
  expect(await machine.exited).toEqual({ code: 1, signal: null });
  expect(machine.lines.join("\n")).toMatch(new RegExp(`"worker":2.*cannot start.*${port + 1}`));
});

it("all workers serve while a majority needs one of them, also after a crash, and then stop cleanly", async () => {
  const cluster = new TestCluster();
  const durable = async () => ({ shards: "1", "dead-grace": "10m", "data-dir": await testFolder() });
  const staying = cluster.launch(await durable());
  await staying.untilReady();
  const paused = await cluster.add(await durable());
  // The shard and the system group cannot need all three workers.
  const flags = { ...QUIET, workers: "3", "drain-timeout": "2s" };
  const machine = cluster.launch({ ...(await durable()), ...flags, seed: staying.ready.cluster }, [
    "--keep-majority",
  ]);
  await machine.untilReady();
  await waitUntil("all groups have three voters", 30_000, async () => {
    const { system, shards } = await staying.status();
    for (const { voters, joint } of [system, ...shards]) expect([voters.length, joint]).toEqual([3, false]);
  });
  paused.signal("SIGSTOP");
  machine.signal("SIGTERM");
  const { worker: needed } = JSON.parse(await untilLogged(machine, "waiting with the stop"));
  signalWorker(machine, needed);
  await untilLogged(machine, "restarting it");
  for (const number of [needed, 1, 2, 3]) await fill(await connectTo(machine, number), 10);
  paused.signal("SIGCONT");
  expect(await machine.exited).toMatchObject({ code: 0 });
  expect(workerPids(machine)).toHaveLength(4);
  expect(await kept(await connect(staying), 10)).toBe(10);
});
