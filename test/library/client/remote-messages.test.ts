import { expect, it } from "vitest";
import { VolatileLogStore } from "../../../src/consensus/host/volatile-log-store.ts";
import { connected } from "../../support/virtual-client.ts";
import { VirtualCluster } from "../../support/virtual-cluster.ts";

it("a client publishes in order, and its subscriptions outlive their member", async () => {
  const cluster = new VirtualCluster(5);
  for (const machine of [1, 2, 3]) cluster.start(machine, machine === 1 ? [] : [1], { shards: 2 });
  expect(await cluster.until(() => cluster.ready && cluster.settledWith(3), 60_000)).toBe(true);
  const client = await connected(cluster, 9);
  const { messageApi } = client;
  const [news, all] = ["news", "n*"].map((name) => messageApi.subscribe(name, {}));
  await cluster.settle(Promise.all([news.started, all.started]));
  const next = async (subscription) => (await cluster.settle(subscription.next())).value?.message;

  // More than the link takes at once.
  const texts = Array.from({ length: 40 }, (_, at) => String(at).padEnd(100_000));
  expect(await cluster.settle(Promise.all(texts.map((text) => messageApi.publish("news", text))))).toEqual(
    texts.map(() => 2),
  );
  for (const text of texts) expect([await next(news), await next(all)]).toEqual([text, text]);
  await all.return();

  const holder = () => cluster.living.find(({ node }) => node.messages.topics("channel") > 0);
  cluster.kill(holder());
  await expect(cluster.settle(messageApi.publish("news", "lost"))).rejects.toMatchObject({ ambiguous: true });
  expect(await cluster.until(() => holder() !== undefined, 10_000)).toBe(true);
  expect(await cluster.settle(messageApi.publish("news", "again"))).toBe(1);
  expect(await next(news)).toBe("again");

  await cluster.settle(client.close());
  expect(await next(news)).toBeUndefined();
  await expect(messageApi.publish("news", "late")).rejects.toMatchObject({ code: "CREMA_CLOSED" });
  expect(await cluster.until(() => holder() === undefined, 10_000)).toBe(true);
});

it("a client sends no messages to members of cluster version 3", async () => {
  const cluster = new VirtualCluster(6);
  cluster.start(1, [], { shards: 1 }, { store: new VolatileLogStore(), speaks: { min: 1, max: 3 } });
  const { messageApi } = await connected(cluster, 9);
  await expect(messageApi.publish("news", "m")).rejects.toThrow("crema upgrade");
});
