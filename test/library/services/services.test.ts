/** Services that programs offer each other over the links of the cluster, on whole nodes in virtual time. */
import { beforeEach, describe, expect, test } from "vitest";
import { groupOfShard } from "../../../src/foundation/base/ids.ts";
import { Service } from "../../../src/library/services/service.ts";
import type { ServiceCall } from "../../../src/library/services/service-types.ts";
import { VirtualCluster, type VirtualMember } from "../../support/virtual-cluster.ts";

let cluster: VirtualCluster;
let members: readonly VirtualMember[];

/** What member `at` serves. */
function handlersOf(at: number) {
  return {
    greet: (name: string, { headers }: ServiceCall) => `${headers.greeting ?? "hello"} ${name} from ${at}`,
    fail: () => {
      throw new RangeError("too far");
    },
    never: () => new Promise<string>(() => {}),
    async *count(to: number) {
      for (let each = 1; each <= to; each++) yield { each };
    },
  };
}
type Greeter = ReturnType<typeof handlersOf>;

beforeEach(async () => {
  cluster = new VirtualCluster(3);
  members = [1, 2, 3].map((machine) =>
    cluster.start(machine, [1, 2, 3], { shards: 2, deadGraceMs: 600_000 }),
  );
  expect(await cluster.until(() => cluster.ready, 30_000)).toBe(true);
  for (const [at, { node }] of members.entries()) node.services.serve("greeter", handlersOf(at));
});

function nodeAt(at: number): VirtualMember["node"] {
  return (members[at] as VirtualMember).node;
}

function greeter(at: number): Service<Greeter> {
  return new Service<Greeter>("greeter", () => nodeAt(at));
}

async function all<Item>(items: AsyncIterable<Item>): Promise<readonly Item[]> {
  const found: Item[] = [];
  for await (const item of items) found.push(item);
  return found;
}

describe("a service", () => {
  test("is called on one member, this one too, with headers", async () => {
    for (const at of [0, 1]) {
      const answer = greeter(0).call(nodeAt(at).nodeId, "greet", "ann", { headers: { greeting: "hi" } });
      expect(await cluster.settle(answer)).toBe(`hi ann from ${at}`);
    }
  });

  test("is called on the member that leads the shard of a key", async () => {
    const { leaderOf, router } = { leaderOf: nodeAt(1).leaderOf.bind(nodeAt(1)), router: nodeAt(1).router };
    const leader = leaderOf(groupOfShard(router.shardOf("user:1")));
    const at = members.findIndex(({ node }) => node.nodeId === leader);
    const answer = greeter(1).call({ ownerOf: "user:1" }, "greet", "bob");
    expect(await cluster.settle(answer)).toBe(`hello bob from ${at}`);
  });

  test("is called on all, and tells who could not answer", async () => {
    const [first, second, third] = members as [VirtualMember, VirtualMember, VirtualMember];
    for (const other of [first, second]) cluster.network.partition(third.address, other.address);
    const answers = await cluster.settle(greeter(0).callAll("greet", "all", { timeoutMs: 1_000 }));
    const byMember = new Map(answers.map((answer) => [answer.nodeId, answer]));
    expect(byMember.get(second.node.nodeId)).toMatchObject({ value: "hello all from 1" });
    expect(byMember.get(third.node.nodeId)).toHaveProperty("error.code");
    expect(byMember.size).toBe(3);
  });

  test("gives many values, as they are read", async () => {
    for (const at of [0, 2]) {
      const items = await cluster.settle(all(greeter(0).stream(nodeAt(at).nodeId, "count", 200)));
      expect(items).toHaveLength(200);
      expect(items.at(-1)).toEqual({ each: 200 });
    }
  });

  test("fails as its function does, or when time is over", async () => {
    for (const at of [0, 1]) {
      const { nodeId } = nodeAt(at);
      await expect(cluster.settle(greeter(0).call(nodeId, "fail", undefined))).rejects.toMatchObject({
        name: "ServiceError",
        thrown: "RangeError",
        message: "too far",
      });
      const late = greeter(0).call(nodeId, "never", undefined, { timeoutMs: 700 });
      await expect(cluster.settle(late)).rejects.toMatchObject({ code: "CREMA_TIMEOUT", ambiguous: true });
      await expect(cluster.settle(greeter(0).call(nodeId, "count", 1))).rejects.toThrow("stream()");
    }
  });

  test("ends alone", async () => {
    const end = nodeAt(1).services.serve("other", { ping: () => "pong" });
    expect(() => nodeAt(1).services.serve("other", {})).toThrow(TypeError);
    end();
    const other = new Service<{ ping: () => string }>("other", () => nodeAt(0));
    await expect(cluster.settle(other.call(nodeAt(1).nodeId, "ping", undefined))).rejects.toMatchObject({
      code: "CREMA_PROTOCOL",
    });
    const answer = greeter(0).call(nodeAt(1).nodeId, "greet", "ann");
    expect(await cluster.settle(answer)).toBe("hello ann from 1");
  });
});
