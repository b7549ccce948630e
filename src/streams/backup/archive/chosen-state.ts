/** The state that `--restore-at` and `--restore-generation` select. */
import { parseZonedTime } from "../../../foundation/base/zoned-time.ts";
import type { NodeOptions } from "../../../foundation/config/options.ts";
import type { ObjectStore } from "../object-store.ts";
import { type ArchivedState, findArchivedState } from "./archive-reader.ts";
import { KeyMismatch } from "./key-mismatch.ts";

/** As {@link findArchivedState}, but rejects if a time or generation was chosen and the location is empty. */
export async function findChosenState(
  store: ObjectStore,
  { restoreAt, restoreGeneration }: Pick<NodeOptions, "restoreAt" | "restoreGeneration">,
  pause: () => Promise<void>,
): Promise<ArchivedState | null> {
  const atMs = restoreAt === "" ? undefined : parseZonedTime(restoreAt);
  const chosen = await findArchivedState(store, atMs, pause, restoreGeneration);
  if (restoreAt === "" && restoreGeneration === 0) return chosen;
  if (chosen === null) throw new RangeError("the location holds no backup");
  // The versions of later generations must not be issued again. But a lost encryption key must not block earlier backups.
  const latest = await findArchivedState(store, undefined, pause).catch((error: unknown) => {
    if (error instanceof KeyMismatch) return null;
    throw error;
  });
  const revision = Math.max(chosen.point.revision, latest?.point.revision ?? 0);
  return { ...chosen, point: { ...chosen.point, revision } };
}
