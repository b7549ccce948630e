/** What the bytes of a backup are written to. */
export interface BackupSink {
  /** Bytes written so far. */
  readonly length: number;
  write(bytes: Uint8Array): Promise<void>;
  /** The backup is whole. */
  commit(): Promise<void>;
  /** Without a commit nothing is left behind, where that is possible. Idempotent. */
  close(): Promise<void>;
}
