/** What SORT is asked for. */

import { integerArgument, SYNTAX_ERROR } from "../../../storage/shard/execution/arguments.ts";
import { ErrorReply } from "../../../storage/shard/reply.ts";

export interface SortOptions {
  /** Pattern of the keys whose values count instead of the elements; null: these count themselves. */
  readonly by: string | null;
  /** Patterns of the keys whose values are answered; none: the elements are answered. */
  readonly gets: readonly string[];
  /** Positions of all that stands behind BY and GET. */
  readonly patternsAt: readonly number[];
  readonly offset: number;
  /** Negative: all. */
  readonly count: number;
  readonly descends: boolean;
  readonly asTexts: boolean;
  /** Position of the key that gets the result; null: it is answered. */
  readonly storeAt: number | null;
}

/** How many arguments follow each word. */
const WORDS: ReadonlyMap<string, number> = new Map([
  ["ASC", 0],
  ["DESC", 0],
  ["ALPHA", 0],
  ["LIMIT", 2],
  ["STORE", 1],
  ["BY", 1],
  ["GET", 1],
]);

/** The options behind `SORT key`. */
export function sortOptions(args: readonly string[]): SortOptions | ErrorReply {
  const gets: string[] = [];
  const patternsAt: number[] = [];
  let options: SortOptions = {
    by: null,
    gets,
    patternsAt,
    offset: 0,
    count: -1,
    descends: false,
    asTexts: false,
    storeAt: null,
  };
  for (let at = 2; at < args.length; at++) {
    const word = args[at]?.toUpperCase() ?? "";
    const more = WORDS.get(word);
    if (more === undefined || at + more >= args.length) return SYNTAX_ERROR;
    const changed = changedBy(word, args, at + 1);
    if (changed instanceof ErrorReply) return changed;
    options = { ...options, ...changed };
    if (word === "GET") gets.push(args[at + 1] as string);
    if (word === "GET" || word === "BY") patternsAt.push(at + 1);
    at += more;
  }
  return options;
}

function changedBy(word: string, args: readonly string[], at: number): Partial<SortOptions> | ErrorReply {
  const text = args[at] ?? "";
  switch (word) {
    case "LIMIT": {
      const offset = integerArgument(text);
      if (offset instanceof ErrorReply) return offset;
      const count = integerArgument(args[at + 1] ?? "");
      return count instanceof ErrorReply ? count : { offset: Math.max(0, offset), count };
    }
    case "STORE":
      return { storeAt: at };
    case "BY":
      return { by: text };
    case "GET":
      return {};
    case "ALPHA":
      return { asTexts: true };
    default:
      return { descends: word === "DESC" };
  }
}
