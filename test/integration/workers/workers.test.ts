// @tier main-timing
import { Redis } from "ioredis";
import { expect, it, onTestFinished } from "vitest";
import { RespError } from "../../support/resp-client.ts";
import { crema, testFolder } from "../durability/backup-process.ts";
import { freePorts, TestCluster } from "../harness.ts";
import { WriteLoad } from "../load.ts";
import { waitUntil } from "../wait-until.ts";
import { connectTo, fill, kept, QUIET, signalWorker, untilSpread } from "./machines.ts";

it("three machines with two workers each found one cluster, and lose nothing with a whole machine", async () => {
  const cluster = new TestCluster();
  const ports = await freePorts(3, 2);
  const seed = ports.map((port) => `127.0.0.1:${port}`).join();
  const machines = ports.map((port) => cluster.launch({ ...QUIET, workers: "2", port: String(port), seed }));
  const ready = await Promise.all(machines.map((machine) => machine.untilReady()));
  expect(new Set(ready.map(({ clusterId }) => clusterId)).size).toBe(1);
  const [lost, survivor] = machines;
  const load = new WriteLoad({
    ports: machines.map(({ respPort }) => respPort),
    workers: 6,
    depth: 4,
    resend: true,
  }).start();
  const { members, shards, system } = await untilSpread(survivor, 6);
  const machineOf = (id: string) => members.find(({ nodeId }) => nodeId === id)?.worker?.machine;
  for (const { voters } of [system, ...shards]) expect(new Set(voters.map(machineOf)).size).toBe(3);
  expect(JSON.parse(await lost.httpText("/safe-to-stop")).safe).toBe(true);
  const { output } = await crema(survivor, "members");
  expect(output.match(/ alive +2 /g)).toHaveLength(3);

  // Its output ends only when the workers, which share it, have ended too.
  await lost.kill();
  const before = load.acknowledgedCount;
  await waitUntil("writes go on", 30_000, () => load.acknowledgedCount > before + 200);
  await load.stop();
  expect(await load.verify(survivor.respPort)).toEqual([]);
});

it("the workers of a lone machine act as one server, and the death of one costs no data and no other connection", async () => {
  const machine = new TestCluster().launch({ ...QUIET, workers: "2", "data-dir": await testFolder() });
  await machine.untilReady();
  const one = await connectTo(machine, 1);
  const two = await connectTo(machine, 2);
  await fill(one, 200);
  await untilSpread(machine, 2);

  await one.ask("CONFIG", "SET", "slowlog-max-len", "7");
  await one.ask("ACL", "SETUSER", "app", "on", ">word", "+get", "~*");
  await one.ask("ACL", "SETUSER", "gone", "on", ">word");
  expect(await two.ask("CONFIG", "GET", "slowlog-max-len")).toEqual(["slowlog-max-len", "7"]);
  expect(await two.ask("ACL", "DELUSER", "gone")).toBe(1);
  expect(await one.ask("ACL", "USERS")).toEqual(["app", "default"]);
  expect(await two.ask("INFO", "commandstats")).toContain("cmdstat_set:calls=200,");
  await two.ask("CONFIG", "SET", "cluster-enabled", "yes");
  expect(await two.ask("CLUSTER", "SLOTS")).toEqual([
    [0, 16_383, ["127.0.0.1", machine.respPort, await one.ask("CLUSTER", "MYID"), []]],
  ]);
  const metrics = await machine.httpText("/metrics");
  expect(metrics.match(/^crema_ready\b.*/gm)).toEqual([
    'crema_ready{worker="1"} 1',
    'crema_ready{worker="2"} 1',
  ]);
  expect(metrics.match(/^# TYPE crema_ready .*/gm)).toHaveLength(1);

  const blocked = await connectTo(machine, 2);
  const id = String(await blocked.ask("CLIENT", "ID"));
  const popped = blocked.send("BLPOP", "empty", "0");
  expect(await one.ask("CLIENT", "LIST", "ID", id)).toMatch(new RegExp(`^id=${id} [^\\n]*\\n$`));
  await waitUntil(
    "the client is unblocked",
    10_000,
    async () => (await one.ask("CLIENT", "UNBLOCK", id)) === 1,
  );
  expect(await popped).toBeNull();
  expect(await one.ask("CLIENT", "KILL", "ID", id)).toBe(1);
  expect(await one.send("CLIENT", "TRACKING", "ON", "REDIRECT", id)).toBeInstanceOf(RespError);

  const listener = new Redis({ port: machine.respPort, retryStrategy: null, protocol: 2 }).on(
    "error",
    () => {},
  );
  onTestFinished(() => listener.disconnect());
  const tracking = (await listener.info("server")).includes("crema_worker:1") ? two : one;
  await tracking.ask("CLIENT", "TRACKING", "ON", "REDIRECT", String(await listener.client("ID")));
  await listener.subscribe("__redis__:invalidate");
  const invalidated = new Promise((resolve) => listener.once("message", (_, keys) => resolve(String(keys))));
  await tracking.ask("GET", "tracked");
  await one.ask("SET", "tracked", "new");
  expect(await invalidated).toBe("tracked");
  await tracking.ask("CLIENT", "TRACKING", "OFF");

  signalWorker(machine, 1);
  const replaced = await connectTo(machine, 1);
  expect(await kept(two, 200)).toBe(200);
  expect(await replaced.ask("CONFIG", "GET", "slowlog-max-len")).toEqual(["slowlog-max-len", "7"]);
  expect(await replaced.ask("ACL", "USERS")).toEqual(["app", "default"]);
  expect(await machine.terminate()).toEqual({ code: 0, signal: null });
});
