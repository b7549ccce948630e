// @public

/** A bucket or directory of whole objects. Names are relative to its prefix, with `/` between their parts. */
export interface ObjectStore {
  /** Writes an object atomically and durably: a reader sees all of `bytes` or nothing. */
  put(name: string, bytes: Uint8Array): Promise<void>;
  /** As {@link put}, but returns false if another write has created the object. A store without conditional writes may overwrite it instead. */
  create(name: string, bytes: Uint8Array): Promise<boolean>;
  /**
   * Reads an object, or returns null if it does not exist. A store that cannot be reached rejects. With `current-key`, an
   * encrypting store accepts only the key that it writes with.
   */
  get(name: string, accepts?: "current-key"): Promise<Uint8Array | null>;
  /** The objects and folders directly in `folder`, by their last part, in any order. It reflects every completed change. Names that sort before `after` may be left out. */
  list(folder: string, after?: string): Promise<readonly string[]>;
  /** As {@link list}, for the objects only. */
  describe(folder: string): Promise<ReadonlyMap<string, ObjectInfo>>;
  /** Removes objects of one folder. Missing ones are ignored. */
  delete(folder: string, names: readonly string[]): Promise<void>;
}

export interface ObjectInfo {
  readonly bytes: number;
  /** An opaque value that changes when the object is written again. */
  readonly version: string;
  /** The object's storage class is an archive, so it can be read only while a retrieved copy exists. */
  readonly mayBeArchived?: boolean;
}

/** Temporary storage for more bytes than memory should hold. */
export interface Spool {
  add(bytes: Uint8Array): Promise<void>;
  /** Yields the added bytes, in the pieces in which they were added. */
  pieces(): AsyncIterable<Uint8Array>;
  close(): Promise<void>;
}

export interface BackupTarget extends ObjectStore {
  /** Opens a spool, for a full backup that has to be read faster than the store accepts it. */
  openSpool(): Spool;
}

/** Where a cluster writes its automatic backups, and whether they must be encrypted. */
export interface BackupChoice {
  /** Empty: nowhere. */
  readonly backupTo: string;
  readonly backupEndpoint: string;
  readonly isEncrypted: boolean;
}

/** The locations of `--backup-to` and `--restore-from`; null where the option is not set. */
export interface BackupStores {
  readonly backupTo: BackupTarget | null;
  /** Makes {@link backupTo} the location that the cluster has chosen. A location that cannot be opened fails its requests. */
  moveTo?(location: BackupChoice): Promise<void>;
  readonly restoreFrom: ObjectStore | null;
  /** Whether the node was started with `--eviction none` or `--preset store`, so that a backup's eviction policy is not restored. */
  readonly refusesEviction?: boolean;
}
