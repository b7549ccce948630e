/** LCS: what two values have in common. The node that is asked compares them, some rows in each turn, wherever the keys are. */

import { ANY_SHARD } from "../../../foundation/base/ids.ts";
import { ErrorReply, type Reply, refusal } from "../../../storage/shard/reply.ts";
import { PagedString } from "../../../storage/store/collections/paged-string.ts";
import type { CommandContext } from "../command-context.ts";
import { defineCommand } from "../define-command.ts";
import { NOT_AN_INTEGER, SYNTAX_ERROR, valueTooLarge } from "../replies/error-text.ts";
import { bulkForm, integerForm, mapForm, replyArray } from "../replies/reply-forms.ts";
import { transactOf } from "../shared/cross-shard.ts";
import { clamped, parseInteger } from "../shared/number-arguments.ts";
import { gather, targetShard } from "../shared/scatter-gather.ts";
import { CELLS_MAX, LongestCommon } from "./longest-common-subsequence.ts";

/** Cells of the table that are filled in one turn of the event loop: a millisecond or two. */
const CELLS_PER_TURN = 500_000;

const CELLS_PER_STEP = 2;

const NO_STRINGS = refusal("ERR The specified keys must contain string values");

export const LCS = defineCommand({
  name: "lcs",
  executes: "node",
  arity: -3,
  flags: ["readonly"],
  keys: { first: 1, last: 2, flags: "RO access" },
  family: "read",
  order: "cross-shard",
  group: "string",
  syntax: "key1:key key2:key [LEN] [IDX] [MINMATCHLEN min-match-len] [WITHMATCHLEN]",
  summary: "Finds the longest common substring.",
  differences: "The product of the two lengths is at most 16,777,216.",
  run(context) {
    const { shardApi, consistency, timeoutMs } = context;
    const keys = [context.arg(1), context.arg(2)];
    const transact = transactOf(context);
    if (transact !== null && consistency === "linearizable" && targetShard(shardApi, keys) === ANY_SHARD) {
      const steps = keys.map(
        (key) => ({ shard: ANY_SHARD, command: null, query: { type: "get", key } }) as const,
      );
      transact(steps, [], timeoutMs, {
        reply(replies) {
          const [left, right] = replyArray(replies);
          if (left instanceof ErrorReply || right instanceof ErrorReply) context.reply(NO_STRINGS);
          else compareReplies(context, left, right);
        },
        fail: (error) => context.fail(error),
      });
      return;
    }
    gather(
      context,
      keys,
      (key, sink) =>
        shardApi.read(shardApi.shardOf(key), { type: "get", key }, consistency, timeoutMs, {
          reply: (value) => sink.reply(value instanceof ErrorReply ? NO_STRINGS : value),
          fail: (error) => sink.fail(error),
        }),
      ([left, right]) => compareReplies(context, left, right),
    );
  },
});

function compareReplies(context: CommandContext, left: Reply | undefined, right: Reply | undefined): void {
  const long = [left, right].find((value) => value instanceof PagedString);
  if (long !== undefined) context.refuse(valueTooLarge(long.length));
  else compare(context, String(left ?? ""), String(right ?? ""));
}

interface Wanted {
  /** `text`: the common characters. `length`: how many. `ranges`: where they are. */
  readonly answer: "text" | "length" | "ranges";
  readonly lengthMin: number;
  readonly withLengths: boolean;
}

function parseWanted(args: readonly string[]): Wanted | string {
  let wanted: Wanted = { answer: "text", lengthMin: 0, withLengths: false };
  for (let at = 3; at < args.length; at++) {
    const option = (args[at] as string).toUpperCase();
    const next = args[at + 1];
    if (option === "LEN" || option === "IDX") {
      const answer = option === "LEN" ? "length" : "ranges";
      if (wanted.answer !== "text" && wanted.answer !== answer)
        return "ERR If you want both the length and indexes, please just use IDX.";
      wanted = { ...wanted, answer };
    } else if (option === "WITHMATCHLEN") {
      wanted = { ...wanted, withLengths: true };
    } else if (option === "MINMATCHLEN" && next !== undefined) {
      const lengthMin = parseInteger(next);
      if (lengthMin === null) return NOT_AN_INTEGER;
      wanted = { ...wanted, lengthMin: clamped(lengthMin) };
      at++;
    } else {
      return SYNTAX_ERROR;
    }
  }
  return wanted;
}

function compare(context: CommandContext, left: string, right: string): void {
  const wanted = parseWanted(context.args);
  if (typeof wanted === "string") {
    context.refuse(wanted);
    return;
  }
  if ((left.length + 1) * (right.length + 1) > CELLS_MAX) {
    context.refuse(`ERR the product of both lengths is too large: at most ${CELLS_MAX} bytes are allowed`);
    return;
  }
  context.charge?.(Math.ceil(((left.length + 1) * (right.length + 1)) / CELLS_PER_STEP));
  const common = new LongestCommon(left, right);
  const goOn = (): void => {
    if (common.goOn(CELLS_PER_TURN)) context.later(goOn);
    else answer(context, common, wanted);
  };
  goOn();
}

function answer(
  context: CommandContext,
  common: LongestCommon,
  { answer, lengthMin, withLengths }: Wanted,
): void {
  if (answer === "length") {
    context.answer(integerForm, common.length);
    return;
  }
  const { text, ranges } = common.trace();
  if (answer === "text") {
    context.answer(bulkForm, text);
    return;
  }
  const matches: Reply[] = [];
  for (const range of ranges) {
    const length = range.left[1] - range.left[0] + 1;
    if (length < lengthMin) continue;
    matches.push(withLengths ? [range.left, range.right, length] : [range.left, range.right]);
  }
  context.answer(mapForm, ["matches", matches, "len", common.length]);
}
