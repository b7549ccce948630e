import { expect, test } from "vitest";
import { SHARD_COMMANDS } from "../../../../src/execution/commands/command-table.ts";
import { BlockingCalls } from "../../../../src/requests/routing/blocking/blocking-calls.ts";
import { VirtualClock } from "../../../../src/sim/virtual-clock.ts";

test.each([
  ["split", 0, 1, { count: 2, layout: {} }],
  ["pending split", 1, 0, { count: 2, layout: {} }],
  ["merge", 1, 0, { count: 1, layout: { halvings: 1 } }],
])("during a %s, a call is not given back when a shard reports it to another line", (_, from, to, map) => {
  const sent = [];
  const questions = new Map();
  const shards = {
    group: () => ({ isLeader: true }),
    read: (shard, _query, request) => questions.set(shard, request),
  };
  const writes = {
    shardMap: { count: 2, layout: {} },
    nowMs: 0,
    sendInOrder(_shard, command, _deadlineMs, sink) {
      if (command.type === "wait") sink.reply(null);
      else sent.push(command);
    },
  };
  const node = { self: "self", shards, commands: SHARD_COMMANDS };
  const calls = new BlockingCalls(node, writes, new VirtualClock().process(), () => null);
  const [moved] = [from, to].map((shard) =>
    calls.of(shard).wait({ args: ["blpop", "key", "0"] }, 0, 1_000, {}),
  );
  writes.shardMap = map;
  const abandoned = 99;
  questions.get(to).answered([moved.ticket, abandoned], 1);
  expect(sent).toMatchObject([{ type: "end-waits", tickets: [abandoned], givesBack: true }]);
});
