/** Clients that wait for elements while the node that leads the shard dies. */
import { expect, it, onTestFinished } from "vitest";
import { RespClient, type RespValue } from "../support/resp-client.ts";
import { sharedCluster, TestCluster } from "./harness.ts";
import type { NodeProcess } from "./node-process.ts";
import { waitUntil } from "./wait-until.ts";

const threeNodes = sharedCluster(3);

async function connect(node: NodeProcess): Promise<RespClient> {
  const client = await RespClient.open(node.respPort);
  onTestFinished(() => client.close());
  return client;
}

async function untilWaiting(node: NodeProcess, count: number): Promise<void> {
  const client = await connect(node);
  await waitUntil(`${count} clients wait`, 10_000, async () =>
    String(await client.ask("INFO", "clients")).includes(`blocked_clients:${count}\r\n`) ? true : null,
  );
}

it("clients keep their places over a change of leaders, and one that has gone takes nothing", async () => {
  const cluster = new TestCluster();
  const nodes = await cluster.start(3, { shards: "1" });
  const { leader } = (await cluster.status()).shards[0] ?? {};
  const leading = nodes.find((node) => node.ready.nodeId === leader);
  const [first, second] = nodes.filter((node) => node !== leading);
  if (leading === undefined || first === undefined || second === undefined)
    throw new Error("one of three leads");

  const answers: Promise<RespValue>[] = [];
  const waiting: RespClient[] = [];
  for (const [at, node] of [first, second, first, second].entries()) {
    const client = await connect(node);
    waiting.push(client);
    answers.push(client.ask("BLPOP", "queue", "0"));
    await untilWaiting(node, Math.floor(at / 2) + 1);
  }
  expect(await (await connect(first)).ask("INFO", "clients")).toContain(
    "blocked_clients:2\r\ntotal_blocking_keys:1\r\ntotal_blocking_keys_on_nokey:0\r\n",
  );
  await leading.kill();
  waiting[1]?.close();
  await expect(answers[1]).rejects.toThrow();
  await untilWaiting(second, 1);

  const writer = await connect(second);
  await waitUntil("the other nodes lead", 20_000, async () =>
    (await writer.send("RPUSH", "queue", "a", "b", "c", "d")) === 4 ? true : null,
  );
  expect(await Promise.all([answers[0], answers[2], answers[3]])).toEqual([
    ["queue", "a"],
    ["queue", "b"],
    ["queue", "c"],
  ]);
  expect(await writer.ask("LRANGE", "queue", "0", "-1")).toEqual(["d"]);
  expect(await writer.ask("BLPOP", "queue", "other", "1")).toEqual(["queue", "d"]);
  expect(await writer.ask("BLPOP", "queue", "0.1")).toBeNull();
});

it.each([
  [["BLPOP", "queue", "0"], ["queue", "element"], []],
  [["BLMOVE", "queue", "taken", "LEFT", "RIGHT", "0"], "element", ["element"]],
])(
  "an element that %s took for a client of a dead node goes to the next one",
  async (call, answer, taken) => {
    const cluster = new TestCluster();
    const nodes = await cluster.start(3, { shards: "1" });
    const { leader } = (await cluster.status()).shards[0] ?? {};
    const [victim, living] = nodes.filter((node) => node.ready.nodeId !== leader);
    if (victim === undefined || living === undefined) throw new Error("two of three follow");
    const lost = expect((await connect(victim)).ask(...call)).rejects.toThrow();
    await untilWaiting(victim, 1);
    const next = (await connect(living)).ask(...call);
    await untilWaiting(living, 1);
    await victim.kill();
    await lost;
    const writer = await connect(living);
    expect(await writer.ask("RPUSH", "queue", "element")).toBe(1);
    expect(await next).toEqual(answer);
    expect(await writer.ask("LRANGE", "taken", "0", "-1")).toEqual(taken);
  },
);

it("CLIENT UNBLOCK ends the waiting of a client, and what follows on its connection is answered", async () => {
  const [node] = await threeNodes();
  const [client, other] = [await connect(node), await connect(node)];
  const id = String(await client.ask("CLIENT", "ID"));
  const answers = [client.send("BLPOP", "queue", "0"), client.send("PING")];
  await untilWaiting(node, 1);
  expect(await other.ask("CLIENT", "UNBLOCK", id, "ERROR")).toBe(1);
  expect(await answers[0]).toMatchObject({ message: "UNBLOCKED client unblocked via CLIENT UNBLOCK" });
  expect(await answers[1]).toBe("PONG");
  expect(await other.ask("CLIENT", "UNBLOCK", id)).toBe(0);
});

it("a client does not wait any more when CLIENT UNBLOCK is answered", async () => {
  const [node] = await threeNodes();
  const [client, other] = [await connect(node), await connect(node)];
  const id = String(await client.ask("CLIENT", "ID"));
  for (let round = 0; round < 10; round++) {
    const popped = client.send("BLPOP", `queue${round}`, "0");
    await untilWaiting(node, 1);
    await other.ask("CLIENT", "UNBLOCK", id);
    expect(await other.ask("INFO", "clients")).toContain("blocked_clients:0\r\n");
    expect(await popped).toBeNull();
  }
});
