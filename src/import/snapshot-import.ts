/** An import without --follow: of a file, or of one snapshot of each primary. */
import { readRdb } from "../shard/rdb/rdb-records.ts";
import type { Census } from "./census.ts";
import { CheckpointWriter, readCheckpoint } from "./checkpoint.ts";
import { ImportFailed } from "./failures.ts";
import { ReplicationLink } from "./replication-link.ts";
import type { Client } from "./resp/client.ts";
import { type LoadOptions, SnapshotLoader } from "./snapshot-loader.ts";
import type { Source } from "./source.ts";
import { countKeys } from "./target.ts";

/** RDB files, each as binary chunks. One is read to its end before the next is requested. */
export type Snapshots = AsyncIterable<AsyncIterable<string>> | Iterable<AsyncIterable<string>>;

export async function* snapshotsOf(
  source: Source,
  signal: AbortSignal,
): AsyncGenerator<AsyncIterable<string>, void> {
  for (const { endpoint } of source.primaries) {
    const link = await ReplicationLink.open(endpoint, null, signal);
    try {
      yield link.snapshot();
    } finally {
      link.close();
    }
  }
}

/** Reads everything and writes nothing. */
export async function inspect(snapshots: Snapshots, census: Census): Promise<void> {
  for await (const chunks of snapshots)
    for await (const record of readRdb(census.counting(chunks))) census.add(record);
}

/** Throws `ImportFailed` unless the cluster is ready for {@link importSnapshots}. */
export async function checkTarget(target: Client, merges: boolean): Promise<void> {
  const checkpoint = await readCheckpoint(target, 0);
  if (checkpoint !== null && checkpoint.phase !== "snapshot")
    throw new ImportFailed(
      "an import with --follow is not finished. Nothing was written; end it with crema import --finish",
    );
  const keys = (await countKeys(target)) - (checkpoint === null ? 0 : 1);
  if (keys > 0 && !merges)
    throw new ImportFailed(
      `the cluster already holds keys (${keys})${checkpoint === null ? "" : " and an interrupted import"}. ` +
        "Nothing was written; use --merge to import anyway, and --existing to skip or overwrite existing keys",
    );
}

/** Returns the number of existing keys that were kept. */
export async function importSnapshots(
  snapshots: Snapshots,
  target: Client,
  options: Omit<LoadOptions, "holdsExpiry">,
  census: Census,
): Promise<number> {
  const writer = await CheckpointWriter.claim(target, 0, { phase: "snapshot" });
  // An interrupted import may have left half a collection, which must not count as an existing key.
  const { partialKey } = writer.checkpoint;
  if (partialKey !== null)
    await writer.commit([{ database: partialKey[0], args: ["DEL", partialKey[1]] }], { partialKey: null });
  const loader = new SnapshotLoader(writer, { ...options, holdsExpiry: false }, census);
  for await (const chunks of snapshots) await loader.load(chunks);
  await writer.remove();
  return loader.skipped;
}
