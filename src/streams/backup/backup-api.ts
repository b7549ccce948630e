/** The interface that the HTTP server needs for backups. */
// @public
import type { SettingKind } from "../../fleet/cluster/settings/shared-settings.ts";

/** The state of the automatic backups. */
export interface BackupStatus {
  /** The age of the newest restorable state; null if none is known. */
  readonly ageMs: number | null;
  /** A description of the problem if the backups fail or are overdue; otherwise null. */
  readonly problem: string | null;
}

/** The destination for the bytes of a backup. */
export interface BackupSink {
  /** Writes `chunk`, which is valid only during the call. A promise applies backpressure; a throw or rejection ends the backup. */
  write(chunk: Uint8Array): void | Promise<void>;
}

export interface SettingsRestoreOptions {
  /** Whether users and settings that the cluster has are replaced. */
  readonly overwrites: boolean;
  /** A user that is not changed. */
  readonly keptUser: string | null;
}

export interface RestoredSettings {
  readonly users: number;
  /** The names of the users that the restore created, as text. */
  readonly createdUsers: readonly string[];
  readonly replacedUsers: readonly string[];
  /** The users of the backup that were left out, because the cluster has deleted them. */
  readonly deletedUsers: readonly string[];
  readonly settings: number;
  /** The `keptUser`, if the backup has other rules for it. */
  readonly keptUser: string | null;
}

/** Backups and restores on a node. `packed` is the content of a block; the methods reject with `WireError` if it is damaged. */
export interface BackupApi {
  /** Resolves when `--backup-to` has a new full backup. `takesOver`: also if it holds the history of another, stopped cluster. */
  writeFull(takesOver: boolean): Promise<void>;
  /** Writes the history of one consistent cut, with the settings of `kinds`. Resolves with its last frame, which reports a late failure. */
  sendCut(kinds: readonly SettingKind[], sink: BackupSink): Promise<Uint8Array>;
  /** Merges a block into the eventual keyspaces. Resolves with the number of records. */
  restoreEventual(packed: Uint8Array): Promise<number>;
  /** Restores a block of users and settings in one change. @see SettingsApi for its errors */
  restoreSettings(packed: Uint8Array, options: SettingsRestoreOptions, by: string): Promise<RestoredSettings>;
}
