/** Each line of the fixture is an operation as release 0.2.0 encoded it, with the reply and the accounted bytes of that release. */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { ByteReader } from "../../../src/foundation/encoding/byte-reader.ts";
import { UNVERSIONED_RULES } from "../../../src/storage/shard/current-entry.ts";
import { decodeSessionOp } from "../../../src/storage/shard-codec/log-op-codec.ts";
import { MeteredShard, script } from "./metering/metered-shard.ts";

test("entries of 0.2.0 with a packing threshold, a trim size or OBJECT ENCODING give the same replies and sizes", () => {
  const shard = new MeteredShard(UNVERSIONED_RULES);
  const lines = readFileSync(new URL("entries-of-0.2.0.jsonl", import.meta.url), "utf8")
    .trim()
    .split("\n");
  for (const line of lines) {
    const { what, op, reply, bytes } = JSON.parse(line);
    const { command } = decodeSessionOp(new ByteReader(Buffer.from(op, "base64")));
    expect([shard.run(command), shard.machine.accountedBytesAt(3)], what).toEqual([reply, bytes]);
  }
});

test("from cluster version 3 a script sees the encoding of the current members", () => {
  const reply = new MeteredShard().run(
    script(`redis.call('hset', 'h', 'a', 1, 'b', ('x'):rep(65))
      redis.call('hdel', 'h', 'b')
      return redis.call('object', 'encoding', 'h')`),
  );
  expect(JSON.stringify(reply)).toContain("listpack");
});
