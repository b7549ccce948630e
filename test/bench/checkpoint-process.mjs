/**
 * Writes or loads the checkpoint files of some shards with the modules of the built package, and prints the processor time that took as JSON.
 *
 *     node checkpoint-process.mjs write PREFIX SHARDS KEYS VALUE_BYTES
 *     node checkpoint-process.mjs load PREFIX SHARDS
 */
import { createHash } from "node:crypto";
import { open } from "node:fs/promises";
import {
  CheckpointEncoder,
  checkpointDamage,
  readCheckpoint,
} from "../../dist/src/consensus/disk/checkpoint-file.js";
import { restoreCheckpoint } from "../../dist/src/consensus/host/group-beginning.js";
import { ShardMachine } from "../../dist/src/requests/replica/shard-machine.js";

const SLICE_BYTES = 64 * 1024;
const PER_ENTRY = 500;

const [action, prefix, shards, keys, valueBytes] = process.argv.slice(2);

const machines = Array.from({ length: Number(shards) }, () => new ShardMachine());
if (action === "write") for (const machine of machines) fill(machine);
const before = process.cpuUsage();
for (const [shard, machine] of machines.entries())
  await (action === "write" ? write : load)(machine, `${prefix}-${shard}.ckpt`);
const { user, system } = process.cpuUsage(before);
const digest = machines.map(({ cache }) => cache.digest()).join();
console.log(JSON.stringify({ cpuMs: (user + system) / 1_000, digest }));

function fill(machine) {
  const command = { type: "open-session", node: "00000000000000aa", boot: "00000000000000bb" };
  const [session] = machine.cache.apply(1, 0, [{ session: 0, sequence: 0, lowWater: 0, command }]);
  const fixed = { type: "set", ttlMs: 0, condition: "always", expectedVersion: 0, returnOld: false };
  for (let first = 0; first < Number(keys) / machines.length; first += PER_ENTRY) {
    const commands = Array.from({ length: PER_ENTRY }, (_, at) => {
      const sequence = first + at + 1;
      const key = `key:${String(sequence).padStart(12, "0")}`;
      // 32 characters that do not compress, repeated.
      const value = "".padEnd(Number(valueBytes), createHash("md5").update(key).digest("hex"));
      return { session, sequence, lowWater: sequence, command: { ...fixed, key, value } };
    });
    machine.cache.apply(2 + first / PER_ENTRY, 1, commands);
  }
}

async function write(machine, file) {
  const handle = await open(file, "w");
  const encoder = new CheckpointEncoder(handle);
  const source = machine.beginSnapshot();
  for (let slice = source.next(SLICE_BYTES); slice !== null; slice = source.next(SLICE_BYTES))
    await encoder.write(new Uint8Array(slice));
  await encoder.finish();
  await handle.close();
}

/** As a start does: it checks the whole file before it reads it. */
function load(machine, file) {
  const damage = checkpointDamage(file);
  if (damage !== null) throw new Error(damage);
  restoreCheckpoint(machine, readCheckpoint(file));
}
