/** The files of one folder. A change is durable when its promise resolves; a crash before that may leave a part of an `append`. */
export interface Files {
  /** Where the files are, for messages. */
  readonly path: string;
  list(): Promise<readonly string[]>;
  /** In pieces that do not change afterwards. */
  read(name: string): AsyncIterable<Uint8Array>;
  /** Creates the file if it is missing. One call per file at a time. */
  append(name: string, bytes: Uint8Array): Promise<void>;
  /** Atomic. */
  rename(name: string, newName: string): Promise<void>;
  remove(name: string): Promise<void>;
}
