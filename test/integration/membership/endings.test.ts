/**
 * How nodes inside programs end: in order, which costs the others nothing; at once, which is a crash; and not at all where an order to leave
 * would lose something.
 */
// @tier long
import { describe, expect, it, onTestFinished } from "vitest";
import { CremaError, CremaNode, formatAddress, type NodeOptions } from "../../../src/index.ts";
import { slowdown } from "../../support/slowdown.ts";
import { waitUntil } from "../wait-until.ts";

const OPTIONS = { port: 0, gossip: "local", shards: 8 } as const;
const KEYS = 200;

async function open(options: Partial<NodeOptions> = {}): Promise<CremaNode> {
  const node = await CremaNode.open({ ...OPTIONS, ...options });
  onTestFinished(() => node.terminate());
  return node;
}

/** All replicas in place, and {@link KEYS} keys written. */
async function openFleet(count: number, options: Partial<NodeOptions> = {}): Promise<readonly CremaNode[]> {
  const first = await open(options);
  const joining = { ...options, seeds: [formatAddress(first.clusterAddress)] };
  const others = await Promise.all(Array.from({ length: count - 1 }, () => open(joining)));
  const nodes = [first, ...others];
  await waitUntil("it is safe to stop any", 40_000, async () => {
    const reasons = await Promise.all(nodes.map((node) => node.unsafeToStopReason()));
    return reasons.every((reason) => reason === null) ? true : null;
  });
  await Promise.all(Array.from({ length: KEYS }, (_, key) => first.put(`key:${key}`, String(key))));
  return nodes;
}

async function keysIn(node: CremaNode): Promise<number> {
  const values = await Promise.all(
    Array.from({ length: KEYS }, (_, key) => node.consistentGet(`key:${key}`, { timeoutMs: 10_000 })),
  );
  return values.filter((value, key) => value === String(key)).length;
}

async function timed(work: Promise<unknown>): Promise<number> {
  const beganMs = performance.now();
  await work;
  return performance.now() - beganMs;
}

describe("programs that end in order", () => {
  it("cost no shard its majority, however many close at once", async () => {
    const [first, second, third, fourth, fifth] = (await openFleet(5)) as [
      CremaNode,
      CremaNode,
      CremaNode,
      CremaNode,
      CremaNode,
    ];
    await Promise.all([second.close(), fourth.close()]);
    expect(await keysIn(first)).toBe(KEYS);
    await Promise.all([first.close(), third.close()]);
    expect(await keysIn(fifth)).toBe(KEYS);
    expect(await timed(fifth.close())).toBeLessThan(2_500 * slowdown());
    await expect(fifth.put("late", "1")).rejects.toMatchObject({ code: "CREMA_CLOSED" });
  });

  it.each(["close", "stop", "leave"] as const)("end their watches without an error: %s", async (end) => {
    const node = await open();
    const watch = node.watch("");
    const told: string[] = [];
    const watched = (async () => {
      for await (const { key } of watch) told.push(key);
    })();
    await watch.started;
    await node.put("key", "1");
    await node[end]();
    await watched;
    expect(told).toEqual(["key"]);
  });

  it("are not outlived by a node that is about to join another cluster", async () => {
    const first = await open();
    await first.put("key", "1");
    let closing: Promise<void> | null = null;
    const onLog = (_level: string, message: string) => {
      if (message.includes("under a new id")) closing = second.close();
    };
    const second = await CremaNode.open(OPTIONS, { onLog });
    await second.waitUntilReady();
    await second.join([first.clusterAddress]).catch(codeOf);
    expect(closing).not.toBeNull();
    await closing;
    expect(second.notReadyReason()).toBe("the node is closed");
  });

  it("do not hang where nobody can take over", async () => {
    const [first, second, third] = (await openFleet(3)) as [CremaNode, CremaNode, CremaNode];
    expect(await timed(Promise.all([second.terminate(), third.terminate()]))).toBeLessThan(1_000);
    expect(await timed(first.close())).toBeLessThan(8_000);
  });
});

describe("an order to leave", () => {
  it("is refused where the last copy would go with the node, says what it is about, and takes force", async () => {
    const nodes = await openFleet(3, { drainTimeoutMs: 3_000 });
    const [first, second, third] = nodes as [CremaNode, CremaNode, CremaNode];
    await Promise.all([second.terminate(), third.terminate()]);
    await untilMissed(first, 1);
    const message = expect.stringMatching(/last copy of shards 0, 1, 2 and 5 more/);
    await expect(first.leave()).rejects.toMatchObject({ code: "CREMA_LEAVE_REFUSED", message });
    expect(await first.get("key:1")).toBe("1");
    expect(first.members().find(({ self }) => self)?.state).toBe("alive");
    await expect(first.leave()).rejects.toMatchObject({ code: "CREMA_LEAVE_REFUSED", message });
    expect(await timed(first.leave({ force: true }))).toBeLessThan(8_000);
    await expect(first.get("key:1")).rejects.toMatchObject({ code: "CREMA_CLOSED" });
  });

  it("is obeyed by the last node of a cluster whose others have left, and by an only one in a program that ends", async () => {
    const [first, second] = (await openFleet(2)) as [CremaNode, CremaNode];
    await first.leave();
    expect(await keysIn(second)).toBe(KEYS);
    await second.drain();
    await expect(second.get("key:1")).rejects.toMatchObject({ code: "CREMA_CLOSED" });
  });

  it("of another node is refused and forced alike", async () => {
    const nodes = await openFleet(5, { drainTimeoutMs: 3_000 });
    const voters = (await nodes[0]?.status())?.shards[0]?.voters ?? [];
    const holders = nodes.filter(({ nodeId }) => voters.includes(nodeId));
    const [asked] = nodes.filter((node) => !holders.includes(node));
    const [last, ...lost] = holders;
    if (asked === undefined || last === undefined || lost.length !== 2)
      throw new Error("not placed as thought");
    await Promise.all(lost.map((node) => node.terminate()));
    await untilMissed(asked, 3);
    await expect(asked.drain(last.nodeId)).rejects.toMatchObject({ code: "CREMA_LEAVE_REFUSED" });
    expect(last.members().find(({ self }) => self)?.state).toBe("alive");
    // It holds what cannot move, so it is not over when the answer comes.
    await expect(asked.drain(last.nodeId, 0, { force: true })).rejects.toMatchObject({
      code: "CREMA_TIMEOUT",
    });
    await waitUntil("it has gone", 12_000, async () =>
      (await last.get("key:1").then(() => "open", codeOf)) === "CREMA_CLOSED" ? true : null,
    );
  });
});

async function untilMissed(node: CremaNode, living: number): Promise<void> {
  await waitUntil("the others are missed", 20_000, () =>
    node.members().filter(({ state }) => state === "alive").length === living ? true : null,
  );
}

function codeOf(error: unknown): string {
  return error instanceof CremaError ? error.code : String(error);
}
