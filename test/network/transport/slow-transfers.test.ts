/** Bytes that move are a sign of life: no timeout of a link ends a transfer that advances. */
import { expect, test } from "vitest";
import * as wire from "../../../src/foundation/encoding/wire.ts";
import { defineCall } from "../../../src/network/transport/call.ts";
import { FRAME_REQUESTS } from "../../../src/network/transport/format/frame-types.ts";
import { LinkWorld, sendText } from "./link-world.ts";

/** This takes 30 s on the link of {@link slowPair}. */
const LARGE = "x".repeat(60_000);

async function slowPair(purpose = "link") {
  const world = new LinkWorld();
  const [a, b] = [world.node(1, { purpose }), world.node(2)];
  const accepted = [];
  b.links.setChannelHandler("client", (channel) => accepted.push(channel));
  world.introduce(a, b);
  const channel = await world.link(a, b);
  world.network.limitBandwidth(b.address, 2);
  return { world, a, b, channel, accepted };
}

test("a link outlasts a frame that takes longer than its timeouts, also when it is doubted", async () => {
  const { world, a, b, channel } = await slowPair();
  sendText(channel, FRAME_REQUESTS, LARGE);
  await world.clock.runFor(100);
  a.links.doubt(b.id);
  await world.until(() => b.frames.length === 1);
  expect(channel.isOpen).toBe(true);
});

test("a client's connection outlasts such a frame from its node", async () => {
  const { world, a, accepted } = await slowPair("client");
  sendText(accepted[0], FRAME_REQUESTS, LARGE);
  await world.until(() => a.frames.length === 1);
  expect(accepted[0].isOpen).toBe(true);
});

test("a link that stops in the middle of a frame is closed", async () => {
  const { world, a, b, channel } = await slowPair();
  sendText(channel, FRAME_REQUESTS, LARGE);
  await world.clock.runFor(5_000);
  world.network.partition(a.address, b.address, true);
  await world.until(() => !channel.isOpen, 11_000);
});

test.each([
  ["request", LARGE, ""],
  ["response", "", LARGE],
])("only a transfer waits beyond its timeout for a slow %s", async (_, request, response) => {
  const { world, a, b } = await slowPair();
  const text = wire.stringUpTo(LARGE.length);
  const call = (isTransfer) => {
    const spec = defineCall(`call-${isTransfer}`, { request: text, response: text, isTransfer });
    b.calls.handle(spec, () => response);
    return world.settled(a.calls.call(b.id, spec, request));
  };
  expect(await call(true)).toBe(response);
  await expect(call(false)).rejects.toMatchObject({ code: "CREMA_TIMEOUT" });
});

test("a transfer whose handler never responds times out", async () => {
  const { world, a, b } = await slowPair();
  const spec = defineCall("silent", { isTransfer: true });
  b.calls.handle(spec, () => new Promise(() => {}));
  await expect(world.settled(a.calls.call(b.id, spec, null), 2_100)).rejects.toMatchObject({
    code: "CREMA_TIMEOUT",
  });
});
