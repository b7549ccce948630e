/**
 * A small text file that a machine keeps outside the log store. It survives a change of the node's id and the archiving of the
 * store. On a disk, it also survives a restart.
 */
export interface NoteFile {
  /** The text that was last saved or was found at startup, or null if there is none. */
  readonly text: string | null;
  /** Replaces the text at once. It is durable when the promise resolves, and before the store is archived or closed. */
  save(text: string): Promise<void>;
}

/** A note that is kept only in memory. */
export class VolatileNoteFile implements NoteFile {
  text: string | null = null;

  async save(text: string): Promise<void> {
    this.text = text;
  }
}
