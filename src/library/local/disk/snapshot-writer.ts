/** Writes a snapshot in steps, while the store keeps changing. The log that began with it makes it exact. */
import { Buffer } from "node:buffer";
import type { Engine } from "../engine/engine.ts";
import { KeyStage } from "../engine/key.ts";
import { NONE } from "../engine/layout.ts";
import { binaryKeys } from "../inspection.ts";
import { ChangeBuffer } from "./changes.ts";
import type { FrameFile } from "./frame-file.ts";

const STEP_BYTES = 64 * 1024;
/** A snapshot is synced whenever its unsynced bytes exceed this limit, which keeps the last sync short. */
const UNSYNCED_BYTES_MAX = 8 * 1024 * 1024;

export class SnapshotWriter {
  readonly file: FrameFile;
  readonly #engine: Engine;
  readonly #keys: Iterator<string, void>;
  readonly #stage: KeyStage;
  readonly #changes = new ChangeBuffer();

  constructor(engine: Engine, file: FrameFile) {
    this.file = file;
    this.#engine = engine;
    // An expired key that `onEviction` has not seen yet must outlast a restart.
    this.#keys = binaryKeys(() => engine, engine.context.onDrop !== null);
    this.#stage = new KeyStage(engine.context.hasher);
  }

  /** Writes one frame. Returns true if that was the empty one that ends the file. */
  step(): boolean {
    const changes = this.#changes;
    while (changes.payloadBytes < STEP_BYTES) {
      const next = this.#keys.next();
      if (next.done === true) break;
      const key = this.#stage.load(Buffer.from(next.value, "latin1"));
      const stripe = this.#engine.stripeOf(key.hash);
      const record = stripe.index.find(key);
      if (record !== NONE) changes.addRecord(key, stripe, record);
    }
    const isLast = changes.payloadBytes === 0;
    this.file.append(changes.frame);
    changes.reset();
    if (this.file.length - this.file.syncedBytes > UNSYNCED_BYTES_MAX) this.file.sync();
    return isLast;
  }
}
