/**
 * What one entry costs in memory, keys of 16 bytes and values of 64, put into shards the way the log puts them there.
 *
 *     node test/bench/memory-per-entry.ts
 *
 * prints the table of docs/reference/benchmarks.md. When a
 * `redis-server` is found (on the PATH, or where `REDIS_SERVER` says), it holds the same data for comparison.
 */
import { BatchBuilder } from "../../src/consensus/host/batch-builder.ts";
import { bootNonce, logIndex, nodeId } from "../../src/foundation/base/ids.ts";
import { ByteWriter } from "../../src/foundation/encoding/byte-writer.ts";
import { CacheMachine } from "../../src/storage/shard/cache-machine.ts";
import type { SessionOp } from "../../src/storage/shard/log-op.ts";
import { decodeBatch, encodeSessionOp } from "../../src/storage/shard-codec/log-op-codec.ts";
import { HeatMeter, USES_MAX } from "../../src/storage/store/heat.ts";
import { heldBytes } from "./held-bytes.ts";
import { redisMemory } from "./redis-memory.ts";

const SHARDS = 16;
const KEY_BYTES = 16;
const VALUE_BYTES = 64;
const TTL_MS = 3_600_000;
const PER_BATCH = 500;

interface Row {
  readonly what: string;
  readonly entries: number;
  readonly bytesPerEntry: number;
  readonly accounted: number | null;
  /** By what redis-server needs for the same data; null: there is none, or it is that. */
  readonly ratio: number | null;
}

function keyOf(n: number): string {
  return `key:${String(n).padStart(KEY_BYTES - 4, "0")}`;
}

function valueText(n: number): string {
  return String(n).padStart(VALUE_BYTES, "v");
}

/** Fills shards by entries that were encoded, batched and decoded again, as those of a log. */
class Shards {
  readonly #machines = Array.from(
    { length: SHARDS },
    () => new CacheMachine({ changeHistoryMax: 1 }, new HeatMeter(USES_MAX.lru, null)),
  );
  readonly #sessions: number[] = [];
  #index = 1;
  #sequence = 0;

  constructor() {
    const open = {
      type: "open-session",
      node: nodeId("00000000000000aa"),
      boot: bootNonce("00000000000000bb"),
    } as const;
    for (const machine of this.#machines) {
      const [id] = machine.apply(logIndex(1), 0, [{ session: 0, sequence: 0, lowWater: 0, command: open }]);
      this.#sessions.push(id as number);
    }
  }

  get accountedBytes(): number {
    return this.#machines.reduce((sum, machine) => sum + machine.accountedBytes, 0);
  }

  fill(entries: number, ttlMs: number): void {
    for (let first = 0; first < entries; first += PER_BATCH * SHARDS) {
      this.#index++;
      for (const [shard, machine] of this.#machines.entries()) {
        const batch = new BatchBuilder();
        const writer = new ByteWriter(256);
        for (let at = 0; at < PER_BATCH; at++) {
          const n = first + at * SHARDS + shard;
          if (n >= entries) break;
          writer.reset();
          encodeSessionOp(writer, this.#set(n, ttlMs, this.#sessions[shard] as number));
          batch.append(writer.view());
        }
        const { stampMs, commands } = decodeBatch(batch.finish(1));
        machine.apply(logIndex(this.#index), stampMs, commands);
      }
    }
  }

  #set(n: number, ttlMs: number, session: number): SessionOp {
    const sequence = ++this.#sequence;
    return {
      session,
      sequence,
      lowWater: sequence,
      command: {
        type: "set",
        key: keyOf(n),
        value: valueText(n),
        ttlMs,
        condition: "always",
        expectedVersion: 0,
        returnOld: false,
      },
    };
  }
}

function measureCrema(entries: number, ttlMs: number): Row {
  const before = heldBytes();
  const shards = new Shards();
  shards.fill(entries, ttlMs);
  const bytesPerEntry = (heldBytes() - before) / entries;
  const accounted = shards.accountedBytes / entries;
  const what = ttlMs === 0 ? "crema" : "crema, each with an expiry";
  return { what, entries, bytesPerEntry, accounted, ratio: null };
}

async function measureRedis(entries: number, ttlMs: number): Promise<Row | null> {
  const held = await redisMemory(async (client) => {
    for (let first = 0; first < entries; first += 10_000) {
      const last = Math.min(entries, first + 10_000);
      const answers: Promise<unknown>[] = [];
      for (let n = first; n < last; n++) {
        const expiry = ttlMs === 0 ? [] : ["PX", String(ttlMs)];
        answers.push(client.send("SET", keyOf(n), valueText(n), ...expiry));
      }
      await Promise.all(answers);
    }
  });
  if (held === null) return null;
  const what = `redis-server ${held.version}${ttlMs === 0 ? "" : ", each with an expiry"}`;
  return { what, entries, bytesPerEntry: held.bytes / entries, accounted: null, ratio: null };
}

function print(rows: readonly Row[]): void {
  const lines = rows.map(({ what, entries, bytesPerEntry, accounted, ratio }) => {
    const beside = bytesPerEntry - KEY_BYTES - VALUE_BYTES;
    const counted = accounted === null ? "" : accounted.toFixed(0);
    const number = entries.toLocaleString("en");
    const compared = ratio === null ? "" : ratio.toFixed(2);
    return `| ${what} | ${number} | ${bytesPerEntry.toFixed(0)} | ${beside.toFixed(0)} | ${counted} | ${compared} |`;
  });
  console.log(
    [
      "| store | entries | bytes per entry | beside key and value | accounted | by redis-server's |",
      "| --- | ---: | ---: | ---: | ---: | ---: |",
      ...lines,
    ].join("\n"),
  );
}

const rows: Row[] = [];
for (const ttlMs of [0, TTL_MS]) {
  for (const entries of [600_000, 800_000, 1_000_000, 1_100_000]) {
    const ours = measureCrema(entries, ttlMs);
    const redis = await measureRedis(entries, ttlMs);
    if (redis === null) rows.push(ours);
    else rows.push({ ...ours, ratio: ours.bytesPerEntry / redis.bytesPerEntry }, redis);
  }
}
print(rows);
