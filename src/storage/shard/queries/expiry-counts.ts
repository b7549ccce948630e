import { DATABASES, databaseOf } from "../../../foundation/base/databases.ts";
import { countLiving, type Keyspace } from "../../store/keyspace.ts";
import type { QuerySpec } from "../query-spec.ts";
import { keyCountsQuery } from "./keyspace.ts";

/**
 * Reply for each database, from 0 on: its keys, those with an expiry, and their average time to live in milliseconds. The average is
 * estimated from a sample, as in Redis.
 */
export interface ExpiryCountsQuery {
  readonly type: "expiry-counts";
}

const SAMPLES_MAX = 128;

export const expiryCountsQuery: QuerySpec<ExpiryCountsQuery> = {
  type: "expiry-counts",
  tag: 151,
  uses: false,
  write: () => {},
  read: () => ({ type: "expiry-counts" }),
  carry: () => {},
  price: (shard) => keyCountsQuery.price?.(shard, { type: "key-counts" }) ?? 0,
  answer({ shard: { keyspace, machineTimeMs }, isAlone }) {
    // Replicas have different samples, so there is none in a log entry.
    const samples = isAlone === true ? sampleTtls(keyspace, machineTimeMs) : [];
    return Array.from({ length: DATABASES }, (_, database) => {
      const keys = countLiving(keyspace, database, machineTimeMs);
      const expiring = keyspace.expiringIn(database) - (keyspace.sizeOf(database) - keys);
      const own = samples.filter((sample) => sample.database === database);
      const sumMs = own.reduce((sum, { ttlMs }) => sum + ttlMs, 0);
      return [keys, expiring, Math.min(Math.round(sumMs / Math.max(1, own.length)), Number.MAX_SAFE_INTEGER)];
    });
  },
};

function sampleTtls(keyspace: Keyspace, nowMs: number): readonly { database: number; ttlMs: number }[] {
  const count = Math.min(keyspace.expiring, SAMPLES_MAX);
  return Array.from({ length: count }, (_, at) => {
    const { key, expiresAtMs } = keyspace.expiringAt(Math.floor((at * keyspace.expiring) / count));
    return { database: databaseOf(key), ttlMs: expiresAtMs - nowMs };
  }).filter(({ ttlMs }) => ttlMs > 0);
}
