/**
 * Whole frames that were written and wait for the network, in order. They leave in groups, so that there is a place between them for what may go
 * ahead: what the network has been given cannot be overtaken any more.
 */
export class HeldFrames {
  /** Each the bytes of some whole frames. Oldest first, from `#head` on. */
  #groups: (readonly Uint8Array[])[] = [];
  #head = 0;
  #bytes = 0;

  get isEmpty(): boolean {
    return this.#head === this.#groups.length;
  }

  get bytes(): number {
    return this.#bytes;
  }

  add(group: readonly Uint8Array[]): void {
    this.#groups.push(group);
    this.#bytes += lengthOf(group);
  }

  /** Takes out the oldest group. Only if there is one. */
  take(): readonly Uint8Array[] {
    const group = this.#groups[this.#head++] ?? [];
    this.#bytes -= lengthOf(group);
    if (this.isEmpty) this.clear();
    return group;
  }

  clear(): void {
    this.#groups = [];
    this.#head = 0;
    this.#bytes = 0;
  }
}

function lengthOf(group: readonly Uint8Array[]): number {
  let bytes = 0;
  for (const piece of group) bytes += piece.length;
  return bytes;
}
