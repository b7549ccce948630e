import { randomBytes } from "node:crypto";
import { expect, test } from "vitest";
import type { Channel } from "../../../../src/network/transport/channel.ts";
import { FRAME_MESSAGES } from "../../../../src/network/transport/format/frame-types.ts";
import { Relays } from "../../../../src/network/transport/relay/relays.ts";
import { TUNNEL_WINDOW_BYTES } from "../../../../src/network/transport/relay/tunnel.ts";
import { LinkWorld } from "../link-world.ts";

/** Four nodes. `a` reaches `c` and `d`, but not `b`. */
async function brokenLink() {
  const world = new LinkWorld();
  const start = (at: number) => {
    const node = world.node(at);
    return Object.assign(node, {
      relays: new Relays({ ...node, stateOf: () => "alive", log: () => {} }),
    });
  };
  const [a, b, c, d] = [start(1), start(2), start(3), start(4)];
  world.introduce(a, b, c, d);
  for (const other of [c, d]) await world.link(a, other);
  world.network.partition(a.address, b.address);
  return { world, a, b, c, d };
}

test("a relayed link delivers several windows in order, and then its goodbye", async () => {
  const { world, a, b } = await brokenLink();
  const channel = await world.link(a, b);
  const sent = [3 * TUNNEL_WINDOW_BYTES, 10, 70_000].map((bytes) => randomBytes(bytes));
  for (const bytes of sent) {
    channel.beginFrame(FRAME_MESSAGES)?.raw(bytes);
    channel.endFrame();
  }
  channel.flush();
  expect(channel.bufferedBytes).toBeGreaterThan(TUNNEL_WINDOW_BYTES);
  channel.close();
  await world.until(() => b.links.lastHeardMs(a.id) === null);
  expect(b.frames.map(({ text }, at) => text === sent[at]?.toString("latin1"))).toEqual([true, true, true]);
  expect(b.events).toEqual([]);
});

test("bulk connections take the relay of their link", async () => {
  const { world, a, b } = await brokenLink();
  await world.link(a, b);
  const dialled: (Channel | null)[] = [];
  a.links.dial({ to: b.address, purpose: "bulk", expected: b.id }, (channel) => dialled.push(channel));
  await world.until(() => dialled.length > 0);
  expect(dialled[0]?.remote.node).toBe(b.id);
});

test("a relay that fails is replaced, and a repaired path is used again", async () => {
  const { world, a, b, c, d } = await brokenLink();
  world.network.partition(d.address, b.address);
  const first = await world.link(a, b);
  expect(a.relays.problems()).toEqual([expect.stringContaining("through 10.0.0.3:7946")]);
  world.network.heal(d.address, b.address);
  world.network.partition(c.address, b.address);
  await world.until(() => !first.isOpen);
  const second = await world.link(a, b);
  expect(a.relays.problems()).toEqual([expect.stringContaining("through 10.0.0.4:7946")]);
  expect(a.links.blockedSinceMs(b.id)).not.toBeNull();
  world.network.heal();
  await world.until(() => !second.isOpen && a.links.isUp(b.id), 5_000);
  expect(a.relays.problems()).toEqual([]);
  expect(a.links.blockedSinceMs(b.id)).toBeNull();
});
