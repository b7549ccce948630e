/**
 * Machines that are lost for good, majorities with them, and the one command that is meant for that: real processes.
 */
import { expect, it } from "vitest";
import { groupOfShard } from "../../../src/foundation/base/ids.ts";
import { loadKeyHash } from "../../../src/foundation/sharding/key-hash.ts";
import { RespClient } from "../../support/resp-client.ts";
import { TestCluster } from "../harness.ts";
import type { NodeProcess } from "../node-process.ts";
import { waitUntil } from "../wait-until.ts";
import { crema } from "./backup-process.ts";

const KEYS = 40;

it("crema recover tells the price, and with --force the survivors go on with what they hold", async () => {
  const cluster = new TestCluster();
  const nodes = await cluster.start(5, { shards: "16" });
  const [survivor, other, ...victims] = nodes;
  if (survivor === undefined || other === undefined) throw new Error("five nodes were started");
  const client = await RespClient.open(survivor.respPort);
  for (let at = 0; at < KEYS; at++) expect(await client.ask("SET", `key:${at}`, `value:${at}`)).toBe("OK");
  // Quiet groups have told all their followers what is committed.
  await waitUntil("every replica has everything", 20_000, async () => {
    const quiet = await Promise.all(nodes.map(isQuiet));
    return quiet.every(Boolean) ? true : null;
  });
  await Promise.all(victims.map((victim) => victim.kill()));

  await waitUntil("a shard says that it has no majority", 30_000, async () => {
    const answers = await Promise.all(
      Array.from({ length: KEYS }, (_, at) => client.ask("GET", `key:${at}`).catch(String)),
    );
    return answers.some((answer) => String(answer).includes("has no majority")) ? true : null;
  });
  const plan = await waitUntil("gossip has given all three up", 30_000, async () => {
    const told = await crema(survivor, "recover", "--json");
    const { obstacle, lost } = JSON.parse(told.output);
    return obstacle === null && lost.length === 3 ? told.output : null;
  });
  expect(JSON.parse(plan).steps.length).toBeGreaterThan(0);
  const outage = await untilSaid(survivor, "outage");
  expect(outage).toMatch(/^no leader since .* for shards? \d/);
  for (const victim of victims) expect(outage).toContain(`${victim.ready.nodeId} at ${victim.ready.cluster}`);
  expect(outage).toContain("'crema recover' if they have exited");
  const dry = await crema(survivor, "recover");
  expect(dry).toMatchObject({ code: 0 });
  expect(dry.output).toContain("Consequences:");

  const done = await crema(survivor, "recover", "--force");
  expect(done).toMatchObject({ code: 0 });
  await waitUntil("two nodes hold everything that is left", 30_000, async () => {
    const { members, shards } = await other.status();
    const whole = shards.every(({ leader, voters }) => leader !== null && voters.length === 2);
    return members.length === 2 && whole ? true : null;
  });
  // Exactly what the plan names is gone: the keys of shards whose every copy was on a lost machine.
  const emptied = new Set(
    JSON.parse(plan)
      .steps.filter(({ lastIndex }: { lastIndex: number }) => lastIndex === 0)
      .map(({ group }: { group: number }) => group),
  );
  const keyHash = await loadKeyHash();
  const { shardCount } = await survivor.status();
  for (let at = 0; at < KEYS; at++) {
    const key = `key:${at}`;
    const left = emptied.has(groupOfShard(keyHash.modulo(key, shardCount))) ? null : `value:${at}`;
    expect({ key, value: await client.ask("GET", key) }).toEqual({ key, value: left });
  }
  expect(await client.ask("SET", "after", "recovery")).toBe("OK");
  expect((await crema(other, "recover")).output).toContain("there is nothing to recover");
  client.close();
  const lost = JSON.parse(plan).lost.join(", ");
  expect(survivor.lines.filter((line) => line.includes("admin command"))).toEqual([
    expect.stringMatching(
      new RegExp(`admin command over HTTP from 127\\.0\\.0\\.1:\\d+: recover without the nodes ${lost}`),
    ),
  ]);
  expect(await untilSaid(survivor, "outage-over")).toMatch(
    /again after \d+ s; \d+ requests through this node failed/,
  );
});

/** The first line of the node's log about an event of this type. */
function untilSaid(node: NodeProcess, event: string): Promise<string> {
  return waitUntil(`${node.label} says ${event}`, 30_000, async () => {
    const line = node.lines.find((candidate) => candidate.includes(`"event":"${event}"`));
    return line === undefined ? null : String(JSON.parse(line).msg);
  });
}

async function isQuiet(node: NodeProcess): Promise<boolean> {
  const metrics = await node.httpText("/metrics");
  const gauge = (name: string): number =>
    Number(new RegExp(`^${name}(?:\\{.*\\})? (\\d+)$`, "m").exec(metrics)?.[1]);
  return gauge("crema_groups_quiesced") === gauge("crema_groups_hosted");
}
