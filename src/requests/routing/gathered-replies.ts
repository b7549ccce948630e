/** A request that consists of parts, on one shard each. It is answered when all of them have their outcomes. */
import type { CremaError } from "../../foundation/base/errors.ts";
import type { ShardId } from "../../foundation/base/ids.ts";
import { mayHaveChanged } from "../../foundation/base/partial-writes.ts";
import { listFor } from "../../foundation/base/short-list.ts";
import type { LogOp } from "../../storage/shard/log-op.ts";
import type { Reply } from "../../storage/shard/reply.ts";
import type { ReplySink } from "../../storage/shard/shard-api.ts";

export class GatheredReplies<Part extends { readonly shard: ShardId; readonly command?: LogOp | null }> {
  readonly parts: readonly Part[];
  /** Gets the replies as an array, or else one failure. That is ambiguous if another part may have written. */
  readonly sink: ReplySink;
  readonly #replies: Reply[];
  #left: number;
  #failure: CremaError | null = null;
  #hasWritten = false;

  constructor(parts: readonly Part[], sink: ReplySink) {
    this.parts = parts;
    this.sink = sink;
    this.#replies = listFor<Reply>(parts.length);
    this.#left = parts.length;
  }

  end(position: number, reply: Reply, error: CremaError | null): void {
    this.#replies[position] = reply;
    if (error === null) this.#hasWritten ||= this.parts[position]?.command != null;
    else if (this.#failure?.ambiguous !== true) this.#failure = error;
    if (--this.#left > 0) return;
    if (this.#failure === null) this.sink.reply(this.#replies);
    else this.sink.fail(this.#hasWritten ? mayHaveChanged(this.#failure) : this.#failure);
  }
}

/** The sink of the part at `position` of `request`. */
export class PartSink implements ReplySink {
  readonly request: GatheredReplies<{ readonly shard: ShardId }>;
  readonly position: number;

  constructor(request: PartSink["request"], position: number) {
    this.request = request;
    this.position = position;
  }

  reply(reply: Reply): void {
    this.request.end(this.position, reply, null);
  }

  fail(error: CremaError): void {
    this.request.end(this.position, null, error);
  }
}
