/** The file in which a node marks the last synced record of its log. @see src/storage/log-files/log-end.ts */

import { CremaError } from "../../foundation/base/errors.ts";
import type { NodeId } from "../../foundation/base/ids.ts";
import { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import { ByteWriter } from "../../foundation/encoding/byte-writer.ts";
import { lostEndMessage, type MarkFile } from "../../storage/log-files/log-end.ts";
import { CELL_CONTENT_BYTES_MAX, SlotFile } from "./slot-file.ts";

const CELL = 0;

/** The name of the file, beside the folder of the log. */
export const LOG_END_FILE = "high-water";

export interface NodeMark {
  readonly sequence: number;
  /** The owner of the log. A release without marks may have archived that log and begun another. */
  readonly node: NodeId;
}

export class NodeMarkFile implements MarkFile<NodeMark> {
  readonly path: string;
  readonly syncEveryMs = 1_000;
  readonly #file: SlotFile;

  constructor(path: string) {
    this.path = path;
    this.#file = new SlotFile(path);
  }

  /** Rejects with CREMA_STORE_DAMAGED if the log ends before the mark. `node` is the owner that the log names, or null if it names none. */
  async verify(node: NodeId | null, lastSequence: number): Promise<void> {
    const cell = (await this.#file.read()).get(CELL);
    if (cell === undefined) return;
    const reader = new ByteReader(cell);
    const [sequence, owner] = [reader.varint(), reader.nodeId()];
    if (sequence <= lastSequence || (node !== null && node !== owner)) return;
    throw new CremaError(
      "CREMA_STORE_DAMAGED",
      lostEndMessage(
        `the log has lost its end: it has ${lastSequence} of the ${sequence} records that were synced`,
        "Restore a backup into an empty directory",
        this.path,
      ),
    );
  }

  async write({ sequence, node }: NodeMark, sync: boolean): Promise<void> {
    const writer = new ByteWriter(CELL_CONTENT_BYTES_MAX);
    writer.varint(sequence);
    writer.nodeId(node);
    await this.#file.write(new Map([[CELL, writer.copy()]]), sync);
  }

  close(): Promise<void> {
    return this.#file.close();
  }
}
