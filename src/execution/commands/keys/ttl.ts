/** TTL, PTTL, EXPIRETIME and PEXPIRETIME: how long, or until when, a key lives. -1: for ever, -2: not at all. */

import type { CremaError } from "../../../foundation/base/errors.ts";
import { ErrorReply, type Reply } from "../../../storage/shard/reply.ts";
import type { ReplySink } from "../../../storage/shard/shard-api.ts";
import type { CommandContext } from "../command-context.ts";
import type { CommandSpec } from "../command-spec.ts";
import { defineCommand, oneKey } from "../define-command.ts";
import { integerForm, type ReplyForm, replyArray, replyNumber } from "../replies/reply-forms.ts";

const secondsForm: ReplyForm = (writer, value) => {
  writer.integer(roundedSeconds(replyNumber(value)));
};

export const TTL = remainingSpec("ttl", "seconds", secondsForm);
export const PTTL = remainingSpec("pttl", "milliseconds", integerForm);
export const EXPIRETIME = momentSpec("expiretime", "seconds", secondsForm);
export const PEXPIRETIME = momentSpec("pexpiretime", "milliseconds", integerForm);

function remainingSpec(name: string, unit: string, form: ReplyForm): CommandSpec {
  return defineCommand({
    name,
    executes: "node",
    arity: 2,
    flags: ["readonly", "fast"],
    keys: oneKey("RO access"),
    family: "read",
    order: "keys",
    group: "generic",
    syntax: "key",
    summary: `Returns the expiration time in ${unit} of a key.`,
    run(context) {
      const key = context.arg(1);
      context.readKey(key, { type: "ttl", key }, form);
    },
  });
}

function momentSpec(name: string, unit: string, form: ReplyForm): CommandSpec {
  return defineCommand({
    name,
    executes: "node",
    arity: 2,
    flags: ["readonly", "fast"],
    keys: oneKey("RO access"),
    family: "read",
    order: "keys",
    group: "generic",
    syntax: "key",
    summary: `Returns the expiration time of a key as a Unix ${unit} timestamp.`,
    differences: "Returns exactly the time that was set.",
    run(context) {
      const { shardApi, consistency, timeoutMs } = context;
      const key = context.arg(1);
      shardApi.read(
        shardApi.shardOf(key),
        { type: "expiry", key },
        consistency,
        timeoutMs,
        new MomentSink(context, form),
      );
    },
  });
}

/** Passes on the stored moment. For a key without one, turns what remains into a moment by the wall clock. */
class MomentSink implements ReplySink {
  readonly #context: CommandContext;
  readonly #form: ReplyForm;
  readonly #askedMs: number;

  constructor(context: CommandContext, form: ReplyForm) {
    this.#context = context;
    this.#form = form;
    this.#askedMs = context.shardApi.wallMs();
  }

  reply(value: Reply): void {
    if (value instanceof ErrorReply) {
      this.#context.reply(value);
      return;
    }
    if (Array.isArray(value)) {
      this.#context.answer(this.#form, replyArray(value)[0] ?? null);
      return;
    }
    const remainingMs = replyNumber(value);
    const moment =
      remainingMs < 0
        ? remainingMs
        : this.#context.momentOf(this.#context.arg(1), remainingMs, this.#askedMs);
    this.#context.answer(this.#form, moment);
  }

  fail(error: CremaError): void {
    this.#context.fail(error);
  }
}

/** Redis rounds to the nearest second; the negative answers stay as they are. */
function roundedSeconds(ms: number): number {
  return ms < 0 ? ms : Math.floor((ms + 500) / 1_000);
}
