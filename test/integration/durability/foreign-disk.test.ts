/**
 * A machine is started for one cluster with the disk of another: it must not answer for either, nor fill anybody's log.
 */
// @tier long
import { join } from "node:path";
import { expect, it } from "vitest";
import { RespClient, RespError } from "../../support/resp-client.ts";
import { freePorts, TestCluster } from "../harness.ts";
import type { NodeProcess } from "../node-process.ts";
import { waitUntil } from "../wait-until.ts";
import { crema, entriesOf, testFolder } from "./backup-process.ts";

/** Long enough for every interval at which nodes dial, ask or look up. */
const QUIET_MS = 12_000;

/** What matters of a log; that this machine is busy does not. */
const told = ({ lines }: NodeProcess): string[] =>
  lines.filter((line) => !line.includes('"level":"debug"') && !line.includes("event loop blocked"));

it("a node with the disk of another cluster answers nobody, says so once, and gives its data to a backup", async () => {
  const folder = await testFolder();
  const [port, respPort, httpPort] = await freePorts(3);
  const flags = {
    port: String(port),
    "resp-port": String(respPort),
    "http-port": String(httpPort),
    "data-dir": join(folder, "data"),
  };
  const stray = new TestCluster().launch(flags);
  await stray.untilReady();
  const first = await RespClient.open(respPort ?? 0);
  expect(await first.ask("SET", "key", "of another cluster")).toBe("OK");
  await stray.terminate();

  const cluster = new TestCluster();
  const members = await cluster.start(2);
  const { cluster: seed, clusterId } = await (members[0] as NodeProcess).untilReady();
  const again = new TestCluster().launch({ ...flags, seed });
  const answer = async (): Promise<RespError> => {
    const client = await RespClient.open(respPort ?? 0);
    const value = await client.send("GET", "key");
    client.close();
    expect(value).toBeInstanceOf(RespError);
    return value as RespError;
  };
  const refused = await waitUntil("it says which clusters these are", 20_000, async () => {
    const { message } = await answer();
    return message.includes(clusterId) ? message : null;
  });
  expect(refused).toMatch(/^CLUSTERDOWN this node's data belongs to cluster/);
  const door = { ready: { http: `127.0.0.1:${httpPort}` } } as NodeProcess;
  expect((await fetch(`http://${door.ready.http}/readyz`)).status).toBe(503);

  await waitUntil(
    "its log says what to do",
    5_000,
    () => told(again).some((line) => line.includes("crema backup")) || null,
  );
  const before = [again, ...members].map((node) => told(node).length);
  await new Promise((resolve) => setTimeout(resolve, QUIET_MS));
  await answer();
  expect([again, ...members].map((node, at) => told(node).slice(before[at]))).toEqual([[], [], []]);
  expect(again.isReady).toBe(false);

  const path = join(folder, "stray.crema");
  const backup = await crema(door, "backup", "--out", path);
  expect(backup.errors + backup.output).toContain("1 key");
  expect([...(await entriesOf(path)).keys()]).toEqual(["key"]);
});
