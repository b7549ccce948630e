/** The options of automatic backups, which are part of `NODE_OPTIONS`. */
import { parseZonedTime } from "../../foundation/base/zoned-time.ts";
import { parseBackupLocation } from "./backup-location.ts";
import { duration, file, integer, text } from "./option-kinds.ts";

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

export const BACKUP_OPTIONS = Object.freeze({
  /**
   * `s3://bucket/prefix` or an existing directory, to which the cluster backs itself up. Every member with data must be able to
   * write there. S3 needs the package `@aws-sdk/client-s3`.
   */
  backupTo: text(1_024, {
    flag: "backup-to",
    group: "backup",
    scope: "cluster",
    meaning: "back the cluster up to s3://bucket/prefix or a directory",
    placeholder: "location",
  }),
  /** A new cluster loads the latest backup from this location before it serves. It has no effect on an existing cluster. */
  restoreFrom: text(1_024, {
    flag: "restore-from",
    group: "backup",
    scope: "founding",
    meaning: "a new cluster first loads the latest backup from here",
    placeholder: "location",
  }),
  /** With `restoreFrom`: the moment to restore instead of the latest state, such as `2030-01-31T09:15:00Z`. */
  restoreAt: text(64, {
    flag: "restore-at",
    group: "backup",
    scope: "founding",
    meaning: "with --restore-from: the moment to restore, with its zone",
    placeholder: "time",
  }),
  /** With `restoreFrom`: the generation to restore, as `crema backup list` shows it. 0: the latest. */
  restoreGeneration: integer(0, [0, 999_999], {
    flag: "restore-generation",
    group: "backup",
    scope: "founding",
    meaning: "with --restore-from: the generation; 0 is the latest",
  }),
  /**
   * How long `restoreFrom`, or the refill of a lost shard, waits for enough capacity before it loads only the keys that fit, in
   * milliseconds; 0 = for ever.
   */
  restorePartialAfterMs: duration(0, [1_000, 7 * DAY_MS], {
    flag: "restore-partial-after",
    group: "backup",
    scope: "cluster",
    meaning: "after this wait, restore only the keys that fit; 0 = never",
    zeroIsNone: true,
  }),
  /** The URL of an S3 server other than AWS, for `backupTo` and `restoreFrom`. */
  backupEndpoint: text(1_024, {
    flag: "backup-endpoint",
    group: "backup",
    scope: "cluster",
    meaning: "URL of an S3 server other than AWS",
    placeholder: "url",
  }),
  /** Keys from `crema secret`, read at start. The first encrypts automatic backups, and all decrypt. */
  backupKeyFile: file({
    flag: "backup-key-file",
    group: "backup",
    scope: "machine",
    meaning: "file with the key that encrypts automatic backups",
  }),
  /** How often changes are stored. About this much is lost if the whole fleet dies. */
  backupIntervalMs: duration(1_000, [100, HOUR_MS], {
    flag: "backup-interval",
    group: "backup",
    scope: "cluster",
    meaning: "time between two uploads of changes",
  }),
  /** How often a full backup is taken. A restore reads one, and all changes after it. */
  backupFullIntervalMs: duration(HOUR_MS, [1_000, 30 * DAY_MS], {
    flag: "backup-full-interval",
    group: "backup",
    scope: "cluster",
    meaning: "time between two full backups",
  }),
  /** Every moment within this time can be restored. Older backups are deleted, except the latest. */
  backupRetentionMs: duration(DAY_MS, [1_000, 3_650 * DAY_MS], {
    flag: "backup-retention",
    group: "backup",
    scope: "cluster",
    meaning: "how far back automatic backups can be restored",
  }),
});

interface BackupChoices {
  readonly backupTo: string;
  readonly restoreFrom: string;
  readonly restoreAt: string;
  readonly restoreGeneration: number;
  readonly backupEndpoint: string;
}

/** Throws `TypeError` for an invalid location or endpoint, and for restore options without `restoreFrom`. */
export function checkBackupOptions(options: BackupChoices): void {
  const { backupTo, restoreFrom, restoreAt, restoreGeneration, backupEndpoint } = options;
  if (restoreFrom === "" && (restoreAt !== "" || restoreGeneration !== 0))
    throw new TypeError("--restore-at and --restore-generation need --restore-from");
  for (const location of [backupTo, restoreFrom])
    if (location !== "") parseBackupLocation(location, backupEndpoint);
}

/** Returns the option by which a new `store` without a named data directory loads its own backups, so that it does not come back empty. */
export function impliedRestore(given: {
  readonly preset?: string | undefined;
  readonly dataDir?: string | null | undefined;
  readonly backupTo?: string | undefined;
  readonly restoreFrom?: string | undefined;
}): { readonly restoreFrom?: string } {
  const { preset, dataDir, backupTo, restoreFrom } = given;
  return preset === "store" && dataDir == null && backupTo && !restoreFrom ? { restoreFrom: backupTo } : {};
}

/** Throws `TypeError` unless `restoreAt` is empty or a time up to `wallMs`. */
export function checkRestoreTime({ restoreAt }: Pick<BackupChoices, "restoreAt">, wallMs: number): void {
  if (restoreAt !== "" && !(parseZonedTime(restoreAt) <= wallMs))
    throw new TypeError(
      `--restore-at: '${restoreAt}' is not a past time with a zone, such as 2025-01-31T09:15:00Z`,
    );
}
