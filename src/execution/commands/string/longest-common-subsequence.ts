/**
 * The longest common subsequence of two binary strings: the most characters that both have in the same order. Its table of all beginnings is
 * filled row by row, and a row can wait for the next turn.
 */

/** Cells of the table, of four bytes each. */
export const CELLS_MAX = 2 ** 24;

/** Characters that both have next to each other; both ends included. */
export interface CommonRange {
  readonly left: readonly [first: number, last: number];
  readonly right: readonly [first: number, last: number];
}

export interface Common {
  readonly text: string;
  /** From the end to the beginning. */
  readonly ranges: readonly CommonRange[];
}

export class LongestCommon {
  readonly #left: string;
  readonly #right: string;
  /** By row and column: the length for so many first characters of both. */
  readonly #lengths: Uint32Array;
  #row = 1;

  /** The table must not have more than {@link CELLS_MAX} cells. */
  constructor(left: string, right: string) {
    this.#left = left;
    this.#right = right;
    this.#lengths = new Uint32Array((left.length + 1) * (right.length + 1));
  }

  /** Fills the next rows, of about `cells`. Whether there are more. */
  goOn(cells: number): boolean {
    const width = this.#right.length + 1;
    const end = Math.min(this.#left.length + 1, this.#row + Math.ceil(cells / width));
    for (; this.#row < end; this.#row++) this.#fill(this.#row, width);
    return end <= this.#left.length;
  }

  #fill(row: number, width: number): void {
    const lengths = this.#lengths;
    const code = this.#left.charCodeAt(row - 1);
    for (let column = 1, at = row * width + 1; column < width; column++, at++) {
      if (code === this.#right.charCodeAt(column - 1)) lengths[at] = (lengths[at - width - 1] as number) + 1;
      else lengths[at] = Math.max(lengths[at - width] as number, lengths[at - 1] as number);
    }
  }

  get length(): number {
    return this.#lengths.at(-1) as number;
  }

  /** Walks back through the table from its end, by way of the longer of two beginnings. */
  trace(): Common {
    const lengths = this.#lengths;
    const width = this.#right.length + 1;
    const codes: string[] = [];
    const ranges: CommonRange[] = [];
    let row = this.#left.length;
    let column = this.#right.length;
    while (row > 0 && column > 0) {
      const [lastLeft, lastRight] = [row - 1, column - 1];
      while (row > 0 && column > 0 && this.#left[row - 1] === this.#right[column - 1]) {
        codes.push(this.#left[row - 1] as string);
        row--;
        column--;
      }
      if (row <= lastLeft) ranges.push({ left: [row, lastLeft], right: [column, lastRight] });
      else if (
        (lengths[(row - 1) * width + column] as number) > (lengths[row * width + column - 1] as number)
      )
        row--;
      else column--;
    }
    return { text: codes.reverse().join(""), ranges };
  }
}
