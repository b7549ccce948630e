/** The files of one folder. A change is durable when its promise resolves; a crash before that may leave a part of an `append`. */
export interface Files {
  /** Where the files are, for messages. */
  readonly path: string;
  list(): Promise<readonly string[]>;
  /** Reads a file in chunks, which are not modified afterwards. */
  read(name: string): AsyncIterable<Uint8Array>;
  /** Appends to a file, and creates it if it is missing. Only one call per file may be pending. */
  append(name: string, bytes: Uint8Array): Promise<void>;
  /** Renames a file atomically. */
  rename(name: string, newName: string): Promise<void>;
  remove(name: string): Promise<void>;
}
