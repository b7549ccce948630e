/** A cluster of version 1 or 2 cannot hold everything that a backup may contain. */
import { firstRelease, SINCE, type VersionGate } from "../../../foundation/base/cluster-version.ts";
import { databaseOf } from "../../../foundation/base/databases.ts";
import type { BackupEntry } from "../../../streams/backup/format/backup-codec.ts";
import { badRequest } from "../http-failure.ts";

/** Throws if a block of function libraries, or one of `entries`, needs a newer cluster version. */
export function checkRestorable(
  gate: VersionGate,
  hasLibraries: boolean,
  entries: readonly BackupEntry[],
): void {
  const check = (subject: string, needed: number, isUsed: () => boolean): void => {
    if (!gate.allows(needed) && isUsed())
      throw badRequest(`${subject} need a cluster whose members all run ${firstRelease(needed)}`);
  };
  check("function libraries", SINCE.functions, () => hasLibraries);
  check("collections", SINCE.collections, () => entries.some(({ value }) => typeof value !== "string"));
  check("hash fields that expire", SINCE.fieldExpiry, () =>
    entries.some(({ value }) => typeof value !== "string" && "hasExpiries" in value && value.hasExpiries),
  );
  check("databases other than 0", SINCE.databases, () => entries.some(({ key }) => databaseOf(key) !== 0));
}
