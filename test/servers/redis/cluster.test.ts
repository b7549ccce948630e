/** CLUSTER: what cluster clients of Redis learn of the members. */
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { nodeId } from "../../../src/foundation/base/ids.ts";
import { slotOf } from "../../../src/foundation/base/slots.ts";
import type { MemberState, MemberStatus } from "../../../src/servers/admin/status.ts";
import { spreadSlots } from "../../../src/servers/redis/cluster/slots.ts";
import { fakeShardMap } from "./fake-door.ts";
import { openRespDoor, type RespDoorFixture } from "./resp-fixture.ts";

let fixture: RespDoorFixture;

beforeEach(async () => {
  fixture = await openRespDoor({ facts: { durable: false, clusterEnabled: "yes" } });
  fixture.admin.known = [member(1), member(3), member(2), member(4, "dead"), { ...member(5), respPort: 0 }];
});

afterEach(() => fixture.close());

function member(number: number, state: MemberState = "alive"): MemberStatus {
  return {
    nodeId: nodeId(`000000000000000${number}`),
    name: "",
    state,
    zone: "",
    weight: 1,
    address: `10.0.0.${number}:7946`,
    respPort: 6380,
    httpPort: 7980,
    self: number === 1,
    release: null,
  };
}

describe("slots", () => {
  test("are Redis' own, of the text in the first braces", () => {
    // From the Redis cluster specification, and from redis-server.
    expect(slotOf("123456789")).toBe(0x31c3);
    expect(slotOf("foo")).toBe(12_182);
    expect(slotOf("{user1000}.following")).toBe(slotOf("user1000"));
    expect(slotOf("foo{}{bar}")).toBe(8_363);
    expect(slotOf("foo{{bar}}zap")).toBe(slotOf("{bar"));
  });

  test.each([1, 2, 3, 7, 1_000])("are all given to one of %i owners, evenly", (owners) => {
    const ranges = spreadSlots(Array.from({ length: owners }, (_, owner) => owner));
    expect(ranges[0]?.first).toBe(0);
    expect(ranges.at(-1)?.last).toBe(16_383);
    for (const [at, { first }] of ranges.slice(1).entries()) expect(first).toBe((ranges[at]?.last ?? 0) + 1);
    const sizes = ranges.map(({ first, last }) => last - first + 1);
    expect(Math.max(...sizes) - Math.min(...sizes)).toBeLessThanOrEqual(1);
  });
});

describe("shards that are ranges of slots", () => {
  test("are named with their leaders; who leads one that nobody knows is any living member", async () => {
    const ids = [3, 1, 3, 4].map((number) => nodeId(`000000000000000${number}`));
    fixture.admin.leading = ids;
    fixture.door.shardMap = fakeShardMap(4, "crc16");
    const slots = (await fixture.ask("CLUSTER", "SLOTS")) as [number, number, [string]][];
    expect(slots.map(([first, last, [host]]) => [first, last, host])).toEqual([
      [0, 4_095, "10.0.0.3"],
      [4_096, 8_191, "10.0.0.1"],
      [8_192, 12_287, "10.0.0.3"],
      [12_288, 16_383, "10.0.0.1"],
    ]);
    expect(String(await fixture.ask("CLUSTER", "NODES")).match(/connected .*/g)).toEqual([
      "connected 0-4095 8192-12287",
      "connected 4096-8191 12288-16383",
    ]);
  });
});

describe("CLUSTER", () => {
  test("SLOTS, SHARDS and NODES name the living members with a Redis port", async () => {
    const id = (number: number): string => `000000000000000${number}`;
    expect(await fixture.ask("CLUSTER", "SLOTS")).toEqual([
      [0, 5_460, ["10.0.0.1", 6380, id(1), []]],
      [5_461, 10_921, ["10.0.0.2", 6380, id(2), []]],
      [10_922, 16_383, ["10.0.0.3", 6380, id(3), []]],
    ]);
    expect(await fixture.ask("CLUSTER", "NODES")).toBe(
      `${id(1)} 10.0.0.1:6380@7946 myself,master - 0 0 0 connected 0-5460\n` +
        `${id(2)} 10.0.0.2:6380@7946 master - 0 0 0 connected 5461-10921\n` +
        `${id(3)} 10.0.0.3:6380@7946 master - 0 0 0 connected 10922-16383\n`,
    );
    const [shard] = (await fixture.ask("CLUSTER", "SHARDS")) as [unknown[]];
    expect(shard.slice(0, 3)).toEqual(["slots", [0, 5_460], "nodes"]);
    expect(await fixture.ask("CLUSTER", "INFO")).toContain(
      "cluster_state:ok\r\ncluster_slots_assigned:16384\r\n",
    );
    expect(await fixture.ask("CLUSTER", "MYID")).toBe(fixture.admin.nodeId);
  });

  test("KEYSLOT and COUNTKEYSINSLOT tell where a key would be", async () => {
    for (const key of ["foo", "{foo}1", "{foo}2", "bar"]) await fixture.ask("SET", key, "v");
    expect(await fixture.ask("CLUSTER", "KEYSLOT", "foo")).toBe(12_182);
    expect(await fixture.ask("CLUSTER", "COUNTKEYSINSLOT", "12182")).toBe(3);
    expect(await fixture.ask("CLUSTER", "COUNTKEYSINSLOT", "0")).toBe(0);
    expect(await fixture.ask("CLUSTER", "COUNTKEYSINSLOT", "16384")).toMatchObject({
      text: "ERR Invalid slot",
    });
  });
});
