import { expect, it, vi } from "vitest";
import { ShardEvictions } from "../../../../src/requests/replica/capacity/shard-evictions.ts";

it("an interrupted search for victims continues once in the next turn, without another request", () => {
  const items = [{ key: "cold", version: 1 }];
  const coldest = vi.fn().mockReturnValueOnce([]).mockReturnValue(items);
  const cache = {
    accountedBytes: 0,
    entryCount: 2,
    victims: { coldest, wasInterrupted: true },
    isLocked: () => false,
  };
  const service = { machine: () => ({ cache }), group: () => ({ isReadyLeader: true }), evict: vi.fn() };
  const deferred = [];
  const evictions = new ShardEvictions(service, { nowMs: () => 0, defer: (run) => deferred.push(run) });
  for (let times = 0; times < 2; times++) evictions.shrink(0, { bytes: 0, entries: 1 });
  expect([deferred.length, service.evict.mock.calls]).toEqual([1, []]);
  deferred[0]();
  expect(service.evict.mock.calls).toMatchObject([[0, { items }, {}]]);
});

it("keys that a transaction has locked are not proposed for eviction", () => {
  const items = ["first", "second"].map((key) => ({ key, version: 1 }));
  const locked = new Set(["first", "second"]);
  const isLocked = (key) => locked.has(key);
  const cache = { accountedBytes: 0, entryCount: 2, victims: { coldest: () => items }, isLocked };
  const service = { machine: () => ({ cache }), group: () => ({ isReadyLeader: true }), evict: vi.fn() };
  const evictions = new ShardEvictions(service, { nowMs: () => 0 });
  evictions.shrink(0, { bytes: 0, entries: 0 });
  expect(service.evict).not.toHaveBeenCalled();
  locked.delete("second");
  evictions.shrink(0, { bytes: 0, entries: 0 });
  expect(service.evict.mock.calls).toMatchObject([[0, { items: [items[1]] }, {}]]);
});
