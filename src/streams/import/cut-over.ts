/** Ends an import that holds expiry. A copy that is known to be incomplete is finished only if the operator accepts that. */
import { setTimeout as sleep } from "node:timers/promises";
import {
  type Checkpoint,
  CheckpointWriter,
  isAbandoned,
  readCheckpoint,
  readCheckpoints,
} from "./checkpoint.ts";
import { evictionSince } from "./evictions.ts";
import { ImportFailed } from "./failures.ts";
import { releaseExpiries } from "./held-expiry.ts";
import type { Client } from "./resp/client.ts";

/** When an import may be finished. */
export interface FinishOptions {
  readonly acceptsPartial: boolean;
  /** Whether this run has followed the source until its clients stopped writing. Later offsets are then expiries and other keys. */
  readonly isCaughtUp: boolean;
  /** Whether a comparison has just found no difference, so that earlier losses do not matter. */
  readonly isVerified: boolean;
}

/** A follower that applies nothing for this long is taken to be stopped. */
const STALL_MS = 5_000;
const POLL_MS = 50;
const MISSING = "a checkpoint is missing";

/** Throws `ImportFailed` if there is no import to finish. */
export async function unfinishedImport(target: Client): Promise<Checkpoint> {
  const first = await readCheckpoint(target, 0);
  if (first === null || first.phase === "snapshot")
    throw new ImportFailed(
      "the cluster has no import with --follow to finish. If its checkpoint was deleted, crema import --finish --partial starts the expiry of its keys",
    );
  return first;
}

/** Waits until a running follower of primary `index` has reached `offset`, or has failed. False: it does not advance. */
export async function untilApplied(target: Client, index: number, offset: number): Promise<boolean> {
  for (
    let progress = { offset: -1, atMs: 0 };
    ;
    await sleep(POLL_MS, undefined, { signal: target.session.signal })
  ) {
    const checkpoint = await readCheckpoint(target, index);
    if (checkpoint?.phase !== "following" || checkpoint.gap !== null || checkpoint.offset >= offset)
      return true;
    if (checkpoint.offset !== progress.offset)
      progress = { offset: checkpoint.offset, atMs: performance.now() };
    if (performance.now() - progress.atMs > STALL_MS) return false;
  }
}

/**
 * Stops any follower, starts the expiry of keys and removes the checkpoints. May be repeated after an interruption. Returns why
 * the copy is incomplete, and how many unsupported keys and writes were left out. `onKeys` is first called when the cut-over begins.
 */
export async function finishImport(
  target: Client,
  { acceptsPartial, isCaughtUp, isVerified }: FinishOptions,
  onKeys: (count: number) => void,
): Promise<{ readonly gap: string | null; readonly skipped: number }> {
  for (const [index, checkpoint] of (await readCheckpoints(target)).entries())
    if (!isCaughtUp) await untilApplied(target, index, checkpoint?.sourceOffset ?? 0);
  const found = await readCheckpoints(target);
  const loss = isVerified ? null : await lossOnTarget(target, found);
  const acceptedGap = (checkpoints: readonly (Checkpoint | null)[]): string | null => {
    const gap = gapAmong(checkpoints, isCaughtUp) ?? loss;
    if (gap === null || acceptsPartial) return gap;
    throw new ImportFailed(
      `the copy is incomplete: ${gap}. Complete it with --follow, if necessary with --resync, or accept the loss with --finish --partial`,
    );
  };
  // A refusal leaves a running follower alone. The second check sees what that has committed before the takeover.
  acceptedGap(found);
  const layout = found[0]?.layout ?? "all";
  const writers: CheckpointWriter[] = [];
  for (const index of layout.split(" ").keys())
    writers.push(await CheckpointWriter.claim(target, index, { phase: "finishing", layout, gap: MISSING }));
  const checkpoints = writers.map(({ checkpoint }) => checkpoint);
  const gap = acceptedGap(checkpoints);
  await releaseImport(target, writers, gap, onKeys);
  return { gap, skipped: skippedBy(checkpoints) };
}

/** Keeps a later cut-over from approving the copy without a new comparison. Stops any follower of the first primary. */
export async function recordDifferences(target: Client, differences: number): Promise<void> {
  const writer = await CheckpointWriter.claim(target, 0, {});
  await writer.commit([], { differences });
}

/** Describes damage to the copy that further writes of the source do not repair; null if none is known. */
export async function lossOnTarget(
  target: Client,
  checkpoints: readonly (Checkpoint | null)[],
): Promise<string | null> {
  const [first = null] = checkpoints;
  if (first === null || first.phase === "finishing") return null;
  if (first.differences > skippedBy(checkpoints))
    return `--verify has found differences (${first.differences})`;
  return await evictionSince(target, first.evictions, true);
}

function skippedBy(checkpoints: readonly (Checkpoint | null)[]): number {
  return checkpoints.reduce((sum, checkpoint) => sum + (checkpoint?.skipped ?? 0), 0);
}

/** The cut-over itself. `gap` is stored, so that a repeated run reports it too. */
export async function releaseImport(
  target: Client,
  writers: readonly CheckpointWriter[],
  gap: string | null,
  onKeys: (count: number) => void,
): Promise<void> {
  const includesFields = gap !== null || writers.some(({ checkpoint }) => checkpoint.hasFieldExpiry);
  for (const writer of writers) await writer.commit([], { phase: "finishing", gap });
  onKeys(0);
  await releaseExpiries(target, writers[0] as CheckpointWriter, includesFields, onKeys);
  // The first checkpoint marks the import as unfinished, so it goes last.
  for (const writer of writers.toReversed()) await writer.remove();
}

function gapAmong(
  [first = null, ...others]: readonly (Checkpoint | null)[],
  isCaughtUp: boolean,
): string | null {
  if (first?.phase === "finishing") return first.gap;
  return (
    [first, ...others].map((checkpoint) => gapOf(checkpoint, isCaughtUp)).find((gap) => gap !== null) ?? null
  );
}

function gapOf(checkpoint: Checkpoint | null, isCaughtUp: boolean): string | null {
  if (checkpoint === null) return MISSING;
  const { gap, offset, sourceOffset, writesDone, isSourceCutOff } = checkpoint;
  // Expiry has only removed what the cut-over would remove too.
  const phase = isAbandoned(checkpoint) ? checkpoint.abandonedIn : checkpoint.phase;
  if (gap !== null) return gap;
  if (phase === "diverged") return "a write has failed";
  if (phase !== "following") return "not all keys were copied";
  if (isSourceCutOff) return "the source is a replica whose link to its primary was down";
  if (writesDone > 0) return "only a part of a large command or transaction is applied";
  return offset < sourceOffset && !isCaughtUp
    ? `at least ${sourceOffset - offset} bytes of the source's writes are not applied`
    : null;
}
