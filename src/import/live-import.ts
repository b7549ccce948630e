/** An import with --follow, from its start to the cut-over. */
import { setTimeout as sleep } from "node:timers/promises";
import { type Checkpoint, CheckpointWriter, readCheckpoint } from "./checkpoint.ts";
import { ImportFailed } from "./failures.ts";
import { Follower, type FollowOptions } from "./follower.ts";
import { releaseExpiries } from "./held-expiry.ts";
import type { Client } from "./resp/client.ts";
import { resharded, type Source } from "./source.ts";
import { countKeys } from "./target.ts";

/** The cut-over waits until the source has had no writes of clients for this long. */
const QUIET_MS = 1_000;
const POLL_MS = 50;

/** Starts an import, or takes over the one that the cluster has a checkpoint of. Returns a follower for each primary. */
export async function claimFollowers(
  source: Source,
  target: Client,
  options: FollowOptions,
): Promise<readonly Follower[]> {
  const first = await readCheckpoint(target, 0);
  if (first?.phase === "finishing")
    throw new ImportFailed("the cut-over has begun; complete it with crema import --finish");
  if (first === null || first.phase === "snapshot") {
    const keys = await countKeys(target);
    if (keys > 0)
      throw new ImportFailed(
        `--follow needs an empty cluster, but this one holds keys (${keys}). Nothing was written`,
      );
  } else if (first.layout !== source.layout) throw resharded();
  const followers: Follower[] = [];
  for (const index of source.primaries.keys()) {
    const writer = await CheckpointWriter.claim(target, index, { phase: "copying", layout: source.layout });
    const { phase, replicationId } = writer.checkpoint;
    if (phase !== "following" && replicationId !== "" && !options.mayResync)
      throw new ImportFailed(
        `${phase === "diverged" ? "a write failed earlier" : "the copy was interrupted"}, so Crema differs from the source. ` +
          "Add --resync to delete the imported keys and copy them again",
      );
    followers.push(new Follower(source, index, target, writer, options));
  }
  return followers;
}

/** Resolves when Crema has all writes, and the source has stopped receiving any. */
export async function untilQuiet(followers: readonly Follower[], signal: AbortSignal): Promise<void> {
  const startedAtMs = performance.now();
  const isQuiet = ({ state, currentAtMs, lastClientWriteAtMs }: Follower): boolean =>
    state === "following" && currentAtMs >= Math.max(startedAtMs, lastClientWriteAtMs) + QUIET_MS;
  while (!followers.every(isQuiet)) await sleep(POLL_MS, undefined, { signal });
}

/** Throws `ImportFailed` if there is no import to finish. */
export async function unfinishedImport(target: Client): Promise<Checkpoint> {
  const first = await readCheckpoint(target, 0);
  if (first === null || first.phase === "snapshot")
    throw new ImportFailed("the cluster has no import with --follow to finish");
  return first;
}

/** Stops any follower, starts the expiry of keys and removes the checkpoints. May be repeated after an interruption. */
export async function finishImport(target: Client, onKeys: (count: number) => void): Promise<void> {
  const { layout } = await unfinishedImport(target);
  const writers: CheckpointWriter[] = [];
  for (const index of layout.split(" ").keys()) {
    const writer = await CheckpointWriter.claim(target, index, { phase: "finishing", layout });
    const { phase } = writer.checkpoint;
    if (phase === "copying" || phase === "diverged")
      target.session.notify(`the copy is incomplete: it stopped in the phase "${phase}"`);
    await writer.commit([], { phase: "finishing" });
    writers.push(writer);
  }
  const includesFields = writers.some(({ checkpoint }) => checkpoint.hasFieldExpiry);
  await releaseExpiries(target, writers[0] as CheckpointWriter, includesFields, onKeys);
  // The first checkpoint marks the import as unfinished, so it goes last.
  for (const writer of writers.reverse()) await writer.remove();
}
