/**
 * Asks replicas elsewhere how far they have told their changes. Whoever begins to watch is told the present revision, behind every change
 * that was sent before: so a watch that is ended at once is the question, which members of every release understand.
 */
import type { ShardId } from "../../foundation/base/ids.ts";
import type { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import { PendingCalls } from "../../foundation/scheduler/pending-calls.ts";
import type { Channel } from "../../network/transport/channel.ts";
import { FRAME_WATCH } from "../../network/transport/format/frame-types.ts";
import { OP_SUBSCRIBE } from "./watch-frames.ts";

interface Question {
  readonly channel: Channel;
  readonly resolve: (revision: number | null) => void;
}

export class SourcePositions {
  readonly #questions = new PendingCalls<Question>();

  /** The revision of `shard` over there, once all changes up to it have come; null: it does not say. `id` is no other watch's. */
  ask(channel: Channel, id: number, shard: ShardId, prefix: string): Promise<number | null> {
    const writer = channel.beginFrame(FRAME_WATCH);
    if (writer === null) return Promise.resolve(null);
    writer.u8(OP_SUBSCRIBE);
    writer.varint(id);
    writer.varint(shard);
    writer.latin1(prefix);
    writer.varint(0);
    channel.endFrame();
    return new Promise((resolve) => {
      this.#questions.add(id, { channel, resolve });
    });
  }

  /** Whether `id` was such a question. `reader` is at the revision if the watch has `started`. */
  answered(id: number, started: boolean, reader: ByteReader): boolean {
    const question = this.#questions.take(id);
    question?.resolve(started ? reader.varint() : null);
    return question !== undefined;
  }

  channelClosed(channel: Channel): void {
    for (const [id, question] of this.#questions.entries())
      if (question.channel === channel) this.#questions.take(id)?.resolve(null);
  }
}
