/** A shard with every kind of key that a key block can hold, and some that it cannot; and its snapshots as bytes. */

import { SHARD_COMMANDS } from "../../../../src/execution/commands/command-table.ts";
import { nameIn } from "../../../../src/foundation/base/databases.ts";
import { ByteWriter } from "../../../../src/foundation/encoding/byte-writer.ts";
import { CacheMachine } from "../../../../src/storage/shard/cache-machine.ts";
import { NO_RUNNER } from "../../../../src/storage/shard/scripts/script-runner.ts";
import {
  decodeSnapshotChunk,
  encodeSnapshotChunk,
} from "../../../../src/storage/shard-codec/snapshot-codec.ts";
import { ShardDriver } from "../shard-driver.ts";

export function variedShard(members = 3, options = {}): ShardDriver {
  const shard = new ShardDriver(options);
  const call = (...args) => shard.run({ type: "call", args: args.map(String) });
  shard.set("", "");
  shard.set("binary\0\xff", "\xff\0\x80");
  shard.set("expiring", "e", { ttlMs: 5_000 });
  shard.set("dated", "d", { ttlMs: 9_000, momentMs: 1_800_000_000_000 });
  shard.set("overwritten", "first");
  shard.set(nameIn(3, "in a database"), "m".repeat(600));
  shard.set("crema:load:{k}", "loading");
  for (let member = 1; member <= members; member++) {
    call("hset", "hash", `field${member}`, member);
    call("rpush", "list", member);
    call("sadd", "set", `member${member}`);
    call("zadd", "tag:t", `${member}e275`, `key${member}`);
    call("xadd", "stream", `${member}-1`, "field", member);
  }
  call("hset", "large hash", "field", "h".repeat(2_000));
  shard.set("overwritten", "second");
  shard.set("last", "l");
  return shard;
}

/** Calls `between` after each slice. */
export function slicesOf(machine, form, bytesMax = 64 * 1024, between = () => {}): Buffer[] {
  const [source, writer, slices] = [machine.beginSnapshot(form), new ByteWriter(), []];
  for (let chunk = source.next(bytesMax); chunk !== null; chunk = source.next(bytesMax)) {
    encodeSnapshotChunk(writer, chunk);
    slices.push(Buffer.from(writer.view()));
    between();
  }
  return slices;
}

export function loaded(slices): CacheMachine {
  const machine = new CacheMachine({ hashSeed: [77, 78] }, null, NO_RUNNER, SHARD_COMMANDS);
  const sink = machine.beginRestore();
  for (const slice of slices) sink.write(decodeSnapshotChunk(slice));
  sink.finish();
  return machine;
}
