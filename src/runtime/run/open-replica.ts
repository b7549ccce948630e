/** What a machine holds of the eventual keyspaces, with what it had before it was started again. */
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import type { DataDirectory } from "../../consensus/disk/data-directory.ts";
import { bootNonce } from "../../foundation/base/ids.ts";
import type { NodeOptions } from "../../foundation/config/options.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import { Keeping } from "../../keyspaces/eventual/keeping.ts";
import { Replica } from "../../keyspaces/eventual/replica.ts";
import type { EventualStorage } from "../../keyspaces/eventual/storage.ts";
import type { NodeLog } from "./node-log.ts";

export function newReplica(): Replica {
  return new Replica(bootNonce(randomBytes(8).toString("hex")));
}

/** Loads `storage` into `replica`, and keeps the replica there. Does nothing without a storage. Rejects with CREMA_STORE_DAMAGED and the like. */
export async function storeReplica(
  replica: Replica,
  storage: EventualStorage | null,
  clock: Clock,
  log: NodeLog,
): Promise<void> {
  if (storage === null) return;
  await Keeping.open(replica, storage, clock, (error) =>
    log("error", `failed to write eventual keyspaces to disk: ${String(error)}`),
  );
}

export async function storageIn(
  directory: DataDirectory | null,
  fsync: () => NodeOptions["fsync"],
): Promise<EventualStorage | null> {
  if (directory === null) return null;
  const { LevelEventualStorage } = await import("../../keyspaces/eventual-disk/level-eventual-storage.ts");
  return new LevelEventualStorage(join(directory.path, "eventual"), () => fsync() === "always");
}
