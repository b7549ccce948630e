/** What a machine holds of the eventual keyspaces, with what it had before it was started again. */
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import type { DataDirectory } from "../../consensus/disk/data-directory.ts";
import { bootNonce } from "../../foundation/base/ids.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import { Keeping } from "../../keyspaces/eventual/keeping.ts";
import { Replica } from "../../keyspaces/eventual/replica.ts";
import type { EventualStorage } from "../../keyspaces/eventual/storage.ts";
import type { NodeLog } from "./node-log.ts";

/** `storage`: the program's own; null: in `directory`, if there is one. Rejects with CREMA_STORE_DAMAGED and the like. */
export async function openReplica(
  clock: Clock,
  directory: DataDirectory | null,
  storage: EventualStorage | null,
  log: NodeLog,
): Promise<Replica> {
  const replica = new Replica(bootNonce(randomBytes(8).toString("hex")));
  const used = storage ?? (await storageIn(directory));
  if (used !== null)
    await Keeping.open(replica, used, clock, (error) =>
      log("error", `failed to write eventual keyspaces to disk: ${String(error)}`),
    );
  return replica;
}

async function storageIn(directory: DataDirectory | null): Promise<EventualStorage | null> {
  if (directory === null) return null;
  const { LevelEventualStorage } = await import("../../keyspaces/eventual-disk/level-eventual-storage.ts");
  return new LevelEventualStorage(join(directory.path, "eventual"));
}
