/** Pipelines of clients that read no reply before they have sent everything, in virtual time. */
// @tier main-compute
import { EventEmitter } from "node:events";
import { expect, test } from "vitest";
import { TransitBudget } from "../../../src/foundation/scheduler/transit-budget.ts";
import { createUnboundRespServer } from "../../../src/servers/redis/resp-server.ts";
import { VirtualClock } from "../../../src/sim/virtual-clock.ts";
import { encodeRequest } from "../../support/resp-client.ts";
import { FakeAdmin, FakeDoor, FakeTuning } from "./fake-door.ts";
import { loneMessages } from "./lone-messages.ts";

const MIB = 2 ** 20;
const valueAt = (at) => `${at}`.padEnd(20_000, "v");
const range = (length) => Array.from({ length }, (_, at) => at);
const repliesTo = (count) => range(count).reduce((text, at) => `${text}$20000\r\n${valueAt(at)}\r\n`, "");

/** A socket without buffers in the network. Its client sends `count` requests, and then ends its side. */
class PipelineSocket extends EventEmitter {
  received = "";
  writableLength = 0;
  isPaused = false;
  isClosed = false;

  constructor(clock, onChunk, count, readsEarly) {
    super();
    let input = Buffer.from(range(count).reduce((text, at) => text + encodeRequest("ECHO", valueAt(at)), ""));
    const step = () => {
      if (this.isClosed) return;
      if (!this.isPaused && input.length > 0) {
        onChunk(input.subarray(0, 65_536));
        input = input.subarray(65_536);
        if (input.length === 0) this.emit("end");
      }
      if (this.writableLength > 0 && (readsEarly || input.length === 0)) {
        this.writableLength = Math.max(0, this.writableLength - 30_000);
        if (this.writableLength === 0) this.emit("drain");
      }
      clock.setTimer(1, step);
    };
    clock.defer(step);
  }

  write(text) {
    this.received += text;
    this.writableLength += text.length;
  }

  pause = () => Object.assign(this, { isPaused: true });
  resume = () => Object.assign(this, { isPaused: false });
  cork() {}
  uncork() {}
  end() {}

  destroy() {
    this.isClosed = true;
    this.emit("close");
  }
}

/** Runs pipelines of these lengths at once, on a node with a limit of 32 MiB. */
async function run(counts, readsEarly = false) {
  const clock = new VirtualClock();
  const transit = Object.assign(new TransitBudget(clock), { dataBytesMax: () => 32 * MIB });
  const shardApi = new FakeDoor({});
  const warnings = [];
  const warn = (_fields, text) => warnings.push(text);
  const logger = { debug() {}, info() {}, warn, error: warn };
  const deps = { shardApi, transit, logger, admin: new FakeAdmin(), tuning: new FakeTuning() };
  const server = createUnboundRespServer({ ...deps, ...loneMessages(shardApi), cremaVersion: "1" }, clock);
  const sockets = [];
  for (const count of counts)
    server.connect((onChunk) => {
      sockets.push(new PipelineSocket(clock, onChunk, count, readsEarly));
      return sockets.at(-1);
    });
  let peakBytes = 0;
  const haveEnded = () => {
    peakBytes = Math.max(peakBytes, transit.usedBytes);
    return sockets.every(({ isClosed }) => isClosed);
  };
  expect(await clock.runUntil(haveEnded, 30_000)).toBe(true);
  expect(transit.usedBytes).toBe(0);
  return { received: sockets.map(({ received }) => received), warnings, peakBytes, transit };
}

test("pipelines that are sent before they are read take turns in the budget, and are answered in order", async () => {
  const { received, warnings, transit } = await run([1_200, 1_200, 1_200]);
  expect(received.map((text) => text === repliesTo(1_200))).toEqual([true, true, true]);
  expect(transit.counters.waits).toBeGreaterThan(0);
  expect(warnings).toEqual([]);
});

test("a pipeline beyond the limit gets the replies of the commands that ran, an error and a log line", async () => {
  const { received, warnings, peakBytes } = await run([2_500]);
  const [replies, error] = received[0].split("-ERR ");
  expect(replies === repliesTo(replies.split("$").length - 1)).toBe(true);
  expect(error).toMatch(/^the pipeline is too long: more than 33554432 bytes .*\r\n$/);
  expect(warnings).toEqual([expect.stringContaining("without reading its replies")]);
  expect(peakBytes).toBeLessThan(38 * MIB);
});

test("a client that reads more slowly than it sends is only slowed down", async () => {
  const { received, peakBytes } = await run([2_500], true);
  expect(received[0] === repliesTo(2_500)).toBe(true);
  expect(peakBytes).toBeLessThan(6 * MIB);
});
