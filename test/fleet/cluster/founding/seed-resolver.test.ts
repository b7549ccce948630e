import { describe, expect, it } from "vitest";
import { VolatileLogStore } from "../../../../src/consensus/host/volatile-log-store.ts";
import { addressesOf, SeedList } from "../../../../src/fleet/cluster/founding/seed-list.ts";
import { SeedResolver } from "../../../../src/fleet/cluster/founding/seed-resolver.ts";
import { type Address, formatAddress } from "../../../../src/foundation/base/address.ts";
import { LinkWorld } from "../../../network/transport/link-world.ts";
import { VirtualCluster } from "../../../support/virtual-cluster.ts";

const PORT = 7946;

function seeds(...hosts: readonly string[]): Address[] {
  return hosts.map((host) => ({ host, port: PORT }));
}

/** A resolver on a machine with the address `host`, where `hosts` is the hosts file. */
function resolverAt(
  host: string,
  hosts: Readonly<Record<string, string>>,
  { world = new LinkWorld(), names = ["other"], list = seeds("a.test", "b.test", "c.test") } = {},
) {
  const node = world.node(1, { host, cluster: null });
  const answers = new Map(Object.entries(hosts));
  const seedList = new SeedList(list);
  const resolver = new SeedResolver({
    resolver: {
      resolve: async ({ host: name, port }) => {
        const found = answers.get(name);
        return found === undefined ? [] : [{ host: found, port }];
      },
    },
    calls: node.calls,
    machine: { names, addresses: () => [{ host, isInternal: false }] },
    bound: { host, port: PORT },
    advertised: () => ({ host, port: PORT }),
    seeds: seedList,
  });
  const hostBehind = async (name: string): Promise<string | undefined> => {
    const entry = seedList.entries.find(({ seed }) => seed.host === name);
    seedList.resolve(entry.seed, await world.settled(resolver.resolve(entry.seed)));
    return addressesOf(entry)[0].host;
  };
  return { world, answers, resolver, hostBehind };
}

describe("a name that leads to another place of this machine, where nobody listens,", () => {
  it("is this node's own where others are on other machines", async () => {
    const { hostBehind } = resolverAt("10.0.0.1", { "a.test": "127.0.1.1", "b.test": "10.0.0.2" });
    expect(await hostBehind("a.test")).toBe("10.0.0.1");
    expect(await hostBehind("b.test")).toBe("10.0.0.2");
  });

  it.each([["a"], ["a.test"]])("is this node's own when the machine is called %s", async (name) => {
    const { hostBehind } = resolverAt("127.0.0.1", { "a.test": "127.0.1.1" }, { names: [name] });
    expect(await hostBehind("a.test")).toBe("127.0.0.1");
  });

  it("may be the name of another node of this machine, which is not up yet", async () => {
    const hosts = { "a.test": "127.0.1.1", "b.test": "127.0.0.12", "c.test": "127.0.0.13" };
    const { world, resolver, hostBehind } = resolverAt("127.0.0.11", hosts);
    expect(await hostBehind("a.test")).toBe("127.0.1.1");
    // To somebody one of the seeds is this node. Which one shows once all others answer.
    expect(resolver.askedBy(["a.test:7946", "b.test:7946"])).toBe(false);
    expect(resolver.askedBy(["a.test:7946", "b.test:7946", "c.test:7946"])).toBe(true);
    world.network.streams({ host: "127.0.0.12", port: PORT }).onConnection = () => {};
    expect(await hostBehind("a.test")).toBe("127.0.1.1");
    world.network.streams({ host: "127.0.0.13", port: PORT }).onConnection = () => {};
    expect(await hostBehind("a.test")).toBe("127.0.0.11");
    expect(await hostBehind("b.test")).toBe("127.0.0.12");
    expect(resolver.askedBy(["a.test:7946", "b.test:7946", "c.test:7946"])).toBe(false);
  });
});

it("a name where somebody answers is that node, whatever this machine is called", async () => {
  const world = new LinkWorld();
  world.network.streams({ host: "127.0.1.1", port: PORT }).onConnection = () => {};
  const { hostBehind } = resolverAt("10.0.0.1", { "a.test": "127.0.1.1" }, { world, names: ["a"] });
  expect(await hostBehind("a.test")).toBe("127.0.1.1");
});

it("a look-up that fails takes nothing away", async () => {
  const { answers, hostBehind } = resolverAt("10.0.0.1", { "b.test": "10.0.0.2" });
  expect(await hostBehind("b.test")).toBe("10.0.0.2");
  answers.clear();
  expect(await hostBehind("b.test")).toBe("10.0.0.2");
  answers.set("b.test", "10.0.0.7");
  expect(await hostBehind("b.test")).toBe("10.0.0.7");
});

it("machines whose hosts files lead their own names to 127.0.1.1 found one cluster", async () => {
  const cluster = new VirtualCluster(4);
  const list = seeds("m1.test", "m2.test", "m3.test").map(formatAddress);
  for (const machine of [1, 2, 3]) {
    const resolver = {
      resolve: async ({ host, port }: Address) => {
        const other = Number(host.slice(1, 2));
        return [other === machine ? { host: "127.0.1.1", port } : cluster.address(other)];
      },
    };
    cluster.start(machine, [], { seeds: list }, { store: new VolatileLogStore(), resolver });
  }
  expect(await cluster.until(() => cluster.ready && cluster.settledWith(3), 10_000)).toBe(true);
  expect(new Set(cluster.living.map(({ node }) => node.clusterId)).size).toBe(1);
});
