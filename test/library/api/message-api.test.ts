/** Messages as programs publish and hear them, between two nodes in virtual time. */
import { beforeEach, describe, expect, test } from "vitest";
import type { MessageApi } from "../../../src/library/api/message-api.ts";
import { type Subscription, UNREAD_MESSAGES_MAX } from "../../../src/library/api/subscription.ts";
import { VirtualCluster } from "../../support/virtual-cluster.ts";

let cluster: VirtualCluster;
let here: MessageApi;
let there: MessageApi;

beforeEach(async () => {
  cluster = new VirtualCluster(3);
  const nodes = [1, 2].map((machine) => cluster.start(machine, [1, 2], { shards: 1 }).node);
  expect(await cluster.until(() => cluster.ready, 30_000)).toBe(true);
  [here, there] = nodes.map(({ messageApi }) => messageApi) as [MessageApi, MessageApi];
});

async function started(subscription: Subscription): Promise<Subscription> {
  await cluster.settle(subscription.started);
  return subscription;
}

describe("a subscription", () => {
  test("gives every message that is published after it has started, through any node", async () => {
    const subscription = await started(here.subscribe(["orders", { pattern: "user:*" }], {}));
    expect(await there.publish("orders", "größer")).toBe(1);
    expect(await there.publish("user:7", new Uint8Array([0, 255]))).toBe(1);
    expect(await there.publish("user", "not for us")).toBe(0);
    const first = await cluster.settle(subscription.next());
    expect(first.value).toMatchObject({ channel: "orders", pattern: null, message: "größer" });
    const second = await cluster.settle(subscription.next());
    expect(second.value).toMatchObject({ channel: "user:7", pattern: "user:*" });
    expect(second.value?.bytes).toEqual(new Uint8Array([0, 255]));
  });

  test("ends when its loop does, and is heard of no more", async () => {
    const subscription = await started(here.subscribe("orders", {}));
    await here.publish("orders", "a");
    for await (const { message } of subscription) {
      expect(message).toBe("a");
      break;
    }
    await cluster.run(100);
    expect(await there.publish("orders", "b")).toBe(0);
  });

  test("ends with its signal, and with its node", async () => {
    const abort = new AbortController();
    const aborted = here.subscribe("a", { signal: abort.signal }).next();
    abort.abort();
    expect(await aborted).toEqual({ done: true, value: undefined });
    const failed = here.subscribe("a", {}).next();
    here.close();
    await expect(failed).rejects.toMatchObject({ code: "CREMA_CLOSED" });
  });

  test("gives what has come before the node ends in order", async () => {
    const subscription = await started(here.subscribe("a", {}));
    await here.publish("a", "last");
    here.finish();
    expect((await subscription.next()).value?.message).toBe("last");
    expect(await subscription.next()).toEqual({ done: true, value: undefined });
  });

  test("fails when its program reads too little", async () => {
    const subscription = await started(here.subscribe("a", {}));
    for (let n = 0; n <= UNREAD_MESSAGES_MAX; n++) await here.publish("a", "x");
    await expect(subscription.next()).rejects.toMatchObject({ code: "CREMA_WATCH_LAGGED" });
    expect(await here.publish("a", "x")).toBe(0);
  });

  test("refuses options that it does not know, and names that are too long", () => {
    expect(() => here.subscribe("a", { limit: 1 } as object)).toThrow("unknown option 'limit'");
    expect(() => here.subscribe("a".repeat(65_536), {})).toThrow("is too long");
  });
});
