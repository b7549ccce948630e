import { expect, it } from "vitest";
import { isLoopbackHost, parseAddress } from "../../../src/foundation/base/address.ts";
import { CremaNode } from "../../../src/index.ts";
import { DnsResolver } from "../../../src/network/net/dns-resolver.ts";
import { refuseLoopbackHost } from "../../../src/network/net/loopback-host.ts";
import type { Interfaces } from "../../../src/network/net/own-interfaces.ts";

const HERE: Interfaces = {
  lo: [{ address: "127.0.0.1", internal: true, netmask: "", mac: "", cidr: null, family: "IPv4" }],
  eth0: [{ address: "10.0.0.6", internal: false, netmask: "", mac: "", cidr: null, family: "IPv4" }],
};
const NAMES: Readonly<Record<string, readonly string[]>> = {
  "here.example": ["127.0.1.1"],
  "there.example": ["10.0.0.5"],
  "all.example": ["127.0.1.1", "10.0.0.5"],
};
const resolver = new DnsResolver({
  queries: { addresses: async (host) => NAMES[host] ?? [], services: async () => [] },
});

function refusal(
  host: string,
  advertise: string | null,
  ...seeds: readonly string[]
): Promise<string | null> {
  const addresses = seeds.flatMap((seed) => parseAddress(seed) ?? []);
  return refuseLoopbackHost({ host, advertise }, addresses, resolver, HERE).then(
    () => null,
    (error: Error) => error.message,
  );
}

it.each([
  ["127.0.0.1", true],
  ["127.0.1.1", true],
  ["::1", true],
  ["0:0:0:0:0:0:0:1", true],
  ["::ffff:127.0.0.1", true],
  ["localhost", true],
  ["128.0.0.1", false],
  ["127.example", false],
  ["2001:db8::1", false],
  ["::", false],
])("%s means this machine to everybody: %s", (host, loopback) => {
  expect(isLoopbackHost(host)).toBe(loopback);
});

it.each([
  ["127.0.0.1", null, "10.0.0.5:7946", "--host"],
  ["127.0.0.9", null, "10.0.0.5:7946", "--host"],
  ["::1", null, "[2001:db8::5]:7946", "--host"],
  ["127.0.0.1", null, "there.example:7946", "--host"],
  ["127.0.0.1", null, "all.example:7946", "--host"],
  ["here.example", null, "there.example:7946", "--host"],
  ["0.0.0.0", "127.0.0.1:7947", "10.0.0.5:7946", "--advertise"],
])(
  "--host %s, --advertise %s with the seed %s is refused, and %s named",
  async (host, advertise, seed, flag) => {
    expect(await refusal(host, advertise, "127.0.0.1:7946", seed)).toContain(`with ${flag} <its address>`);
  },
);

it.each([
  ["127.0.0.1", null, "127.0.0.1:7946"],
  ["127.0.0.1", null, "localhost:7946"],
  ["127.0.0.1", null, "here.example:7946"],
  ["127.0.0.1", null, "nowhere.example:7946"],
  ["127.0.0.1", null, "10.0.0.6:7946"],
  ["10.0.0.6", null, "10.0.0.5:7946"],
  ["127.0.0.1", "b.example", "10.0.0.5:7946"],
])("--host %s, --advertise %s with the seed %s may be right", async (host, advertise, seed) => {
  expect(await refusal(host, advertise, seed)).toBeNull();
});

it.each([
  ["127.0.0.1", [], null],
  ["localhost", [], null],
  ["127.0.0.1", ["127.0.0.1:7946"], null],
  ["here.example", [], "here.example, which is 127.0.1.1 on this machine"],
  ["127.0.0.1", ["10.0.0.6:7946"], "at 127.0.0.1"],
])(
  "--host %s with the seeds %j works on this machine alone, of which is said: %s",
  async (host, seeds, said) => {
    const addresses = seeds.flatMap((seed) => parseAddress(seed) ?? []);
    const warning = await refuseLoopbackHost({ host, advertise: null }, addresses, resolver, HERE);
    if (said === null) expect(warning).toBeNull();
    else expect(warning).toContain(said);
  },
);

it("a program that forgets `host` is told so, at the start and when it joins later", async () => {
  const refused = {
    code: "CREMA_ADDRESS_UNAVAILABLE",
    message: expect.stringContaining("--host"),
  };
  await expect(CremaNode.open({ port: 0, seeds: ["192.0.2.1:7946"] })).rejects.toMatchObject(refused);
  const node = await CremaNode.open({ port: 0 });
  await expect(node.join(["192.0.2.1:7946"])).rejects.toMatchObject(refused);
  await node.close();
});
