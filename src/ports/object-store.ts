/** A bucket or directory of whole objects. Names are relative to its prefix, with `/` between their parts. */
export interface ObjectStore {
  /** Atomic and durable: a reader sees all of `bytes` or nothing. */
  put(name: string, bytes: Uint8Array): Promise<void>;
  /** null: there is no such object. A store that cannot be reached rejects. */
  get(name: string): Promise<Uint8Array | null>;
  /** The objects and folders directly in `folder`, by their last part, in any order. It reflects every completed change. */
  list(folder: string): Promise<readonly string[]>;
  /** Removes objects of one folder. Missing ones are ignored. */
  delete(folder: string, names: readonly string[]): Promise<void>;
}

/** The locations of `--backup-to` and `--restore-from`; null where the option is not set. */
export interface BackupStores {
  readonly backupTo: ObjectStore | null;
  readonly restoreFrom: ObjectStore | null;
}
