/**
 * The checkpoints of one node stand in line: each reads a whole machine and writes it to the disk, so that many at once would
 * take turns and bandwidth from everything else.
 *
 * They are background work, unless logs outgrow them: a start reads the log since the newest checkpoints into memory. So each byte that is appended
 * for a group whose checkpoint is due must be paid for with checkpoint bytes.
 */

/** A round of checkpoints ends before the logs have grown by another quarter of the data. */
const OWED_PER_LOG_BYTE = 4;
/** Checkpoints stay in the background while they lag by less. */
const OWED_BYTES_FREE = 4 * 1024 * 1024;

/** One after the other, in the order of asking. */
export class CheckpointQueue {
  readonly #waiting: ((leave: () => void) => void)[] = [];
  #busy = false;
  #owedBytes = 0;
  /** Whether the store needs the queued checkpoints to drop its log. All groups share that log, so the growth of each one counts. */
  isRequested = false;

  /** Whether checkpoints must go faster than background work does. */
  get isBehind(): boolean {
    return this.#owedBytes > OWED_BYTES_FREE;
  }

  /** The log of a group in the queue has grown. */
  logGrew(bytes: number): void {
    this.#owedBytes += OWED_PER_LOG_BYTE * bytes;
  }

  /** A checkpoint has grown. */
  written(bytes: number): void {
    this.#owedBytes = Math.max(0, this.#owedBytes - bytes);
  }

  /** Calls `begin` when it is its turn, perhaps at once. The line moves on when `leave` is called. */
  enter(begin: (leave: () => void) => void): void {
    this.#waiting.push(begin);
    this.#next();
  }

  #next(): void {
    if (this.#busy) return;
    const begin = this.#waiting.shift();
    if (begin === undefined) {
      this.#owedBytes = 0;
      this.isRequested = false;
      return;
    }
    this.#busy = true;
    let left = false;
    begin(() => {
      if (left) return;
      left = true;
      this.#busy = false;
      this.#next();
    });
  }
}
