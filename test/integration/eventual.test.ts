/** Eventual keyspaces of real nodes, by all the ways in: Redis clients, HTTP and the `crema` program, and over a restart. */
// @tier main-timing
import { expect, test } from "vitest";
import { RespClient, RespError } from "../support/resp-client.ts";
import { crema } from "./durability/backup-process.ts";
import { DurableFleet } from "./durability/durable-fleet.ts";
import type { NodeProcess } from "./node-process.ts";
import { waitUntil } from "./wait-until.ts";

const FLAGS = { "eventual-keys": "flag:=flags", shards: "2" };

async function run(node: NodeProcess, ...argv: readonly string[]): Promise<string> {
  const { code, output, errors } = await crema(node, "keyspace", ...argv);
  return `${code} ${output}${errors}`;
}

test("a keyspace on disk is written by Redis clients and HTTP, and is there after all nodes were restarted", async () => {
  const fleet = await DurableFleet.start(2, FLAGS);
  expect(await run(fleet.node(0), "create", "flags", "--storage", "disk", "--consistency", "all")).toBe(
    "0 OK\n",
  );
  await waitUntil("the other node knows the settings", 10_000, async () =>
    (await run(fleet.node(1), "list")).includes("storage disk") ? true : null,
  );

  const [one, other] = await Promise.all(fleet.respPorts.map((port) => RespClient.open(port)));
  if (one === undefined || other === undefined) throw new Error("two nodes were started");
  expect(await one.ask("SET", "flag:a", "on")).toBe("OK");
  expect(await one.ask("MSET", "flag:b", "off", "flag:d", "d")).toBe("OK");
  expect(await other.ask("MGET", "flag:a", "flag:b", "flag:c")).toEqual(["on", "off", null]);
  expect(await other.ask("EXISTS", "flag:a", "flag:b", "flag:c")).toBe(2);
  expect(await other.ask("DEL", "flag:b", "flag:c", "flag:d")).toBe(2);
  expect(await one.ask("SET", "strong", "value")).toBe("OK");
  expect(await one.ask("GET", "flag:b")).toBeNull();
  expect(await one.ask("SET", "flag:short", "v", "PX", "1")).toBe("OK");
  await waitUntil("it has ended", 10_000, async () => (await one.ask("GET", "flag:short")) === null || null);
  for (const command of [
    ["MGET", "flag:a", "strong"],
    ["INCR", "flag:a"],
    ["SET", "flag:a", "v", "NX"],
    ["EVAL", "return redis.call('GET', KEYS[1])", "1", "flag:a"],
    ["LPUSH", "flag:a", "v"],
  ])
    expect(await one.send(...command), command[0]).toBeInstanceOf(RespError);
  expect(await one.ask("MULTI")).toBe("OK");
  expect(await one.ask("GET", "flag:a")).toBe("QUEUED");
  expect(await one.send("EXEC")).toBeInstanceOf(RespError);

  const url = `http://${fleet.node(1).ready.http}/eventual/flags/flag:a`;
  expect(await (await fetch(url)).text()).toBe("on");
  expect((await fetch(url, { method: "PUT", body: "by HTTP" })).status).toBe(204);
  expect(await one.ask("GET", "flag:a")).toBe("by HTTP");
  one.close();
  other.close();

  await Promise.all([fleet.stop(0), fleet.stop(1)]);
  await fleet.startStopped();
  expect(await run(fleet.node(0), "list")).toMatch(
    /^0 flags {2}\d keys on this node {2}replicas all {2}storage disk/,
  );
  const again = `http://${fleet.node(0).ready.http}/eventual/flags/flag:a`;
  expect(await (await fetch(again)).text()).toBe("by HTTP");
  expect(await run(fleet.node(0), "repair")).toBe("0 synchronized with 1 other members\n");
  expect(await run(fleet.node(0), "drop", "flags")).toBe("0 OK\n");
  expect(await run(fleet.node(0), "drop", "flags")).toBe("1 no such keyspace: flags\n");
  expect((await fetch(again)).status).toBe(404);
});
