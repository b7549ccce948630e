/** What becomes of an element that was taken for a client which has gone. */

import { expect, it } from "vitest";
import { SHARD_COMMANDS } from "../../../../src/execution/commands/command-table.ts";
import { CremaError } from "../../../../src/foundation/base/errors.ts";
import { shardId } from "../../../../src/foundation/base/ids.ts";
import { ShardWaits } from "../../../../src/requests/routing/blocking/shard-waits.ts";
import type { ShardWrites } from "../../../../src/requests/routing/transactions/shard-writes.ts";
import { VirtualClock } from "../../../../src/sim/virtual-clock.ts";
import type { LogOp } from "../../../../src/storage/shard/log-op.ts";
import type { ReplySink } from "../../../../src/storage/shard/shard-api.ts";

const SHARD = shardId(0);
const TAKEN = ["jobs", "a"];

function linesWithoutSplits() {
  let ticket = 0;
  return { nextTicket: () => ++ticket, relocate: () => false };
}

/** A shard that answers writes as the test says, and the end of each deadline. */
class AwayShard {
  readonly clock = new VirtualClock();
  readonly process = this.clock.process();
  readonly sent: LogOp[] = [];
  /** What a write fails with, after 30 s at the latest; null: it takes them. */
  error: CremaError | null = null;
  readonly waits: ShardWaits;

  constructor() {
    const { process } = this;
    const writes = {
      shardMap: { count: SHARD + 1, layout: {} },
      nowMs: 0,
      shardOf: () => SHARD,
      sendInOrder: (_: unknown, command: LogOp, untilMs: number, sink: ReplySink) => {
        this.sent.push(command);
        const { error } = this;
        if (error === null) sink.reply(1);
        else process.setTimer(Math.min(untilMs, 30_000), () => sink.fail(error));
      },
    };
    this.waits = new ShardWaits(
      SHARD,
      {} as never,
      writes as unknown as ShardWrites,
      process,
      SHARD_COMMANDS,
      linesWithoutSplits(),
    );
  }

  async pass(ms: number): Promise<void> {
    await this.clock.runUntil(() => false, ms);
  }
}

const PUT_BACK = { type: "call", args: ["lpush", "jobs", "a"] };

it("is put back when its shard comes back, however long that was away", async () => {
  const shard = new AwayShard();
  shard.error = new CremaError("CREMA_NO_LEADER", "no leader", { ambiguous: false });
  shard.waits.putBack(["blpop", "jobs", "0"], TAKEN);
  await shard.pass(10 * 60_000);
  expect(shard.sent.length).toBeGreaterThan(10);
  shard.error = null;
  await shard.pass(60_000);
  const tries = shard.sent.length;
  expect(shard.sent.every((command) => JSON.stringify(command) === JSON.stringify(PUT_BACK))).toBe(true);
  await shard.pass(10 * 60_000);
  expect(shard.sent.length).toBe(tries);
});

it("is not put back again when it may have been taken, or it would be there twice", async () => {
  const shard = new AwayShard();
  shard.error = new CremaError("CREMA_TIMEOUT", "no answer", { ambiguous: true });
  shard.waits.putBack(["blpop", "jobs", "0"], TAKEN);
  await shard.pass(10 * 60_000);
  expect(shard.sent).toEqual([PUT_BACK]);
});

it("is not denied to a client whose time is over while nobody knows whether it was taken", async () => {
  const clock = new VirtualClock();
  const sinks = new Map<string, ReplySink>();
  const writes = {
    shardMap: { count: SHARD + 1, layout: {} },
    nowMs: 0,
    shardOf: () => SHARD,
    sendInOrder: (_: unknown, { type }: LogOp, _ms: number, sink: ReplySink) => sinks.set(type, sink),
  };
  const nowhere = {
    shards: { group: () => undefined },
    leaders: { get: () => ({ leader: null }) },
    replicas: () => [],
    channel: () => null,
  };
  const waits = new ShardWaits(
    SHARD,
    nowhere as never,
    writes as unknown as ShardWrites,
    clock.process(),
    SHARD_COMMANDS,
    linesWithoutSplits(),
  );
  const told: boolean[] = [];
  const client = {
    reply: () => told.push(false),
    fail: (error: CremaError) => void told.push(error.ambiguous),
  };
  waits.wait({ args: ["blpop", "jobs", "0"] }, 100, 1_000, client);
  await clock.runUntil(() => sinks.has("end-waits"), 200);
  sinks.get("end-waits")?.fail(new CremaError("CREMA_NO_QUORUM", "no majority"));
  expect(told).toEqual([]);
  sinks.get("wait")?.fail(new CremaError("CREMA_TIMEOUT", "no answer", { ambiguous: true }));
  expect(told).toEqual([true]);
});

it("is not denied to a client whose node closes, or serves nobody any more, before it knows what the shard did", () => {
  const shard = new AwayShard();
  shard.error = new CremaError("CREMA_TIMEOUT", "no answer", { ambiguous: true });
  const told: CremaError[] = [];
  const client = { reply: () => {}, fail: (error: CremaError) => void told.push(error) };
  shard.waits.wait({ args: ["blpop", "jobs", "0"] }, 0, 1_000, client);
  shard.waits.close(new CremaError("CREMA_NOT_READY", "the node waits", { retryable: true }));
  expect(told).toMatchObject([{ code: "CREMA_NOT_READY", ambiguous: true, retryable: false }]);
});

it("is put back when a fetch brings it after the call itself was overdue", async () => {
  const clock = new VirtualClock();
  const sent: { readonly command: LogOp; readonly sink: ReplySink }[] = [];
  const writes = {
    shardMap: { count: SHARD + 1, layout: {} },
    nowMs: 0,
    shardOf: () => SHARD,
    sendInOrder: (_: unknown, command: LogOp, _ms: number, sink: ReplySink) => sent.push({ command, sink }),
  };
  const waits = new ShardWaits(
    SHARD,
    {} as never,
    writes as unknown as ShardWrites,
    clock.process(),
    SHARD_COMMANDS,
    linesWithoutSplits(),
  );
  waits.wait({ args: ["blpop", "jobs", "0"] }, 100, 1_000, { reply: () => {}, fail: () => {} });
  await clock.runUntil(() => sent.length === 2, 200);
  const [call, fetch] = sent;
  call?.sink.overdue?.(new CremaError("CREMA_TIMEOUT", "no answer", { ambiguous: true }));
  call?.sink.reply(null);
  fetch?.sink.reply([[TAKEN]]);
  expect(sent.at(-1)?.command).toEqual(PUT_BACK);
});
