/** A bucket or directory of whole objects. Names are relative to its prefix, with `/` between their parts. */
export interface ObjectStore {
  /** Atomic and durable: a reader sees all of `bytes` or nothing. */
  put(name: string, bytes: Uint8Array): Promise<void>;
  /** As {@link put}, but returns false if another write has created the object. A store without conditional writes may overwrite it instead. */
  create(name: string, bytes: Uint8Array): Promise<boolean>;
  /**
   * null: there is no such object. A store that cannot be reached rejects. With `current-key`, an encrypting store accepts only the key
   * that it writes with.
   */
  get(name: string, accepts?: "current-key"): Promise<Uint8Array | null>;
  /** The objects and folders directly in `folder`, by their last part, in any order. It reflects every completed change. */
  list(folder: string): Promise<readonly string[]>;
  /** As {@link list}, for the objects only. */
  describe(folder: string): Promise<ReadonlyMap<string, ObjectInfo>>;
  /** Removes objects of one folder. Missing ones are ignored. */
  delete(folder: string, names: readonly string[]): Promise<void>;
}

export interface ObjectInfo {
  readonly bytes: number;
  /** Changes when the object is written again. */
  readonly version: string;
  /** Its storage class is an archive, so it can be read only while a retrieved copy exists. */
  readonly mayBeArchived?: boolean;
}

/** The locations of `--backup-to` and `--restore-from`; null where the option is not set. */
export interface BackupStores {
  readonly backupTo: ObjectStore | null;
  readonly restoreFrom: ObjectStore | null;
}
