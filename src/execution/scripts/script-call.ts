/** One command of a script. */
import type { CremaError } from "../../foundation/base/errors.ts";
import type { ShardId } from "../../foundation/base/ids.ts";
import { VALUE_BYTES_MAX } from "../../foundation/base/limits.ts";
import type { CommandInvocation } from "../../storage/shard/execution/shard-context.ts";
import { isFurtherLimit, isLimitReply } from "../../storage/shard/metering/limit-replies.ts";
import type { Query } from "../../storage/shard/query.ts";
import { ErrorReply, type Reply } from "../../storage/shard/reply.ts";
import type { Consistency } from "../../storage/shard/shard-api.ts";
import { CommandCall } from "../commands/command-call.ts";
import type { CommandContext } from "../commands/command-context.ts";
import type { CommandSpec } from "../commands/command-spec.ts";
import { failureText, faultText, STRING_TOO_LONG } from "../commands/replies/error-text.ts";
import { plainForm, type ReplyForm } from "../commands/replies/reply-forms.ts";
import type { ScriptShardApi } from "./script-shard-api.ts";

export class ScriptCall extends CommandCall implements CommandContext {
  readonly args: readonly string[];
  readonly spec: CommandSpec;
  readonly shardApi: ScriptShardApi;
  readonly database: number;
  /** What it has selected for those after it. */
  selected: number | null = null;
  readonly consistency: Consistency = "linearizable";
  readonly timeoutMs = 0;
  readonly isScripted = true;
  settled = false;
  form: ReplyForm = plainForm;
  value: Reply = null;
  /** The error to answer instead of a value. */
  errorText: string | null = null;
  /** The error is that of a limit which Redis does not have. */
  exceedsLimit = false;
  /** null: it takes one, as nearly all do. */
  #steps: (() => void)[] | null = null;

  /** `args`: with the names that keys have in `database`. */
  constructor(spec: CommandSpec, args: readonly string[], shardApi: ScriptShardApi, database: number) {
    super();
    this.spec = spec;
    this.args = args;
    this.shardApi = shardApi;
    this.database = database;
  }

  /** Continues the started command, and returns false if it has to wait. The script pays `price` for each step beyond the first. */
  advance(price: number, canSuspend: boolean): boolean {
    while (this.shardApi.executeQueued(canSuspend)) {
      const step = this.#steps?.shift();
      if (step === undefined || this.settled) return true;
      this.shardApi.spend(price);
      step();
    }
    return false;
  }

  charge(steps: number): void {
    this.shardApi.chargeExpansion(steps);
  }

  readOn(shard: ShardId, query: Query, form: ReplyForm): void {
    this.form = form;
    this.shardApi.read(shard, query, this.consistency, this.timeoutMs, this);
  }

  /** Asked once: whoever could write something waits for the end of the script. */
  waitOn(shard: ShardId, call: CommandInvocation, _forMs: number, form: ReplyForm): void {
    this.writeOn(shard, { type: "call", ...call }, form);
  }

  select(database: number | null): void {
    this.selected = database;
  }

  later(step: () => void): void {
    this.#steps ??= [];
    this.#steps.push(step);
  }

  momentOf(_key: string, remainingMs: number): number {
    return Math.floor(this.shardApi.wallMs()) + remainingMs;
  }

  refuse(text: string): void {
    if (this.settled) return;
    this.errorText = text;
    this.exceedsLimit ||= text === STRING_TOO_LONG || isFurtherLimit(text, this.shardApi.entry);
    this.settled = true;
  }

  override valueFits(value: string): boolean {
    this.exceedsLimit ||= value.length > VALUE_BYTES_MAX;
    return super.valueFits(value);
  }

  reply(value: Reply): void {
    if (value instanceof ErrorReply) {
      this.exceedsLimit ||= isLimitReply(value, this.shardApi.entry);
      this.refuse(faultText(value));
      return;
    }
    if (this.settled) return;
    this.value = value;
    this.settled = true;
  }

  fail(error: CremaError): void {
    this.refuse(failureText(error));
  }
}
