import { describe, expect, test, vi } from "vitest";
import { VolatileLogStore } from "../../../../src/consensus/host/volatile-log-store.ts";
import { ListenerSlot } from "../../../../src/control/node/assembly/listener-slot.ts";
import { Lifecycle } from "../../../../src/control/node/lifecycle/lifecycle.ts";
import { CloseStack } from "../../../../src/foundation/base/close-stack.ts";
import { Listeners } from "../../../../src/requests/pubsub/listeners.ts";
import { VirtualCluster } from "../../../support/virtual-cluster.ts";

const PATHS = {
  starting: [],
  joining: ["joining"],
  serving: ["joining", "serving"],
  draining: ["joining", "serving", "draining"],
  stopping: ["joining", "serving", "stopping"],
  closed: [],
} as const;
type State = keyof typeof PATHS;
const STATES = Object.keys(PATHS) as State[];

function lifecycleIn(state: State): Lifecycle {
  const lifecycle = new Lifecycle(new CloseStack());
  for (const next of PATHS[state]) lifecycle.enter(next);
  if (state === "closed") void lifecycle.close();
  expect(lifecycle.state).toBe(state);
  return lifecycle;
}

describe("the state machine", () => {
  test.each([
    ["starting", "joining draining stopping", false],
    ["joining", "serving draining stopping", false],
    ["serving", "draining stopping", false],
    ["draining", "serving", true],
    ["stopping", "draining", true],
    ["closed", "", true],
  ] as const)("goes from %s to [%s] and to no other open state", (state, allowed, isEnding) => {
    expect(lifecycleIn(state)).toMatchObject({ isEnding, isClosed: state === "closed" });
    for (const next of STATES.filter((other) => other !== "closed")) {
      const lifecycle = lifecycleIn(state);
      const isAllowed = allowed.split(" ").includes(next);
      expect([lifecycle.enter(next), lifecycle.state]).toEqual([isAllowed, isAllowed ? next : state]);
    }
  });

  test.each(STATES)("being listed in %s leads to serving only from joining", (state) => {
    const lifecycle = lifecycleIn(state);
    lifecycle.joined();
    expect(lifecycle.state).toBe(state === "joining" ? "serving" : state);
  });

  test("remembers a drain after closing, but not one that was refused", async () => {
    const [drained, refused] = [lifecycleIn("draining"), lifecycleIn("draining")];
    refused.enter("serving");
    await Promise.all([drained.close(), refused.close()]);
    expect([drained.leavesForGood, refused.leavesForGood]).toEqual([true, false]);
  });
});

/** The second node of a cluster of two, brought into `state`. */
async function nodeIn(state: State) {
  const cluster = new VirtualCluster(39);
  const store = new VolatileLogStore();
  const closeStore = vi.spyOn(store, "close");
  cluster.start(1, [], { shards: 2 });
  expect(await cluster.until(() => cluster.ready, 30_000)).toBe(true);
  const { node } =
    state === "starting" ? cluster.create(2, [1], {}, { store }) : cluster.start(2, [1], {}, { store });
  if (state !== "starting" && state !== "joining")
    expect(await cluster.until(() => cluster.ready, 30_000)).toBe(true);
  let ending = Promise.resolve();
  if (state === "draining") ending = node.leave(async () => {});
  if (state === "stopping") ending = node.stop(async () => {});
  if (state === "closed") ending = node.close();
  expect(node.lifecycle.state).toBe(state);
  return { cluster, node, closeStore, ending };
}

describe("a node", () => {
  test.each(STATES)("that is %s closes at once, and only once", async (state) => {
    const { cluster, node, closeStore, ending } = await nodeIn(state);
    const closing = [node.close(), node.close()];
    expect(node.notReadyReason()).toBe("the node is closed");
    await cluster.settle(closing[1]);
    expect(closeStore).toHaveBeenCalledTimes(1);
    // A drain or stop that was interrupted ends too.
    await cluster.settle(Promise.all([closing[0], ending]), 120_000);
    expect(closeStore).toHaveBeenCalledTimes(1);
    expect(node.lifecycle.state).toBe("closed");
    await expect(node.cache.put("key", "value")).rejects.toThrow();
  });

  test.each([
    ["draining", "stop", []],
    ["draining", "leave", []],
    ["stopping", "stop", []],
    ["stopping", "leave", ["leaving"]],
    ["closed", "leave", []],
  ] as const)("that is %s takes %s() with the events %j", async (state, request, expected) => {
    const { cluster, node, ending } = await nodeIn(state);
    const events: string[] = [];
    node.events.add(({ type }) => void (["leaving", "stopping"].includes(type) && events.push(type)));
    await cluster.settle(Promise.all([ending, node[request](async () => {})]), 120_000);
    expect([events, node.lifecycle.state]).toEqual([expected, "closed"]);
  });

  test("closes its store although another part fails to close, and reports the failure", async () => {
    const { cluster, node, closeStore } = await nodeIn("serving");
    const error = new Error("cannot close");
    vi.spyOn(node.router, "close").mockImplementation(() => {
      throw error;
    });
    await expect(cluster.settle(node.close())).rejects.toBe(error);
    expect(closeStore).toHaveBeenCalledTimes(1);
  });

  test("whose assembly fails closes the layers that were built, and leaves the ports to the caller", () => {
    const listeners = new Listeners();
    const store = new VolatileLogStore();
    const closeStore = vi.spyOn(store, "close");
    const create = () => new VirtualCluster(39).create(1, [], {}, { store, listeners, past: DAMAGED_PAST });
    const observe = vi.spyOn(listeners.observers, "add");
    expect(create).toThrow();
    expect(observe).toHaveBeenCalledTimes(1);
    expect(listeners.observers.size).toBe(0);
    expect(closeStore).not.toHaveBeenCalled();
  });
});

/** The last layer fails to decode this. */
const DAMAGED_PAST = { node: { founding: new Uint8Array([0xc1]) } } as never;

test("a layer cannot call its listener before the node is assembled", () => {
  const slot = new ListenerSlot<string>();
  expect(() => slot.listener).toThrow("after the node is assembled");
  slot.connect("listener");
  expect(slot.listener).toBe("listener");
  expect(() => slot.connect("another")).toThrow("connected once");
});
