/** The destination of a read. A `DataView` lets short values be copied by words, but takes longer to create than one copy. */
export class Target {
  bytes: Uint8Array = new Uint8Array(0);
  /** A view of `bytes`, created when the same array is used twice in a row. */
  view: DataView | null = null;
  offset = 0;
  #viewLength = 0;

  /** Makes `bytes` the target, from `offset` on. */
  use(bytes: Uint8Array, offset: number): this {
    this.offset = offset;
    // The length of a resizable buffer may have changed.
    if (bytes !== this.bytes || bytes.length !== this.#viewLength) {
      this.bytes = bytes;
      this.view = null;
      this.#viewLength = bytes.length;
    } else if (this.view === null && bytes.length > 0)
      this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    return this;
  }
}
