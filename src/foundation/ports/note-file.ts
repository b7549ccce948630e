/**
 * One small text that a machine keeps for its node, apart from the log store. It outlives the node's id and, on a disk, the process,
 * and it stays when the store is archived.
 */
export interface NoteFile {
  /** The latest text that was saved or found at the start; null: none. */
  readonly text: string | null;
  /** Replaces the text at once. It is durable when the promise resolves, and before the store is archived or closed. */
  save(text: string): Promise<void>;
}

/** A note that ends with its owner. */
export class VolatileNoteFile implements NoteFile {
  text: string | null = null;

  async save(text: string): Promise<void> {
    this.text = text;
  }
}
