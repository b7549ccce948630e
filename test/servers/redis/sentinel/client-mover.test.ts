import { expect, it, vi } from "vitest";
import { ClientMover } from "../../../../src/servers/redis/sentinel/client-mover.ts";
import { choosePrimary } from "../../../../src/servers/redis/sentinel/primary-choice.ts";

/** This node is `a`. */
const nodes = (ids: string) =>
  [...ids].map((id) => ({ id, host: id, respPort: 1, sentinelPort: 2, isSelf: id === "a" }));

function moverOf(ids: string, wasQueried = true) {
  const clients = new Map();
  const mover = new ClientMover(clients, () => wasQueried);
  const update = (ready, nowMs = 0) =>
    mover.update({ primaries: nodes(ready), sentinels: nodes(ready.replace("a", "")) }, nowMs);
  const connect = (state = {}) => {
    const release = vi.fn();
    clients.set(clients.size, {
      libraryName: "",
      replica: null,
      transaction: null,
      watched: new Map(),
      connection: { release },
      ...state,
    });
    return release;
  };
  update(ids);
  return { update, connect };
}

it("ioredis reconnects when most sentinels that it knows are replaced", () => {
  const { update, connect } = moverOf("abc");
  const [early, plain] = [connect({ libraryName: "ioredis" }), connect()];
  for (const ids of ["abcd", "acd"]) update(ids);
  expect(early).not.toHaveBeenCalled();
  const late = connect({ libraryName: "ioredis" });
  update("ade");
  expect([early, plain, late].map(({ mock }) => mock.calls.length)).toEqual([1, 0, 0]);
});

it.each([true, false])(
  "the first other sentinels move ioredis only if this node was queried: %s",
  (wasQueried) => {
    const { update, connect } = moverOf("a", wasQueried);
    const release = connect({ libraryName: "ioredis" });
    for (const ids of ["ab", "abcd"]) update(ids);
    expect(release.mock.calls.length > 0).toBe(wasQueried);
    update("acd");
    expect(release).toHaveBeenCalled();
  },
);

it("a node that withdraws waits for transactions, and keeps clients that come back", () => {
  const { update, connect } = moverOf("abc");
  const [idle, inMulti] = [connect(), connect({ transaction: {} })];
  update("");
  expect(idle).not.toHaveBeenCalled();
  update("bc");
  expect([idle, inMulti].map(({ mock }) => mock.calls.length)).toEqual([1, 0]);
  const returned = connect();
  update("bc", 2_000);
  expect([inMulti, returned].map(({ mock }) => mock.calls.length)).toEqual([1, 0]);
});

it("pools are spread by host, and each host gets one answer", () => {
  const chosen = (addressOf) =>
    new Set(
      Array.from(
        { length: 50 },
        (_, at) => choosePrimary(nodes(at % 2 ? "abc" : "cba"), addressOf(at), "go-redis").id,
      ),
    );
  expect(chosen((at) => `10.0.0.${at}:5000`).size).toBe(3);
  expect(chosen((at) => `10.0.0.1:${5000 + at}`).size).toBe(1);
});
