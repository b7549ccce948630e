/** Messages between whole nodes in virtual time. */
import { beforeEach, describe, expect, test } from "vitest";
import type { Message } from "../../../src/requests/pubsub/listeners.ts";
import type { Topic } from "../../../src/requests/pubsub/topic-table.ts";
import { VirtualCluster, type VirtualMember } from "../../support/virtual-cluster.ts";

let cluster: VirtualCluster;
let members: readonly VirtualMember[];

async function openCluster(
  seed: number,
  options: Parameters<VirtualCluster["start"]>[3] | null = null,
): Promise<void> {
  cluster = new VirtualCluster(seed);
  members = [1, 2, 3].map((machine) =>
    cluster.start(machine, [1, 2, 3], { shards: 2 }, options ?? undefined),
  );
  expect(await cluster.until(() => cluster.ready, 30_000)).toBe(true);
}

beforeEach(() => openCluster(1));

/** Listens to `topic` through a member; resolves once the others know. */
async function listen(at: number, topic: Topic): Promise<string[]> {
  const heard: string[] = [];
  const messages = member(at).node.messages;
  messages.listen(topic, {
    hear: ({ text }, pattern) => heard.push(pattern === null ? text : `${pattern} ${text}`),
  });
  await cluster.settle(new Promise<void>((resolve) => messages.whenKnown(resolve)));
  return heard;
}

function member(at: number): VirtualMember {
  const found = members[at];
  if (found === undefined) throw new Error(`there is no member ${at}`);
  return found;
}

function publish(at: number, channel: string, text: string, kind: Message["kind"] = "channel"): number {
  return member(at).node.messages.publish({ kind, channel, text });
}

const NEWS: Topic = { kind: "channel", name: "news" };

describe("a message", () => {
  test("reaches everybody who listens, through any node, in the order of its publisher", async () => {
    const heard = [await listen(0, NEWS), await listen(1, NEWS), await listen(2, NEWS)];
    const sent = Array.from({ length: 300 }, (_, n) => `${n}`);
    for (const text of sent) expect(publish(1, "news", text)).toBe(3);
    await cluster.run(100);
    expect(heard).toEqual([sent, sent, sent]);
  });

  test("is sent once to a node, however many listen there, and not at all to others", async () => {
    const heard = [
      await listen(0, NEWS),
      await listen(0, NEWS),
      await listen(0, { kind: "pattern", name: "n*" }),
    ];
    expect(publish(2, "news", "a")).toBe(3);
    expect(publish(2, "weather", "b")).toBe(0);
    await cluster.run(100);
    expect(heard).toEqual([["a"], ["a"], ["n* a"]]);
    expect(members.map(({ node }) => node.messages.counters.received)).toEqual([1, 0, 0]);
  });

  test("to a shard channel is for those who listen to one of this name", async () => {
    const heard = [await listen(0, NEWS), await listen(1, { kind: "shard-channel", name: "news" })];
    expect(publish(2, "news", "a", "shard-channel")).toBe(1);
    await cluster.run(100);
    expect(heard).toEqual([[], ["a"]]);
  });

  test("reaches nobody any more who has left", async () => {
    const heard: string[] = [];
    const listener = { hear: ({ text }: Message) => void heard.push(text) };
    const { messages } = member(0).node;
    messages.listen(NEWS, listener);
    await cluster.run(100);
    expect(publish(1, "news", "a")).toBe(1);
    await cluster.run(100);
    messages.leave(NEWS, listener);
    await cluster.run(100);
    expect(publish(1, "news", "b")).toBe(0);
    expect(member(1).node.messages.names("channel", null).size).toBe(0);
    await cluster.run(100);
    expect(heard).toEqual(["a"]);
  });
});

describe("a gap", () => {
  /** Subscribes to each channel through the first member. Returns the channels whose listeners were notified of a loss. */
  async function missedOf(...channels: readonly string[]): Promise<Set<string>> {
    const missed = new Set<string>();
    const { messages } = member(0).node;
    for (const name of channels)
      messages.listen(
        { kind: name.endsWith("*") ? "pattern" : "channel", name },
        { hear() {}, missed: () => missed.add(name) },
      );
    await cluster.settle(new Promise<void>((resolve) => messages.whenKnown(resolve)));
    return missed;
  }
  const breakLink = () => cluster.network.breakStreams(member(0).address, member(1).address, "reset");

  test("is reported to the listeners of the channels that have lost a message, and to no others", async () => {
    publish(1, "earlier", "before the subscription");
    const missed = await missedOf("news", "n*", "delivered", "quiet", "earlier");
    publish(1, "delivered", "a");
    await cluster.run(100);
    publish(1, "news", "in flight");
    breakLink();
    await cluster.run(15_000);
    expect([...missed].sort()).toEqual(["n*", "news"]);
  });

  test("is found among more channels than the sender remembers", async () => {
    const missed = await missedOf("news");
    breakLink();
    publish(1, "news", "lost");
    for (let n = 0; n < 20_000; n++) publish(1, `other-${n}`, "");
    await cluster.run(5_000);
    expect([...missed]).toEqual(["news"]);
  });

  test("is reported if the sender learnt of the subscription only after it was confirmed", async () => {
    const old = await missedOf("old");
    cluster.network.stallStreams(member(0).address, member(1).address);
    const missed = await missedOf("news");
    await cluster.run(1);
    expect(publish(1, "news", "lost")).toBe(0);
    cluster.network.heal();
    await cluster.run(5_000);
    expect([[...missed], [...old]]).toEqual([["news"], []]);
  });

  test("is not reported to a new subscriber of a busy channel", async () => {
    let isBusy = true;
    const repeat = () => isBusy && publish(1, "news", "") >= 0 && cluster.clock.setTimer(0.2, repeat);
    repeat();
    const missed = await missedOf("news");
    await cluster.run(200);
    isBusy = false;
    expect([...missed]).toEqual([]);
  });

  test("is reported if the sender's queue has no room", async () => {
    const missed = await missedOf("news", "quiet");
    const text = "x".repeat(8 * 1024 * 1024);
    while (member(1).node.messages.counters.lost === 0) publish(1, "news", text);
    expect(await cluster.until(() => missed.size > 0, 30_000)).toBe(true);
    expect([...missed]).toEqual(["news"]);
  });

  test("is presumed on all channels by a node that stays cut off", async () => {
    const missed = await missedOf("news");
    for (const other of [1, 2]) cluster.network.partition(member(0).address, member(other).address);
    expect(await cluster.until(() => missed.has("news"), 20_000)).toBe(true);
  });

  test.each([
    ["power-lost", 5_000, ["news"]],
    ["killed", 100, ["news"]],
    ["killed", 5_000, []],
  ])(
    "after a sender is %s, %i ms after its last message, is presumed on %j",
    async (manner, quietMs, expected) => {
      const missed = await missedOf("news", "quiet");
      publish(1, "news", "a");
      await cluster.run(quietMs);
      cluster.kill(member(1), manner);
      await cluster.run(20_000);
      expect([...missed]).toEqual(expected);
    },
  );
});

describe("who listens", () => {
  test("is known to a member that joins later", async () => {
    const heard = await listen(0, NEWS);
    const fourth = cluster.start(4, [1], { shards: 2 });
    expect(await cluster.until(() => fourth.node.messages.count(NEWS) === 1, 30_000)).toBe(true);
    fourth.node.messages.publish({ kind: "channel", channel: "news", text: "hello" });
    await cluster.run(100);
    expect(heard).toEqual(["hello"]);
  });

  test("is told anew after a partition, and what was published meanwhile does not come", async () => {
    const heard = await listen(0, NEWS);
    for (const other of [1, 2]) cluster.network.partition(member(0).address, member(other).address);
    await cluster.run(15_000);
    expect(publish(1, "news", "lost")).toBe(0);
    cluster.network.heal();
    expect(await cluster.until(() => member(1).node.messages.count(NEWS) === 1, 30_000)).toBe(true);
    expect(publish(1, "news", "found")).toBe(1);
    await cluster.run(100);
    expect(heard).toEqual(["found"]);
  });

  test("waits a second for a member that says nothing, and then not again", async () => {
    await listen(0, NEWS);
    cluster.kill(member(2), "power-lost");
    const startedMs = cluster.clock.nowMs();
    await listen(0, { kind: "channel", name: "second" });
    const firstMs = cluster.clock.nowMs() - startedMs;
    await listen(0, { kind: "channel", name: "third" });
    const secondMs = cluster.clock.nowMs() - startedMs - firstMs;
    expect(firstMs).toBeGreaterThan(900);
    expect(firstMs).toBeLessThan(1_200);
    expect(secondMs).toBeLessThan(100);
    expect(publish(1, "third", "a")).toBe(1);
  });
});
