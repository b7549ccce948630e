/** The nodes of the previous release have their own flags. The cluster takes them over at `crema upgrade`, if the members agree. */
import { expect, it } from "vitest";
import { crema, redisAt, testFolder } from "../integration/durability/backup-process.ts";
import { freePorts, TestCluster } from "../integration/harness.ts";
import { oldRelease } from "./old-release.ts";

it("a store in memory with backups moves to disks, and keeps the flags on which its members agree", async (context) => {
  const old = oldRelease(context);
  const cluster = new TestCluster();
  const own = {
    preset: "store",
    "backup-to": await testFolder(),
    "eventual-keys": "flag:=flags",
    shards: "1",
  };
  const launch = async (flags: Record<string, string>, folder?: string) => {
    const launched = cluster.launch(flags, [], [], folder);
    await launched.untilReady();
    return launched;
  };
  const founder = await launch(own, old);
  await redisAt(founder).set("order:1", "paid");
  await redisAt(founder).set("flag:beta", "on");

  const [port] = await freePorts(1);
  const machine = { seed: founder.ready.cluster, port: String(port), "data-dir": await testFolder() };
  const start = (flags: Record<string, string>) => launch({ ...machine, ...flags });
  let node = await start({ ...own, "idle-ttl": "1h", eviction: "lru" });
  const other = await launch({ ...own, seed: node.ready.cluster, "data-dir": await testFolder() });
  await cluster.untilSettled();
  expect(await founder.terminate()).toMatchObject({ code: 0 });
  await cluster.untilSettled();
  const refusalOf = async (...command: string[]): Promise<string> => {
    const { code, errors } = await crema(other, ...command);
    expect(code).not.toBe(0);
    return errors;
  };
  expect(await refusalOf("config", "set", "idle-ttl", "1h")).toContain("until 'crema upgrade'");
  expect(await refusalOf("upgrade")).toMatch(/--idle-ttl is (1h on .*, but 0|0 on .*, but 1h) on/);
  await node.terminate();
  node = await start({ ...own, eviction: "lru" });
  await cluster.untilSettled();
  expect(await refusalOf("upgrade")).toContain("--eviction lru is not in force");
  await node.terminate();
  node = await start(own);
  await cluster.untilSettled();
  expect(await crema(other, "upgrade")).toMatchObject({ code: 0, errors: "" });

  await node.terminate();
  const refused = cluster.launch({ ...machine, "idle-ttl": "1h" });
  expect(await refused.exited).toMatchObject({ code: 2 });
  expect(refused.lines.join("\n")).toContain("--idle-ttl 1h conflicts with the cluster");
  node = await start({});
  await expect.poll(() => redisAt(node).get("flag:beta")).toBe("on");
  expect(await redisAt(node).get("order:1")).toBe("paid");
  expect((await crema(node, "config", "get", "backup-to")).output).toContain(own["backup-to"]);
}, 180_000);
