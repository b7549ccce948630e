/**
 * Clients that read and write large values through one of three nodes: theirs is the wait, and no link breaks. What it means for leaders the
 * simulator tells (`bulk-readers`, `bulk-writers`), for here processes also wait for their turn on a machine that others use.
 */
// @tier long
import { expect, it } from "vitest";
import { RespClient, RespError, type RespValue } from "../support/resp-client.ts";
import { TestCluster } from "./harness.ts";
import type { NodeProcess } from "./node-process.ts";

const CLIENTS = 16;
const KEYS = Array.from({ length: 6 }, (_, at) => `image:${at}`);
const VALUE = "x".repeat(1024 * 1024);

async function linksLost(nodes: readonly NodeProcess[]): Promise<number> {
  const pages = nodes.map(async (node) => (await fetch(`http://${node.ready.http}/metrics`)).text());
  const counts = (await Promise.all(pages)).map(
    (page) => /^crema_link_links_lost_total (\d+)/m.exec(page)?.[1],
  );
  return counts.reduce((sum, count) => sum + Number(count), 0);
}

it("large values that many clients read and write through one node break no link", async () => {
  const cluster = new TestCluster();
  const nodes = await cluster.start(3, { shards: "16" });
  await cluster.untilBalanced();
  const [node] = nodes as [NodeProcess];
  const clients = await Promise.all(Array.from({ length: CLIENTS }, () => RespClient.open(node.respPort)));
  const ask = async (send: (client: RespClient, key: string) => Promise<RespValue>): Promise<RespValue[]> =>
    Promise.all(clients.flatMap((client) => KEYS.map((key) => send(client, key))));
  const lostBefore = await linksLost(nodes);

  const written = await ask((client, key) => client.send("SET", key, VALUE));
  const read = await ask((client, key) => client.send("GET", key));
  // Where machines are busy with other things some are told to come back.
  const isTold = (reply: RespValue): boolean =>
    reply instanceof RespError && /^(BUSY|TIMEOUT)/.test(reply.message);
  expect(written.filter((reply) => reply !== "OK" && !isTold(reply))).toEqual([]);
  expect(read.filter((reply) => reply !== VALUE && !isTold(reply))).toEqual([]);
  expect(read.filter((reply) => reply === VALUE).length).toBeGreaterThan(read.length / 2);
  expect(await linksLost(nodes)).toBe(lostBefore);
  for (const client of clients) client.close();
});
