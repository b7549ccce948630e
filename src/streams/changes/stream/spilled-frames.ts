/** The frames of one shard that have left the backlog, and that one consumer still needs after its snapshot. */
import { Buffer } from "node:buffer";
import type { SpillQueue } from "../../../foundation/ports/spill-queue.ts";
import type { Mark } from "../format/entry-frame.ts";
import type { FrameRun } from "./change-log.ts";

/** A piece begins with the sequence, check and end of each frame, as doubles. Millions of small frames then take no memory. */
const INDEX_ENTRY_BYTES = 24;

interface Piece {
  /** The mark before the first frame. */
  readonly after: Mark;
  readonly lastSequence: number;
  readonly indexBytes: number;
  readonly frameBytes: number;
}

export class SpilledFrames {
  readonly queue: SpillQueue;
  /** The consumer has everything up to this sequence. */
  position: number;
  readonly #pieces: Piece[] = [];

  constructor(queue: SpillQueue, position: number) {
    this.queue = queue;
    this.position = position;
  }

  /** Copies the frames that follow `after`, unless the consumer has them. Returns false if earlier ones are missing. */
  add(after: Mark, { bytes, sequences, checks, ends }: FrameRun): boolean {
    const lastSequence = sequences.at(-1) as number;
    if (lastSequence <= this.position) return true;
    if (after.sequence > (this.#pieces.at(-1)?.lastSequence ?? this.position)) return false;
    const index = new Uint8Array(Float64Array.from(sequences.concat(checks, ends)).buffer);
    const frames = bytes.subarray(0, ends.at(-1));
    this.queue.push(Buffer.concat([index, frames]));
    this.#pieces.push({ after, lastSequence, indexBytes: index.length, frameBytes: frames.length });
    return true;
  }

  /** Drops the frames up to `sequence`. */
  advance(sequence: number): void {
    this.position = Math.max(this.position, sequence);
    while ((this.#pieces[0]?.lastSequence ?? Number.POSITIVE_INFINITY) <= sequence) {
      this.#pieces.shift();
      this.queue.shift();
    }
  }

  /** Whether {@link read} has the frames after `sequence`. */
  continues(sequence: number): boolean {
    return sequence === this.position && this.#pieces.length > 0;
  }

  /** Returns about `bytesMax` of whole frames after `mark`, or null if the mark belongs to another history. */
  async read({ sequence, check }: Mark, bytesMax: number): Promise<Uint8Array[] | null> {
    const reads: Promise<Uint8Array | null>[] = [];
    let room = bytesMax;
    for (const [at, piece] of this.#pieces.entries()) {
      const from = at === 0 ? { sequence, check } : piece.after;
      reads.push(this.queue.read(at).then((bytes) => framesAfter(from, piece, bytes)));
      room -= piece.frameBytes;
      if (room <= 0) break;
    }
    const runs = await Promise.all(reads);
    return runs.every((run) => run !== null) ? runs : null;
  }
}

function framesAfter(mark: Mark, { after, indexBytes }: Piece, bytes: Uint8Array): Uint8Array | null {
  if (mark.sequence === after.sequence) return mark.check === after.check ? bytes.subarray(indexBytes) : null;
  const index = new Float64Array(new Uint8Array(bytes.subarray(0, indexBytes)).buffer);
  const count = indexBytes / INDEX_ENTRY_BYTES;
  const at = index.subarray(0, count).indexOf(mark.sequence);
  if (at < 0 || index[count + at] !== mark.check) return null;
  return bytes.subarray(indexBytes + (index[2 * count + at] as number));
}
