import { expect, it, onTestFinished, vi } from "vitest";
import { Backlogs } from "../../../src/foundation/scheduler/backlogs.ts";
import { SubscriptionReader, UNREAD_MESSAGES_MAX } from "../../../src/library/api/subscription.ts";
import { Receipts } from "../../../src/requests/pubsub/logged/receipts.ts";
import { VirtualClock } from "../../../src/sim/virtual-clock.ts";
import { WatchPace } from "../../../src/streams/changes/watch-pace.ts";
import { connected } from "../../support/virtual-client.ts";
import { VirtualCluster } from "../../support/virtual-cluster.ts";

it("a client publishes in order, and its subscriptions outlive their member", async () => {
  const cluster = new VirtualCluster(5);
  for (const machine of [1, 2, 3]) cluster.start(machine, machine === 1 ? [] : [1], { shards: 2 });
  expect(await cluster.until(() => cluster.ready && cluster.settledWith(3), 60_000)).toBe(true);
  const client = await connected(cluster, 9);
  const { messageApi } = client;
  const [news, all] = ["news", { pattern: "n*" }].map((name) => messageApi.subscribe(name, {}));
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

it("a burst of a client is published at the pace of the other members, and arrives whole and in order", async () => {
  const cluster = new VirtualCluster(7);
  for (const machine of [1, 2, 3]) cluster.start(machine, machine === 1 ? [] : [1], { shards: 1 });
  expect(await cluster.until(() => cluster.ready && cluster.settledWith(3), 60_000)).toBe(true);
  const { messageApi } = await connected(cluster, 9);
  const heard = cluster.members.map(() => []);
  for (const [at, { node }] of cluster.members.entries())
    node.messages.listen({ kind: "channel", name: "news" }, { hear: ({ text }) => heard[at].push(text) });
  await cluster.run(1_000);
  const received = vi.spyOn(Receipts.prototype, "received").mockImplementation(() => {});
  onTestFinished(() => received.mockRestore());
  const texts = Array.from({ length: 3_000 }, (_, at) => String(at));
  const published = Promise.all(texts.map((text) => messageApi.publish("news", text)));
  await cluster.run(300);
  expect(heard.map(({ length }) => length)).toEqual([1_024, 1_024, 1_024]);
  // A member that sends no receipts does not hold the publisher for good.
  await cluster.settle(published);
  await cluster.run(100);
  expect(heard).toEqual([texts, texts, texts]);
});

it("the messages of clients cause a limited number of deliveries in one turn of their member", async () => {
  const cluster = new VirtualCluster(8);
  const { node, clock } = cluster.start(1, [], { shards: 1 });
  expect(await cluster.until(() => cluster.ready, 60_000)).toBe(true);
  const { messageApi } = await connected(cluster, 9);
  const turns = [];
  let inTurn = 0;
  const hear = () => {
    if (inTurn++ > 0) return;
    clock.defer(() => {
      turns.push(inTurn);
      inTurn = 0;
    });
  };
  for (let at = 0; at < 200; at++) node.messages.listen({ kind: "channel", name: "news" }, { hear });
  await cluster.settle(Promise.all(Array.from({ length: 1_000 }, () => messageApi.publish("news", "m"))));
  await cluster.run(10);
  expect(turns).toEqual(Array(5).fill(40_000));
});

it("a subscriber that reads at once keeps up with any burst that its socket delivers in one turn", async () => {
  const pace = new WatchPace(new VirtualClock(), true);
  const reader = new SubscriptionReader(pace, new Backlogs(new VirtualClock()), undefined, () => {});
  let read = 0;
  const reading = (async () => {
    for await (const _ of reader) read++;
  })();
  for (let sent = 0; sent < 2 * UNREAD_MESSAGES_MAX; sent++) {
    reader.hear({ kind: "channel", channel: "news", text: "m" }, null);
    if (sent % 512 === 0) await new Promise(setImmediate);
  }
  await new Promise(setImmediate);
  await reader.return();
  await reading;
  expect(read).toBe(2 * UNREAD_MESSAGES_MAX - 128);
});
