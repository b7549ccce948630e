/** Parts of batches, and the pipelines that wait for them, outlive the log entries from which they were decoded. */
import { expect, test } from "vitest";
import { SHARD_COMMANDS } from "../../../../src/execution/commands/command-table.ts";
import { bootNonce, logIndex, nodeId } from "../../../../src/foundation/base/ids.ts";
import { ByteReader } from "../../../../src/foundation/encoding/byte-reader.ts";
import { ByteWriter } from "../../../../src/foundation/encoding/byte-writer.ts";
import { CacheMachine } from "../../../../src/storage/shard/cache-machine.ts";
import { OUTCOME, withBatch } from "../../../../src/storage/shard/transactions/batch-part.ts";
import { VOTE } from "../../../../src/storage/shard/transactions/two-phase-ops.ts";
import { decodeSessionOp, encodeSessionOp } from "../../../../src/storage/shard-codec/log-op-codec.ts";
import { NEWEST_RULES } from "../../../support/entry-rules.ts";
import { setCommand } from "../shard-driver.ts";

const writesOf = (text) =>
  [setCommand("text", text), { type: "call", args: ["rpush", "list", text] }].map((command) => ({
    command,
    query: null,
  }));
const READS = [
  { type: "get", key: "text" },
  { type: "get-many", keys: ["text", "absent"] },
  { type: "call", args: ["lindex", "list", "-1"] },
].map((query) => ({ command: null, query }));

/** Returns `part` as its sender makes it, with the length of its requests. */
function encodedPart(requests) {
  const writer = new ByteWriter();
  const command = { type: "pipeline", ...withBatch({ reader: null, requests }) };
  encodeSessionOp(writer, { session: 1, sequence: 1, lowWater: 1, command });
  // The session's three numbers, the tag, the reader, the length and the count come first.
  const encoded = { count: requests.length, bytes: writer.view().slice(7) };
  return withBatch({ reader: null, requests: [], encoded });
}

test("a held part and a waiting pipeline keep no bytes of their entries", () => {
  const machine = new CacheMachine({}, null, undefined, SHARD_COMMANDS);
  let index = 0;
  const apply = (command) => {
    const writer = new ByteWriter();
    encodeSessionOp(writer, { session: Math.min(index, 1), sequence: index, lowWater: 1, command });
    const bytes = Buffer.concat([writer.view(), Buffer.alloc(64)]);
    const sent = decodeSessionOp(new ByteReader(bytes), bytes);
    const [reply] = machine.apply(logIndex(++index), 1_000, [sent], NEWEST_RULES);
    bytes.fill(1);
    return reply;
  };
  apply({ type: "open-session", node: nodeId("00000000000000aa"), boot: bootNonce("00000000000000bb") });
  const id = { shard: 0, session: 1, sequence: 1 };
  const held = encodedPart([...writesOf("held"), ...READS]);
  const endNumber = { session: 1, sequence: 3 };
  expect(apply({ type: "prepare", id, waits: false, predicts: false, endNumber, ...held })).toBe(VOTE.yes);
  const waiting = apply({ type: "pipeline", ...encodedPart([...writesOf("later"), ...READS]) });
  const outcomeWith = (text) => [
    OUTCOME.applied,
    [expect.any(Number), expect.any(Number), text, [text, null], text],
  ];
  expect(apply({ type: "end", id, commits: true, after: [] })).toEqual(outcomeWith("held"));
  const outcomes = [];
  waiting.listen({ settled: (reply) => outcomes.push(reply) });
  expect(outcomes).toEqual([outcomeWith("later")]);
});
