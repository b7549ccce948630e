import { expect, test, vi } from "vitest";
import { SHARD_COMMANDS } from "../../../../src/execution/commands/command-table.ts";
import { CremaError } from "../../../../src/foundation/base/errors.ts";
import { BlockedClient, type WaitingLine } from "../../../../src/requests/routing/blocking/blocked-client.ts";
import { Timeouts } from "../../../../src/requests/routing/blocking/timeouts.ts";
import { VirtualClock } from "../../../../src/sim/virtual-clock.ts";

const TAKEN = ["list", "element"];

function waiting() {
  const line = {
    commands: SHARD_COMMANDS,
    timeouts: new Timeouts(new VirtualClock()),
    begin: vi.fn(),
    fetch: vi.fn(),
    abandon: vi.fn(),
    putBack: vi.fn(),
  };
  const sink = { reply: vi.fn(), fail: vi.fn() };
  const call = { args: ["blpop", "list", "0"] };
  return { line, sink, client: new BlockedClient(line satisfies WaitingLine, call, 0, 1_000, sink) };
}

test("what comes for a client that was refused meanwhile is put back", () => {
  const { line, sink, client } = waiting();
  client.stop();
  client.fail(new CremaError("CREMA_NO_QUORUM", "the end of its time could not be told"));
  client.reply(TAKEN);
  expect(sink.fail).toHaveBeenCalledOnce();
  expect(sink.reply).not.toHaveBeenCalled();
  expect(line.putBack.mock.calls).toEqual([[["blpop", "list", "0"], TAKEN]]);
});

test("of two answers a client gets the first, and the other is put back", () => {
  const { line, sink, client } = waiting();
  client.reply(TAKEN);
  client.reply(["list", "another"]);
  expect(sink.reply.mock.calls).toEqual([[TAKEN]]);
  expect(line.putBack.mock.calls).toEqual([
    [
      ["blpop", "list", "0"],
      ["list", "another"],
    ],
  ]);
});
