/** What becomes of a large request that has waited for the transit budget. */
import { once } from "node:events";
import { connect } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { TransitBudget } from "../../../src/foundation/scheduler/transit-budget.ts";
import { SystemClock } from "../../../src/network/net/system-clock.ts";
import { openHttpDoor } from "./http-fixture.ts";

const MIB = 1024 * 1024;
const BODY = "x".repeat(300 * 1024);

test.each([
  { waitMs: 6_000, hasLeft: true, status: 404 },
  { waitMs: 6_000, hasLeft: false, status: 200 },
  { waitMs: 1_500, hasLeft: true, status: 200 },
])("a write that has waited is dropped only if its client has given up: %o", async (given) => {
  const clock = new SystemClock();
  let nowMs = 0;
  clock.nowMs = () => nowMs;
  const transit = new TransitBudget(clock);
  const fixture = await openHttpDoor({ more: { transit } });
  onTestFinished(() => fixture.server.close());
  const others = [256 * MIB, 256 * MIB].map((bytes) => {
    const claim = transit.claim({ onGranted() {}, onTooSlow() {} });
    expect(claim.set(bytes, false)).toBe(true);
    return claim;
  });

  const socket = connect(fixture.server.address.port, "127.0.0.1");
  onTestFinished(() => void socket.destroy());
  const head = `PUT /kv/large HTTP/1.1\r\nhost: 127.0.0.1\r\ncontent-length: ${BODY.length}\r\n\r\n`;
  const ended = once(socket.resume(), given.hasLeft ? "close" : "data");
  await new Promise<void>((sent) =>
    given.hasLeft ? socket.end(head + BODY, sent) : socket.write(head + BODY, sent),
  );
  await expect.poll(() => transit.counters.waits).toBe(1);
  nowMs += given.waitMs;
  for (const claim of others) claim.release();
  await ended;
  await expect.poll(() => transit.usedBytes).toBe(0);

  expect((await fixture.fetch("/kv/large")).status).toBe(given.status);
  expect(fixture.warnings).toEqual([]);
});
