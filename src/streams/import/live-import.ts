/** An import with --follow, from its start to the cut-over. */
import { setTimeout as sleep } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { ABANDONED, type Checkpoint, CheckpointWriter, isAbandoned, readCheckpoints } from "./checkpoint.ts";
import { lossOnTarget } from "./cut-over.ts";
import { ImportFailed } from "./failures.ts";
import { Follower, type FollowOptions, RESYNC_ADVICE } from "./follower.ts";
import type { Client } from "./resp/client.ts";
import { linkDownError, type Source } from "./source.ts";
import { beginImport, readTargetState } from "./target.ts";

/** The cut-over waits until the source has had no writes of clients for this long. */
const QUIET_MS = 1_000;
const POLL_MS = 50;

/** Starts an import, or takes over the one that the cluster has a checkpoint of. Returns a follower for each primary. */
export async function claimFollowers(
  source: Source,
  target: Client,
  options: FollowOptions,
): Promise<readonly Follower[]> {
  const { earlier, keys, isResettable, isDisposable } = await readTargetState(target);
  const { filter } = options.selection;
  const initial = { phase: "copying", layout: source.layout, filter } as const;
  if (keys > 0 && !isResettable)
    throw new ImportFailed(
      `--follow needs an empty cluster, but this one holds keys (${keys}). Nothing was written`,
    );
  const mayDelete = options.mayResync || isDisposable;
  const mismatch = earlier === null ? null : mismatchOf(earlier, initial);
  if (mismatch !== null && !mayDelete) throw new ImportFailed(`${mismatch}. ${RESYNC_ADVICE}`);
  if (isAbandoned(earlier) && !mayDelete)
    throw new ImportFailed(
      `${ABANDONED}. ${RESYNC_ADVICE}, or keep them with crema import --finish without a URL`,
    );
  const checkpoints = await readCheckpoints(target);
  const interrupted = checkpoints.find(
    (checkpoint) =>
      checkpoint !== null && checkpoint.phase !== "following" && checkpoint.replicationId !== "",
  );
  if (interrupted && !mayDelete)
    throw new ImportFailed(
      `${interrupted.phase === "diverged" ? "a write failed earlier" : "the copy was interrupted"}, so Crema differs from the source. ${RESYNC_ADVICE}`,
    );
  const resets =
    mismatch !== null ||
    isAbandoned(earlier) ||
    (mayDelete && (await lossOnTarget(target, checkpoints)) !== null);
  const followers: Follower[] = [];
  for (const index of source.primaries.keys()) {
    const writer =
      index === 0 && (earlier === null || resets)
        ? await beginImport(target, initial, resets)
        : await CheckpointWriter.claim(target, index, initial);
    followers.push(new Follower(source, index, target, writer, options));
  }
  return followers;
}

/** Why the `wanted` import cannot continue the `earlier` one; null if it can. */
function mismatchOf(earlier: Checkpoint, wanted: Pick<Checkpoint, "layout" | "filter">): string | null {
  if (earlier.phase === "snapshot") return "an import without --follow was interrupted";
  if (earlier.layout !== wanted.layout) return "slots of the source have moved since the import began";
  return isDeepStrictEqual(earlier.filter, wanted.filter)
    ? null
    : "the import began with another --db or --prefix";
}

/** Resolves when Crema has all writes, and the source has stopped receiving any. */
export async function untilQuiet(followers: readonly Follower[], signal: AbortSignal): Promise<void> {
  const startedAtMs = performance.now();
  const isQuiet = ({ state, currentAtMs, lastClientWriteAtMs }: Follower): boolean =>
    state === "following" && currentAtMs >= Math.max(startedAtMs, lastClientWriteAtMs) + QUIET_MS;
  for (; ; await sleep(POLL_MS, undefined, { signal })) {
    const stale = followers.find(({ isSourceCutOff }) => isSourceCutOff);
    if (stale !== undefined) throw linkDownError(stale.address);
    if (followers.every(isQuiet)) return;
  }
}
