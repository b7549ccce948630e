/**
 * While Crema follows Redis, only Redis may expire keys: a later PERSIST or INCR must still find its key, however far the
 * import lags. Expiry times are therefore stored 2^45 ms (1,115 years) late, and the source's deletions remove the keys.
 * The shift keeps the order of times and moves with RENAME and COPY. The cut-over takes it back.
 */

import { DATABASES } from "../../foundation/base/databases.ts";
import { released } from "../../foundation/base/import-keys.ts";
import { Batch, type Write } from "./batch.ts";
import type { CheckpointWriter } from "./checkpoint.ts";
import type { Client } from "./resp/client.ts";

/** Gives all keys and hash fields their real expiry. May be repeated. `onKeys` receives the number of keys examined. */
export async function releaseExpiries(
  target: Client,
  writer: CheckpointWriter,
  includesFields: boolean,
  onKeys: (count: number) => void,
): Promise<void> {
  let batch = new Batch();
  const write = async (item: Write): Promise<void> => {
    if (!batch.isFull && batch.add(item)) return;
    await writer.commit(batch.writes);
    batch = new Batch();
    batch.add(item);
  };
  for (let database = 0; database < DATABASES; database++) {
    const client = target.fork(database);
    for await (const keys of client.scan()) {
      const times = await client.callAll(keys.map((key) => ["PEXPIRETIME", key]));
      for (const [key, atMs] of heldOnes(keys, times as number[]))
        await write({ database, args: ["PEXPIREAT", key, atMs] });
      onKeys(keys.length);
    }
    if (includesFields)
      for await (const keys of client.scan(["SCAN"], "TYPE", "hash"))
        for await (const [key, field, atMs] of heldFields(client, keys))
          await write({ database, args: ["HPEXPIREAT", key, atMs, "FIELDS", "1", field] });
    client.close();
  }
  await writer.commit(batch.writes);
}

/** Yields the hash fields whose expiry is held, with their real times. Reads one page of each hash per round trip. */
async function* heldFields(
  client: Client,
  keys: readonly string[],
): AsyncGenerator<readonly [string, string, string], void> {
  for (let open = keys.map((key) => ({ key, cursor: "0" })); open.length > 0;) {
    const pages = (await client.callAll(
      open.map(({ key, cursor }) => ["HSCAN", key, cursor, "COUNT", "200", "NOVALUES"]),
    )) as [string, string[]][];
    const hashes = pages.map(([cursor, fields], at) => ({ key: open[at]?.key as string, cursor, fields }));
    const filled = hashes.filter(({ fields }) => fields.length > 0);
    const times = await client.callAll(
      filled.map(({ key, fields }) => ["HPEXPIRETIME", key, "FIELDS", `${fields.length}`, ...fields]),
    );
    for (const [at, { key, fields }] of filled.entries())
      for (const [field, atMs] of heldOnes(fields, times[at] as number[])) yield [key, field, atMs];
    open = hashes.filter(({ cursor }) => cursor !== "0");
  }
}

/** The names whose time is shifted, each with its real time. */
function heldOnes(
  names: readonly string[],
  times: readonly number[],
): (readonly [name: string, atMs: string])[] {
  return times.flatMap((atMs, at) =>
    released(atMs) === atMs ? [] : [[names[at] as string, `${released(atMs)}`] as const],
  );
}
