/** Streams in snapshots: as they were when the snapshot began, and equal on the replica that is made of them. */
import { expect, it } from "vitest";
import { logIndex } from "../../../../src/foundation/base/ids.ts";
import { Random } from "../../../../src/foundation/base/random.ts";
import type { CacheMachine } from "../../../../src/storage/shard/cache-machine.ts";
import type { SessionOp } from "../../../../src/storage/shard/log-op.ts";
import type { Reply } from "../../../../src/storage/shard/reply.ts";
import { CallDriver } from "../../../execution/commands/call-driver.ts";
import { drained, restored } from "../../shard/shard-driver.ts";

function filled(entries: number): CallDriver {
  const shard = new CallDriver();
  shard.call("XGROUP CREATE s g 0 MKSTREAM");
  shard.call("XGROUP CREATE empty g 0 MKSTREAM");
  for (let id = 1; id <= entries; id++) shard.call(`XADD s ${id} name ${"v".repeat(id % 50)}`);
  shard.call(`XREADGROUP GROUP g one COUNT ${entries / 2} STREAMS s >`);
  shard.call(`XREADGROUP GROUP g two COUNT ${entries / 4} STREAMS s >`);
  return shard;
}

it("a snapshot is the moment it began, while entries come and go and groups read on", () => {
  const shard = filled(4_000);
  const before = restored(drained(shard.machine.beginSnapshot())).digest();
  const source = shard.machine.beginSnapshot();
  const chunks = [];
  for (let chunk = source.next(10_000); chunk !== null; chunk = source.next(10_000)) {
    chunks.push(chunk);
    shard.call("XADD s MAXLEN 3000 * more 1");
    shard.call("XREADGROUP GROUP g two COUNT 10 STREAMS s >");
    shard.call(`XACK s g ${chunks.length}`);
    shard.call(`XDEL s ${1_000 + chunks.length * 3}`);
    shard.call("XGROUP DESTROY empty g");
  }
  expect(chunks.length).toBeGreaterThan(4);
  expect(restored(chunks).digest()).toBe(before);
});

/** A shard with a replica that applies the same entries. */
class Replicated extends CallDriver {
  replica: CacheMachine | null = null;

  override entry(commands: readonly SessionOp[]): Reply[] {
    const replies = super.entry(commands);
    this.replica?.apply(logIndex(this.machine.appliedIndex), this.nowMs, commands);
    return replies;
  }
}

/** A request that changes a stream or its groups, with ids around those that it has. */
function someRequest(random: Random): string {
  const from = <Item>(items: readonly Item[]): Item => items[random.nextBelow(items.length)] as Item;
  const key = from(["s", "s", "t"]);
  const group = `${key} ${from(["g", "g", "h"])}`;
  const id = `${1_000 + random.nextBelow(2_000)}`;
  const consumer = from(["one", "two", "three"]);
  return from([
    `XADD ${key} * ${from(["name", "name", "other"])} ${"v".repeat(random.nextBelow(40))}`,
    `XADD ${key} MAXLEN ${from(["~ ", ""])}200 * name value more 1`,
    `XREADGROUP GROUP ${group.slice(2)} ${consumer} COUNT ${random.nextBelow(30)} STREAMS ${key} ${from([">", ">", "0"])}`,
    `XAUTOCLAIM ${group} ${consumer} 20 ${id} COUNT 5`,
    `XACK ${group} ${id} ${id}-1 ${Number(id) + 1}`,
    `XDEL ${key} ${id} ${id}-1`,
    `XGROUP ${from(["CREATE", "CREATE", "SETID"])} ${group} ${from(["$", "0", id])}`,
    `XGROUP ${from(["DESTROY", "DELCONSUMER", "DELCONSUMER"])} ${group} ${consumer}`,
  ]);
}

it("a replica made of a snapshot goes on exactly as the others", () => {
  const shard = new Replicated();
  const random = new Random(8, 1);
  shard.call("XGROUP CREATE s g 0 MKSTREAM");
  let largest = 0;
  for (let step = 1; step <= 3_000; step++) {
    shard.nowMs += random.nextBelow(2);
    shard.call(someRequest(random));
    largest = Math.max(largest, Number(shard.call("XLEN s")));
    if (step % 300 !== 0) continue;
    if (shard.replica !== null) expect(shard.replica.digest()).toBe(shard.machine.digest());
    shard.replica = restored(drained(shard.machine.beginSnapshot()));
    expect(shard.replica.digest()).toBe(shard.machine.digest());
    expect(shard.replica.accountedBytes).toBe(shard.machine.accountedBytes);
  }
  expect(largest).toBeGreaterThan(200);
});

it("a stream takes memory until it is gone", () => {
  const shard = new CallDriver();
  const empty = shard.machine.accountedBytes;
  for (let id = 1; id <= 1_000; id++) shard.call(`XADD s ${id} name value`);
  expect(shard.machine.accountedBytes - empty).toBeGreaterThan(8_000);
  shard.call("XTRIM s MAXLEN 0");
  expect(shard.machine.entryCount).toBe(1);
  expect(shard.machine.accountedBytes - empty).toBeLessThan(600);
  shard.run({ type: "delete", keys: ["s"] });
  expect(shard.machine.accountedBytes).toBe(empty);
});
