/**
 * A request that the byte path has sent to its shard. It waits in the connection's queue like any other, but keeps its arguments as they
 * were received. They are decoded only if the outcome is anything but a small reply.
 */

import {
  LIST_FORMS,
  type ListForm,
  type ReplyForm,
} from "../../../execution/commands/replies/reply-forms.ts";
import { isPlainResult } from "../../../execution/commands/replies/script-reply.ts";
import { argumentsAt } from "../../../execution/resp/request-scan.ts";
import type { RespWriter } from "../../../execution/resp/resp-writer.ts";
import type { RequestOutline } from "../../../foundation/base/argument-bytes.ts";
import type { CremaError } from "../../../foundation/base/errors.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import type { ByteRequests } from "../../../requests/contracts/request-api.ts";
import { PackedReply, type Reply } from "../../../storage/shard/reply.ts";
import type { ReplySink, StringsRead } from "../../../storage/shard/shard-api.ts";
import type { Client } from "../client.ts";
import type { CommandEntry } from "../command-table.ts";
import type { Path } from "../pipeline/connection-order.ts";
import type { RequestQueue } from "../pipeline/request-queue.ts";
import { Request } from "../request.ts";
import { awaitSentScript } from "../scripts/script-orders.ts";
import { Execution } from "../transactions/execution.ts";
import { type ByteTransaction, queuedCommands, resultsForm } from "./byte-transaction.ts";

const REPLY_BYTES_MAX = 32 * 1024;
/** The memory that each element of a reply takes beside its text. */
const ELEMENT_BYTES = 32;
const NOT_DECODED: readonly string[] = [];

export interface ByteRequestOwner {
  /** The byte interface that has taken the latest request. The server may have no such path any more when the reply arrives. */
  readonly requests: ByteRequests | null;
  readonly queue: RequestQueue;
  /** Copies the reply of `request` to the output, if all earlier replies are there. Returns its size, or 0 if it was not copied. */
  copyReply(request: ByteRequest, source: (read: StringsRead) => boolean): number;
}

export class ByteRequest extends Request {
  readonly acceptsPacked = true;
  /** Set if this EXEC stands for all requests from MULTI on. */
  transaction: ByteTransaction | null = null;
  /** The request as it was received lies at `offset` of `source`. */
  source = "";
  offset = 0;
  /** Replaces `source` for a long write. @see ArgumentBytes.outline */
  outline: RequestOutline | null = null;
  /** `sent`: the first outcome is awaited. `plain`: it was a small reply, which needed no decoding. `general`: it was anything else. */
  state: "sent" | "plain" | "general" = "sent";
  readonly #bytePath: ByteRequestOwner;
  #plainBytes = 0;

  constructor(
    client: Client,
    entry: CommandEntry,
    path: Path,
    shard: ShardId,
    startedMs: number,
    owner: ByteRequestOwner,
  ) {
    super(client, entry, NOT_DECODED, startedMs, owner.queue);
    this.path = path;
    this.shard = shard;
    this.#bytePath = owner;
  }

  /** The arguments of the request, or of the EXEC of a transaction. Each use decodes them. */
  override get received(): readonly string[] {
    return this.outline?.args ?? argumentsAt(this.source, this.offset + (this.transaction?.execOffset ?? 0));
  }

  override get sentLengths(): readonly number[] | undefined {
    return this.outline?.lengths;
  }

  override get answerBytes(): number {
    return this.state === "plain" ? this.#plainBytes : super.answerBytes;
  }

  override decode(): void {
    if (this.sent !== NOT_DECODED) return;
    const args = this.received;
    this.sent = args;
    this.args = args;
    this.enter(this.client.database);
  }

  copyFrom(source: (read: StringsRead) => boolean): boolean {
    if (this.sent !== NOT_DECODED || this.isOutdated || this.entry.bytes?.readsStrings !== true) return false;
    this.#plainBytes = this.#bytePath.copyReply(this, source);
    return this.#plainBytes > 0;
  }

  override reply(value: Reply): void {
    if (this.state === "sent" && this.#takePlain(value)) return;
    const unpacked = value instanceof PackedReply ? value.unpack() : value;
    if (this.state === "sent") this.#generalSink().reply(unpacked);
    else super.reply(unpacked);
  }

  override fail(error: CremaError): void {
    if (this.state === "sent") this.#generalSink().fail(error);
    else super.fail(error);
  }

  override repeat(): void {
    this.state = "general";
    this.decode();
    super.repeat();
  }

  /** Settles the request if `value` can be written as it is, and returns whether it did. */
  #takePlain(value: Reply): boolean {
    const { transaction } = this;
    const isCopied = this.#plainBytes > 0;
    const bytes = isCopied ? this.#plainBytes : sizeOf(value);
    const isPlain = bytes <= REPLY_BYTES_MAX && (this.entry.name !== "evalsha" || isPlainResult(value));
    if (!isCopied && !isPlain) return false;
    this.state = "plain";
    this.#plainBytes = bytes;
    if (isCopied) this.form = copiedForm;
    else if (transaction !== null) this.form = resultsForm(transaction);
    else if (value instanceof PackedReply) this.form = packedForm(this.form, value);
    super.reply(value);
    return true;
  }

  /** Returns the sink that the general path would have given to the shard. */
  #generalSink(): ReplySink {
    const { entry, transaction } = this;
    const withLongStrings = (sink: ReplySink, repeat: (() => void) | null = null): ReplySink =>
      (this.#bytePath.requests as ByteRequests).downloads.completing(sink, this.timeoutMs, repeat);
    this.state = "general";
    this.decode();
    if (transaction !== null) {
      const execution = new Execution(this, this.#commandsOf(transaction));
      execution.awaitSent(transaction.steps.map(({ form }) => form));
      return withLongStrings(execution);
    }
    if (entry.name === "evalsha") return withLongStrings(awaitSentScript(this, this.shard));
    const completing = withLongStrings(this, this.writes || this.inRun !== null ? null : () => this.repeat());
    const reply = (value: Reply): void => {
      const refusal = entry.bytes?.refusalOf?.(value) ?? null;
      if (refusal === null) completing.reply(value);
      else this.refuse(refusal);
    };
    return { reply, fail: (error) => this.fail(error) };
  }

  #commandsOf(transaction: ByteTransaction): ReturnType<typeof queuedCommands> {
    return queuedCommands(transaction, this.source, this.offset, this.database);
  }
}

/** The form of a reply that is in the output already. */
const copiedForm: ReplyForm = () => {};

function packedForm(form: ReplyForm, { count, page }: PackedReply): ReplyForm {
  return (writer) => {
    (LIST_FORMS.get(form) as ListForm).begin(writer, count);
    // A script has another writer, but its calls never take the byte path.
    (writer as RespWriter).packedBulks(page);
  };
}

/** Returns the memory that `value` takes. It is infinite if the value contains an error, a long string or a reference to one. */
function sizeOf(value: Reply): number {
  if (typeof value === "string") return value.length;
  if (typeof value !== "object" || value === null) return 0;
  if (!Array.isArray(value))
    return value instanceof PackedReply
      ? value.page.length + value.count * ELEMENT_BYTES
      : Number.POSITIVE_INFINITY;
  let bytes = value.length * ELEMENT_BYTES;
  for (let at = 0; at < value.length && bytes <= REPLY_BYTES_MAX; at++) {
    const each: Reply = value[at];
    if (typeof each === "string") bytes += each.length;
    else if (typeof each === "object") bytes += sizeOf(each);
  }
  return bytes;
}
