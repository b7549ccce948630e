/**
 * A disk that is full, or nearly so: its node hands over what it leads and takes no writes of its own; the fleet goes on; and
 * with space it is as before.
 */
import { execFileSync } from "node:child_process";
import { closeSync, mkdirSync, mkdtempSync, openSync, rmSync, writeSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { skipWithout } from "../../support/requirements.ts";
import { RespClient } from "../../support/resp-client.ts";
import { freePorts, TestCluster } from "../harness.ts";
import { WriteLoad } from "../load.ts";
import { waitUntil } from "../wait-until.ts";
import { DurableFleet } from "./durable-fleet.ts";
import { LargeWrites } from "./large-writes.ts";

it("a lone node with too little space answers reads and refuses writes, and says why", async () => {
  const root = mkdtempSync(join(tmpdir(), "crema-low-disk-"));
  const cluster = new TestCluster();
  onTestFinished(() => rmSync(root, { recursive: true, force: true }));
  const before = cluster.launch({ "data-dir": join(root, "data") });
  await before.untilReady();
  const writer = await RespClient.open(before.respPort);
  expect(await writer.ask("SET", "kept", "value")).toBe("OK");
  expect(await before.terminate()).toMatchObject({ code: 0 });

  // It never says that it is ready, so its ports are chosen.
  const [respPort = 0, httpPort = 0] = await freePorts(2);
  const http = `http://127.0.0.1:${httpPort}`;
  cluster.launch({
    "data-dir": join(root, "data"),
    "min-free-disk": "1024tib",
    "resp-port": String(respPort),
    "http-port": String(httpPort),
  });
  const client = await openLater(respPort);
  await waitUntil(
    "reads are served",
    10_000,
    async () => (await client.ask("GET", "kept")) === "value" || null,
  );
  await expect(client.ask("SET", "new", "value")).rejects.toThrow(
    /^MISCONF .*disk.*is full.*nothing was changed/,
  );
  expect(await fetch(`${http}/readyz`).then((answer) => answer.text())).toContain("read-only");
  expect(await fetch(`${http}/metrics`).then((answer) => answer.text())).toMatch(/^crema_disk_full 1$/m);
  client.close();
});

it("a fleet whose disks are all nearly full refuses every write but removals", async () => {
  const fleet = await DurableFleet.start(3);
  const writer = await RespClient.open(fleet.respPorts[0] ?? 0);
  const keys = Array.from({ length: 40 }, (_, key) => `key:${key}`);
  await Promise.all(keys.map((key) => writer.ask("SET", key, "before")));
  await writer.ask("SET", "passing", "before", "PX", "5000");
  writer.close();
  const members = [0, 1, 2];
  for (const member of members) await fleet.stop(member);
  for (const member of members) fleet.launch(member, { "min-free-disk": "1024tib" });

  const clients = await Promise.all(fleet.respPorts.map(openLater));
  const [client] = clients as [RespClient];
  await waitUntil("reads are served", 20_000, async () => {
    const values = await Promise.all(keys.map((key) => client.ask("GET", key)));
    return values.every((value) => value === "before") || null;
  });
  const outcomes = new Map<string, number>();
  for (let round = 0; round < 6; round++) {
    const asked = keys.map((key, at) =>
      (clients[at % 3] as RespClient)
        .ask("SET", key, `round ${round}`)
        .then(String, (error: Error) => error.message),
    );
    for (const reply of await Promise.all(asked)) {
      const kind = /^(OK|\S+)/.exec(reply)?.[0] ?? reply;
      outcomes.set(kind, (outcomes.get(kind) ?? 0) + 1);
    }
  }
  expect([...outcomes]).toEqual([["MISCONF", 6 * keys.length]]);
  expect(await client.ask("GET", "key:1")).toBe("before");
  for (const key of keys.slice(0, 20)) expect(await client.ask("DEL", key)).toBe(1);
  expect(await client.ask("GET", "key:1")).toBeNull();
  await waitUntil("keys expire", 20_000, async () => (await client.ask("EXISTS", "passing")) === 0 || null);
  for (const each of clients) each.close();
});

for (const fsync of ["always", "interval:200"])
  it(`with --fsync ${fsync} a node whose disk fills up leads nothing any more, loses nothing, and recovers when there is space`, async (context) => {
    const disk = mountSmallDisk();
    if (disk === null) return skipWithout(context, "the right to mount a file system");
    const fleet = await DurableFleet.start(3, { "min-free-disk": "0", "dead-grace": "60s", fsync });
    await fleet.kill([0]);
    rmSync(fleet.dataDir(0), { recursive: true });
    const moved = fleet.launch(0, { "data-dir": join(disk, "data") });
    await moved.untilReady();
    await fleet.cluster.untilSettled();
    await fleet.cluster.untilBalanced();
    const load = new WriteLoad({ ports: fleet.respPorts, workers: 4, depth: 4, resend: false }).start();

    const ballast = join(disk, "ballast");
    fill(ballast);
    await waitUntil("the node knows that its disk is full", 30_000, async () => {
      const answer = await fetch(`http://${moved.ready.http}/readyz`);
      return (await answer.text()).includes("read-only") || null;
    });
    await waitUntil("the others lead everything", 30_000, async () => {
      const { shards } = await fleet.node(1).status();
      return shards.every(({ leader }) => leader !== null && leader !== moved.ready.nodeId) || null;
    });
    const acknowledged = load.acknowledgedCount;
    await waitUntil("writes go on", 20_000, () => load.acknowledgedCount > acknowledged + 60 || null);

    rmSync(ballast);
    await waitUntil("the node is ready again", 30_000, async () => {
      const answer = await fetch(`http://${moved.ready.http}/readyz`);
      return answer.ok || null;
    });
    await fleet.cluster.untilBalanced();
    await load.stop();
    expect(moved.exit).toBeNull();
    for (const port of fleet.respPorts) expect(await load.verify(port)).toEqual([]);
  });

it("a lone node whose disk fills up during large writes resumes, and has them all after a kill", async (context) => {
  const disk = mountSmallDisk();
  if (disk === null) return skipWithout(context, "the right to mount a file system");
  const flags = { "data-dir": join(disk, "data"), "min-free-disk": "0", shards: "1" };
  const fleet = await DurableFleet.start(1, flags);
  const load = new LargeWrites({ ports: fleet.respPorts, workers: 2, depth: 2, resend: false }).start();
  const goesOn = (count = load.acknowledgedCount) =>
    waitUntil("writes go on", 30_000, () => load.acknowledgedCount > count + 20 || null);
  await goesOn();
  fill(join(disk, "ballast"));
  await waitUntil(
    "the node knows that its disk is full",
    30_000,
    async () => /^crema_disk_full 1$/m.test(await fleet.node(0).httpText("/metrics")) || null,
  );
  rmSync(join(disk, "ballast"));
  await goesOn();
  await load.stop();
  await fleet.kill([0]);
  await fleet.startStopped();
  await load.expectKept(fleet.respPorts[0] ?? 0);
});

/** As soon as somebody listens there. */
function openLater(port: number): Promise<RespClient> {
  return waitUntil("the Redis door is open", 20_000, () => RespClient.open(port).catch(() => null));
}

/** A file system of 48 MiB for this test alone; null where that is not allowed. */
function mountSmallDisk(): string | null {
  const folder = mkdtempSync(join(tmpdir(), "crema-small-disk-"));
  try {
    execFileSync("mount", ["-t", "tmpfs", "-o", "size=48m", "tmpfs", folder], { stdio: "ignore" });
  } catch {
    rmSync(folder, { recursive: true });
    return null;
  }
  onTestFinished(() => {
    execFileSync("umount", ["-l", folder]);
    rmSync(folder, { recursive: true, force: true });
  });
  mkdirSync(join(folder, "data"));
  return folder;
}

/** Writes until nothing fits any more. */
function fill(path: string): void {
  const file = openSync(path, "w");
  const block = Buffer.alloc(64 * 1024, 1);
  try {
    for (;;) writeSync(file, block);
  } catch (error) {
    if (!(error instanceof Error && "code" in error && error.code === "ENOSPC")) throw error;
  } finally {
    closeSync(file);
  }
}
