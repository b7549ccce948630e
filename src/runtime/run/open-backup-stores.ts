/** Opens the locations of `--backup-to` and `--restore-from`. Their code is loaded only if one is set. */
import type { CloseStack } from "../../foundation/base/close-stack.ts";
import { checkRestoreTime } from "../../foundation/config/backup-options.ts";
import type { NodeOptions } from "../../foundation/config/options.ts";
import { UnusableSetting } from "../../foundation/config/unusable-setting.ts";
import type { BackupStores } from "../../streams/backup/object-store.ts";
import { loadAtStart } from "./accepted-files.ts";
import type { NodeLog } from "./node-log.ts";

/** Rejects with `TypeError` for an unusable key file, a missing SDK or a time in the future. */
export async function openBackupStores(
  options: NodeOptions,
  log: NodeLog,
  resources: CloseStack,
): Promise<BackupStores> {
  const { backupTo, restoreFrom, backupEndpoint, backupKeyFile } = options;
  checkRestoreTime(options, Date.now());
  if (backupTo === "" && restoreFrom === "") return { backupTo: null, restoreFrom: null };
  const { openLocation } = await import("../../streams/buckets/open-location.ts");
  const keys = backupKeyFile === null ? [] : await readKeys(backupKeyFile, log);
  const open = (location: string) =>
    location === "" ? null : resources.add(openLocation(location, backupEndpoint, keys));
  const { HistorySpool } = await import("../../streams/buckets/history-spool.ts");
  const target = open(backupTo);
  return {
    backupTo: target && { ...target, openSpool: () => new HistorySpool() },
    restoreFrom: open(restoreFrom),
  };
}

async function readKeys(path: string, log: NodeLog): Promise<readonly Buffer[]> {
  const { KeyRing } = await import("../../network/net/secret/key-ring.ts");
  const { warnIfOthersRead } = await import("./followed-files.ts");
  try {
    await warnIfOthersRead(path, log);
    return await loadAtStart([path], ([content = Buffer.alloc(0)]) => {
      const ring = KeyRing.parse(content);
      if (ring.opensPlain) throw new Error("it contains 'plain'; only keys are allowed");
      return ring.keys.map(({ backup }) => backup);
    });
  } catch (cause) {
    throw new UnusableSetting(`the key file ${path} cannot be used: ${(cause as Error).message}`, { cause });
  }
}
