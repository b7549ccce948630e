/** The part of a {@link CommandContext} that a client's request and a script's call have in common: shortcuts for sending and replying. */
import type { CremaError } from "../../foundation/base/errors.ts";
import type { ShardId } from "../../foundation/base/ids.ts";
import { VALUE_BYTES_MAX } from "../../foundation/base/limits.ts";
import type { LogOp } from "../../storage/shard/log-op.ts";
import type { Query } from "../../storage/shard/query.ts";
import type { Reply } from "../../storage/shard/reply.ts";
import type { ShardApi } from "../../storage/shard/shard-api.ts";
import type { StringValue } from "../../storage/store/value-table.ts";
import type { CommandFacts } from "./command-facts.ts";
import { valueTooLarge, wrongArguments } from "./replies/error-text.ts";
import { okForm, type ReplyForm } from "./replies/reply-forms.ts";

export abstract class CommandCall {
  abstract readonly args: readonly string[];
  abstract readonly spec: CommandFacts;
  abstract readonly shardApi: ShardApi;
  abstract readonly timeoutMs: number;
  abstract form: ReplyForm;

  abstract readOn(shard: ShardId, query: Query, form: ReplyForm): void;
  abstract reply(value: Reply): void;
  abstract fail(error: CremaError): void;
  abstract refuse(text: string): void;

  arg(index: number): string {
    return this.args[index] as string;
  }

  valueArg(index: number): StringValue {
    return this.args[index] as string;
  }

  readKey(key: string, query: Query, form: ReplyForm): void {
    this.readOn(this.shardApi.shardOf(key), query, form);
  }

  writeKey(key: string, command: LogOp, form: ReplyForm): void {
    this.writeOn(this.shardApi.shardOf(key), command, form);
  }

  writeOn(shard: ShardId, command: LogOp, form: ReplyForm): void {
    this.form = form;
    this.shardApi.write(shard, command, this.timeoutMs, this);
  }

  answer(form: ReplyForm, value: Reply): void {
    this.form = form;
    this.reply(value);
  }

  ok(): void {
    this.answer(okForm, null);
  }

  refuseArity(name: string = this.spec.name): void {
    this.refuse(wrongArguments(name));
  }

  valueFits(value: StringValue): boolean {
    // A paged argument was checked when its request was admitted.
    if (typeof value !== "string" || value.length <= VALUE_BYTES_MAX) return true;
    this.refuse(valueTooLarge(value.length));
    return false;
  }
}
