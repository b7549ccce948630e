import type { NetworkInterfaceInfo } from "node:os";
import { expect, it } from "vitest";
import { MachineWhereabouts } from "../../../src/network/net/machine-whereabouts.ts";

function addressed(...addresses: readonly string[]): NetworkInterfaceInfo[] {
  return addresses.map((address) => ({
    address,
    internal: address === "127.0.0.1",
    netmask: "",
    mac: "",
    cidr: null,
    family: "IPv4",
  }));
}

/** A node that listens on `bound`, on a machine whose addresses the test changes. */
function machine(bound: string, ...first: readonly string[]) {
  const state = { addresses: first, spokenFrom: null as string | null };
  const whereabouts = new MachineWhereabouts(bound, () => ({
    lo: addressed("127.0.0.1"),
    eth0: addressed(...state.addresses),
  }));
  whereabouts.listensOn({
    local: { host: bound, port: 7946 },
    get spokenFrom() {
      return state.spokenFrom;
    },
  });
  return { state, look: () => whereabouts.look() };
}

it("whoever listens everywhere follows to the next address, and keeps it while it lasts", () => {
  const { state, look } = machine("0.0.0.0", "10.0.0.5");
  expect(look()).toEqual({ host: "10.0.0.5", problem: null });
  state.addresses = [];
  expect(look()).toEqual({
    host: "10.0.0.5",
    problem: expect.stringContaining("no externally reachable address"),
  });
  state.addresses = ["10.0.0.9"];
  expect(look()).toEqual({ host: "10.0.0.9", problem: null });
  state.addresses = ["10.0.0.5", "10.0.0.9"];
  expect(look()).toEqual({ host: "10.0.0.9", problem: null });
});

it("of several new addresses it is the one from which the others are reached", () => {
  const { state, look } = machine("0.0.0.0", "10.0.0.5");
  state.addresses = ["172.17.0.1", "10.0.0.9"];
  expect(look()).toEqual({ host: "10.0.0.5", problem: expect.stringContaining("172.17.0.1, 10.0.0.9") });
  state.spokenFrom = "10.0.0.9";
  expect(look()).toEqual({ host: "10.0.0.9", problem: null });
});

it("whoever was told where to listen stays there, and says when the address is gone", () => {
  const { state, look } = machine("10.0.0.5", "10.0.0.5");
  expect(look().problem).toBeNull();
  state.addresses = ["10.0.0.9"];
  expect(look()).toEqual({ host: "10.0.0.5", problem: expect.stringContaining("no longer has the address") });
  state.addresses = ["10.0.0.5"];
  expect(look().problem).toBeNull();
});

it("loopback is never lost, whatever address of it was named", () => {
  expect(machine("127.0.0.9", "10.0.0.5").look()).toEqual({ host: "127.0.0.9", problem: null });
});
