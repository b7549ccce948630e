/**
 * A firewall lets through one of the two protocols of the cluster port, or one direction: said once, and again when it is over.
 */
// @tier full-compute
import { expect, test } from "vitest";
import type { NodeEvent } from "../../../src/fleet/member/node-events.ts";
import { amount } from "../../support/amount.ts";
import { VirtualCluster, type VirtualMember } from "../../support/virtual-cluster.ts";

type PortEvent = Extract<NodeEvent, { type: "port-blocked" | "port-open" }>;

/** Three members, and what each says of its ports. */
async function fleet(seed: number) {
  const cluster = new VirtualCluster(seed);
  const members = [1, 2, 3].map((machine) => cluster.start(machine, [1, 2, 3]));
  expect(await cluster.until(() => cluster.ready && cluster.settledWith(3), 30_000)).toBe(true);
  const said = new Map<VirtualMember, PortEvent[]>(members.map((member) => [member, []]));
  for (const [member, events] of said) {
    member.node.events.add((event) => {
      if (event.type === "port-blocked" || event.type === "port-open") events.push(event);
    });
  }
  const [a, b, c] = members as [VirtualMember, VirtualMember, VirtualMember];
  const heard = (member: VirtualMember): readonly string[] =>
    (said.get(member) ?? []).map(({ type, protocol, reason }) => `${type} ${protocol}: ${reason}`);
  return { cluster, a, b, c, heard };
}

test("UDP that is blocked for one machine is said once by each, and again when it is open", async () => {
  const { cluster, a, b, c, heard } = await fleet(1);
  for (const other of [b, c]) cluster.network.muteDatagrams(a.address, other.address);
  await cluster.run(60_000);
  expect(heard(a)).toEqual([
    expect.stringMatching(
      /^port-blocked udp: UDP is blocked between this node and 10\.0\.0\.[23]:7946, 10\.0\.0\.[23]:7946: open UDP port 7946 here and 7946 there/,
    ),
  ]);
  for (const other of [b, c])
    expect(heard(other)).toEqual([expect.stringMatching(/^port-blocked udp: .*10\.0\.0\.1:7946/)]);
  expect(a.node.portWatch.problems()).toEqual([expect.stringContaining("open UDP port 7946")]);
  expect(a.node.metrics().gauges).toMatchObject({ members_without_udp: 2, members_without_tcp: 0 });
  cluster.network.heal();
  await cluster.run(15_000);
  expect(heard(a).slice(1)).toEqual([expect.stringMatching(/^port-open udp: /)]);
  expect(a.node.portWatch.problems()).toEqual([]);
});

test("datagrams that pass one way only are told with their direction", async () => {
  const { cluster, a, b, c, heard } = await fleet(2);
  for (const other of [b, c]) cluster.network.muteDatagrams(a.address, other.address, true);
  await cluster.run(60_000);
  expect(heard(a)).toEqual([expect.stringContaining("UDP packets from this node do not reach")]);
  expect(heard(b)).toEqual([expect.stringContaining("UDP is blocked between this node and 10.0.0.1:7946")]);
});

test("TCP that is blocked while datagrams pass is said, too", async () => {
  const { cluster, a, b, c, heard } = await fleet(3);
  for (const other of [b, c]) cluster.network.stallStreams(a.address, other.address);
  await cluster.run(60_000);
  expect(heard(a)).toEqual([expect.stringMatching(/^port-blocked tcp: .*open TCP port 7946 there$/)]);
  cluster.network.heal();
  await cluster.run(20_000);
  expect(heard(a).slice(1)).toEqual([expect.stringMatching(/^port-open tcp: /)]);
});

test.each([4, 5, 6, 7].slice(0, amount(2, 4)))(
  "nothing is said of a bad network, of one that is cut, and of nodes that die and come back (seed %i)",
  async (seed) => {
    const { cluster, a, b, c, heard } = await fleet(seed);
    cluster.network.setConditions({ lossRate: 0.1 });
    await cluster.run(300_000);
    cluster.network.partition(a.address, b.address);
    await cluster.run(30_000);
    cluster.network.heal();
    cluster.kill(c, "power-lost");
    await cluster.run(30_000);
    cluster.start(3, [1, 2, 3]);
    await cluster.run(30_000);
    expect([...heard(a), ...heard(b)]).toEqual([]);
  },
);
