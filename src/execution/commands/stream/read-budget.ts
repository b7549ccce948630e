/**
 * How much one XREAD or XREADGROUP may read. The typed API continues from the last id, so its reads are pages that end at the budget. A Redis
 * client takes a short reply for the end of the stream, so its reads are whole, and fail beyond a larger budget.
 */
import { COMMAND_BYTES_MAX } from "../../../foundation/base/limits.ts";
import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import type { ShardContext } from "../../../storage/shard/execution/shard-context.ts";
import { isWholeRead, STREAM_PAGE } from "../../../storage/shard/execution/stream-reads.ts";
import { TOO_MANY_ENTRIES } from "../../../storage/shard/metering/limit-replies.ts";
import type { ErrorReply } from "../../../storage/shard/reply.ts";
import type { Fields } from "../../../storage/store/collections/ordered-page.ts";

/** The bytes that an entry's id and headers, and the header of each field or value, add to a reply. */
const ENTRY_BYTES = 64;
const FIELD_BYTES = 4;

export class ReadBudget {
  readonly isWhole: boolean;
  /** The error of a whole read that has exceeded the budget, and otherwise null. */
  refusal: ErrorReply | null = null;
  #entries = 0;
  #bytes = 0;

  /** Without a context, it is the budget of a page. */
  constructor(context?: ShardContext) {
    this.isWhole =
      context !== undefined &&
      isWholeRead(context.args) &&
      context.followsRule(STORED_SINCE.wholeStreamReads);
  }

  /** Whether one more entry may be read, which then counts. The first one always may. */
  takes(fields: Fields = []): boolean {
    let bytes = this.#bytes + (this.isWhole ? ENTRY_BYTES + fields.length * FIELD_BYTES : 0);
    for (const field of fields) bytes += field.length;
    const fits = this.isWhole
      ? bytes <= COMMAND_BYTES_MAX
      : this.#entries < STREAM_PAGE.entriesMax && bytes <= STREAM_PAGE.bytesMax;
    if (!fits && this.#entries > 0) {
      if (this.isWhole) this.refusal = TOO_MANY_ENTRIES;
      return false;
    }
    this.#entries++;
    this.#bytes = bytes;
    return true;
  }
}
