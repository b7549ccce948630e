/** Connections that wait for memory, for their turn to publish, or for their clients to read, in virtual time. */
// @tier main-compute
import { EventEmitter } from "node:events";
import { describe, expect, test, vi } from "vitest";
import { TransitBudget } from "../../../src/foundation/scheduler/transit-budget.ts";
import { createUnboundRespServer } from "../../../src/servers/redis/resp-server.ts";
import { VirtualClock } from "../../../src/sim/virtual-clock.ts";
import { encodeRequest } from "../../support/resp-client.ts";
import { FakeAdmin, FakeDoor, FakeTuning } from "./fake-door.ts";
import { loneMessages } from "./lone-messages.ts";

const MIB = 2 ** 20;
const range = (length) => Array.from({ length }, (_, at) => at);

/** A socket whose input waits while it is paused. Each turn delivers one chunk, or the end of the stream. */
class BufferedSocket extends EventEmitter {
  received = "";
  writableLength = 0;
  isStalled = false;
  isClosed = false;
  #input = [];
  #isPaused = false;
  #poll;

  constructor(clock, onChunk) {
    super();
    this.#poll = () =>
      clock.defer(() => {
        if (this.#isPaused || this.#input.length === 0) return;
        const chunk = this.#input.shift();
        if (chunk === null) this.emit("end");
        else onChunk(chunk);
        this.#poll();
      });
  }

  send(text, ends = false) {
    const bytes = Buffer.from(text, "latin1");
    for (let at = 0; at < bytes.length; at += 65_536) this.#input.push(bytes.subarray(at, at + 65_536));
    if (ends) this.#input.push(null);
    this.#poll();
  }

  write(data, _encoding, onWritten) {
    if (this.isStalled) {
      this.writableLength += data.length;
      return;
    }
    this.received += typeof data === "string" ? data : Buffer.from(data).toString("latin1");
    onWritten?.();
  }

  pause() {
    this.#isPaused = true;
  }

  resume() {
    this.#isPaused = false;
    this.#poll();
  }

  cork() {}
  uncork() {}
  end() {}

  destroy() {
    this.isClosed = true;
    this.emit("close");
  }
}

function openServer(limits = {}) {
  const clock = new VirtualClock();
  const transit = new TransitBudget(clock);
  const shardApi = new FakeDoor({});
  const logger = { debug() {}, info() {}, warn() {}, error() {} };
  const deps = { shardApi, transit, logger, limits, admin: new FakeAdmin(), tuning: new FakeTuning() };
  const { messages, ...changes } = loneMessages(shardApi);
  const server = createUnboundRespServer({ ...deps, messages, ...changes, cremaVersion: "1" }, clock);
  const connect = (text, ends) => {
    let socket = null;
    server.connect((onChunk) => {
      socket = new BufferedSocket(clock, onChunk);
      return socket;
    });
    socket.send(text, ends);
    return socket;
  };
  return { clock, transit, messages, connect };
}

describe("a large write that has waited for memory", () => {
  const STORED = ["+OK\r\n+OK\r\n", ":2\r\n"];
  const DROPPED = [expect.stringMatching(/^-TIMEOUT .* were not run\r\n$/), ":0\r\n"];

  test.for([
    { waitMs: 6_000, ends: true, expected: DROPPED },
    { waitMs: 6_000, ends: true, limits: { pendingBytesMax: 1_000 }, expected: DROPPED },
    { waitMs: 6_000, ends: false, expected: STORED },
    { waitMs: 4_000, ends: true, expected: STORED },
  ])(
    "for $waitMs ms, from a client that ends its side: $ends",
    async ({ waitMs, ends, limits, expected }) => {
      const { clock, transit, connect } = openServer(limits);
      const others = range(2).map(() => transit.claim({ onGranted() {}, onTooSlow() {} }));
      for (const claim of others) claim.set(256 * MIB, false);
      const writes = encodeRequest("SET", "large", "v".repeat(MIB)) + encodeRequest("SET", "later", "v");
      const writer = connect(writes, ends);
      await clock.runFor(waitMs);
      for (const claim of others) claim.release();
      await clock.runFor(100);
      const reader = connect(encodeRequest("EXISTS", "large", "later"));
      await clock.runFor(100);
      expect([writer.received, reader.received]).toEqual(expected);
      expect(transit.usedBytes).toBe(0);
    },
  );
});

test("publishers share a limited number of deliveries in each turn, and other requests pass them", async () => {
  const { clock, messages, connect } = openServer();
  const heard = [];
  const topic = { kind: "channel", name: "news" };
  messages.listen(topic, { hear: ({ text }) => heard.push(text) });
  for (const _ of range(399)) messages.listen(topic, { hear() {} });
  const textsOf = (name) => range(500).map((at) => `${name}${at}`);
  const pipelineOf = (name) =>
    textsOf(name).reduce((all, text) => all + encodeRequest("PUBLISH", "news", text), "");
  const publishers = ["a", "b"].map((name) => connect(pipelineOf(name)));
  const other = connect(encodeRequest("PING"));
  const turns = [];
  const note = () => {
    turns.push({ heard: heard.length, isAnswered: other.received !== "" });
    if (heard.length < 1_000 && turns.length < 100) clock.defer(note);
  };
  clock.defer(note);
  await clock.runFor(100);
  expect(Math.max(...turns.map((turn, at) => turn.heard - (turns[at - 1]?.heard ?? 0)))).toBe(100);
  expect(turns.find(({ isAnswered }) => isAnswered).heard).toBeLessThanOrEqual(200);
  expect(heard.indexOf("b0")).toBeLessThan(300);
  for (const name of ["a", "b"]) expect(heard.filter((text) => text.startsWith(name))).toEqual(textsOf(name));
  expect(publishers.map(({ received }) => received)).toEqual(Array(2).fill(":400\r\n".repeat(500)));
});

test("publishers wait while another node is far behind their messages", async () => {
  const { clock, messages, connect } = openServer();
  messages.listen({ kind: "channel", name: "news" }, { hear() {} });
  const awaitsOthers = vi.spyOn(messages, "awaitsOthers").mockReturnValueOnce(true);
  const publisher = connect(encodeRequest("PUBLISH", "news", "text").repeat(3));
  const other = connect(encodeRequest("PING"));
  await clock.runFor(100);
  expect([publisher.received, other.received]).toEqual([":1\r\n", "+PONG\r\n"]);
  const [[caughtUp]] = awaitsOthers.mock.calls;
  caughtUp();
  await clock.runFor(100);
  expect(publisher.received).toBe(":1\r\n".repeat(3));
});

describe("60 connections that stop reading", () => {
  const BOUND = 2 * MIB;

  /** Publishes half of the bound to each of `channels`, which the stalled connections share. A prompt subscriber gets all messages. */
  async function publishTo(channels, messageBytes, commandOf) {
    const { clock, transit, connect } = openServer();
    transit.unsent.bytesMax = () => BOUND;
    const stalled = range(60).map((at) => connect(commandOf(`news-${at % channels}`)));
    const prompt = connect(encodeRequest("PSUBSCRIBE", "news-0*"));
    const publisher = connect("");
    await clock.runFor(100);
    for (const socket of stalled) socket.isStalled = true;
    const count = Math.floor(BOUND / 2 / messageBytes);
    let peakBytes = 0;
    for (const channel of range(channels)) {
      for (const at of range(count))
        publisher.send(encodeRequest("PUBLISH", `news-${channel}`, `${at}`.padEnd(messageBytes, ".")));
      await clock.runFor(100);
      peakBytes = Math.max(peakBytes, transit.usedBytes);
    }
    expect(prompt.received.split("pmessage")).toHaveLength(count + 1);
    const closed = [prompt, ...stalled].filter(({ isClosed }) => isClosed).length;
    for (const socket of stalled) socket.destroy();
    expect(transit.usedBytes).toBe(0);
    return { peakBytes, closed };
  }
  const subscribe = (channel) => encodeRequest("SUBSCRIBE", channel);

  test.for([2_000, 50_000, 500_000])("share one copy of messages of %i bytes", async (bytes) => {
    const { peakBytes, closed } = await publishTo(1, bytes, subscribe);
    expect([closed, Math.round(peakBytes / MIB)]).toEqual([0, 1]);
  });

  test.for([2_000, 50_000])(
    "are closed at the bound, if they wait for different messages of %i bytes",
    async (bytes) => {
      const { peakBytes, closed } = await publishTo(6, bytes, subscribe);
      expect(peakBytes).toBeLessThanOrEqual(BOUND);
      expect([40, 50]).toContain(closed);
    },
  );

  test("are closed at the bound, if they monitor", async () => {
    const { peakBytes, closed } = await publishTo(3, 50_000, () => encodeRequest("MONITOR"));
    expect(peakBytes).toBeLessThanOrEqual(BOUND);
    expect(closed).toBe(60);
  });
});

test("a connection runs few requests ahead of its reader while the unread replies of all are at their bound", async () => {
  const { clock, transit, connect } = openServer();
  connect(encodeRequest("SET", "key", "v".repeat(10_000)));
  await clock.runFor(100);
  const unreadOfNew = async () => {
    const before = transit.usedBytes;
    connect(encodeRequest("GET", "key").repeat(1_000)).isStalled = true;
    await clock.runFor(100);
    return transit.usedBytes - before;
  };
  expect(await unreadOfNew()).toBeGreaterThan(MIB);
  transit.smallReplyBytes += 64 * MIB;
  expect(await unreadOfNew()).toBeLessThan(MIB / 2);
});
