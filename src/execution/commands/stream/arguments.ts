/** Arguments that commands on streams share: ids, ranges of ids, how much to trim. */

import { integerArgument, SYNTAX_ERROR } from "../../../storage/shard/execution/arguments.ts";
import { ErrorReply, refusal } from "../../../storage/shard/reply.ts";
import type { Whole } from "../../../storage/store/collections/number-text.ts";
import type { Trimming } from "../../../storage/store/collections/stream.ts";
import {
  FIRST_ID,
  idAfter,
  idBefore,
  LAST_ID,
  parseId,
  type StreamId,
} from "../../../storage/store/collections/stream-id.ts";
import { policyOf, type ReferencePolicy } from "./references.ts";

const INVALID_ID = refusal("ERR Invalid stream ID specified as stream command argument");
const SEQUENCE_MAX = 2n ** 64n - 1n;
/** Groups of entries that an approximate trim removes at most if nothing else is said, and how many are one. */
const TRIMMED_GROUPS_DEFAULT = 100;
const GROUP_OF_DEFAULT = 100;
/** An approximate trim, by groups that a node chose. Clients do not write it. */
const APPROXIMATE = /^~(?:\/([1-9]\d*))?$/;

/** `ms` or `ms-sequence`. `sequence`: what the first form means. */
export function idArgument(text: string, sequence: Whole = 0): StreamId | ErrorReply {
  return parseId(text, sequence) ?? INVALID_ID;
}

/** Likewise, or `-` and `+` for the first id and the last. */
export function edgeArgument(text: string, sequence: Whole = 0): StreamId | ErrorReply {
  if (text === "-") return FIRST_ID;
  return text === "+" ? LAST_ID : idArgument(text, sequence);
}

export function idArguments(texts: readonly string[]): readonly StreamId[] | ErrorReply {
  const ids: StreamId[] = [];
  for (const text of texts) {
    const id = idArgument(text);
    if (id instanceof ErrorReply) return id;
    ids.push(id);
  }
  return ids;
}

/** Where a range starts: `(` in front of an id leaves it out. */
export function startArgument(text: string): StreamId | ErrorReply {
  if (!isOpen(text)) return edgeArgument(text);
  const id = idArgument(text.slice(1));
  return id instanceof ErrorReply ? id : (idAfter(id) ?? refusal("ERR invalid start ID for the interval"));
}

export function endArgument(text: string): StreamId | ErrorReply {
  if (!isOpen(text)) return edgeArgument(text, SEQUENCE_MAX);
  const id = idArgument(text.slice(1), SEQUENCE_MAX);
  return id instanceof ErrorReply ? id : (idBefore(id) ?? refusal("ERR invalid end ID for the interval"));
}

function isOpen(text: string): boolean {
  return text.length > 1 && text.startsWith("(");
}

/** What stands before the id of XADD, and is all of XTRIM. */
export interface TrimOptions {
  readonly trimming: Trimming | null;
  readonly policy: ReferencePolicy;
  /** NOMKSTREAM: only if there is a stream. */
  readonly isExistingOnly: boolean;
  /** Position of what comes behind. */
  readonly end: number;
}

/** Reads the options from position 2 on; `adds`: up to an id, as XADD has it. `hasPolicies`: the cluster version allows KEEPREF, DELREF and ACKED. */
export function trimOptions(
  args: readonly string[],
  adds: boolean,
  hasPolicies = true,
): TrimOptions | ErrorReply {
  let keep: Trimming["keep"] | null = null;
  let isApproximate = false;
  let groupOf: number | undefined;
  let limit: number | null = null;
  let isExistingOnly = false;
  let named: ReferencePolicy | undefined;
  let at = 2;
  for (; at < args.length; at++) {
    const option = (args[at] as string).toUpperCase();
    const hasMore = at + 1 < args.length;
    if ((option === "MAXLEN" || option === "MINID") && hasMore) {
      if (keep !== null)
        return refusal("ERR syntax error, MAXLEN and MINID options at the same time are not compatible");
      const mark = args[at + 1] as string;
      const approximate = at + 2 < args.length ? APPROXIMATE.exec(mark) : null;
      isApproximate = approximate !== null;
      groupOf = approximate?.[1] === undefined ? undefined : Number(approximate[1]);
      if (isApproximate || (mark === "=" && at + 2 < args.length)) at++;
      const given =
        option === "MAXLEN" ? integerArgument(args[++at] as string) : idArgument(args[++at] as string);
      if (given instanceof ErrorReply) return given;
      if (typeof given === "number" && given < 0) return refusal("ERR The MAXLEN argument must be >= 0.");
      keep = given;
    } else if (option === "LIMIT" && hasMore) {
      const given = integerArgument(args[++at] as string);
      if (given instanceof ErrorReply) return given;
      if (given < 0) return refusal("ERR The LIMIT argument must be >= 0.");
      limit = given;
    } else if (hasPolicies && named === undefined && policyOf(option) !== undefined) {
      named = policyOf(option);
    } else if (adds && option === "NOMKSTREAM") {
      isExistingOnly = true;
    } else if (adds) {
      const id = option === "*" ? FIRST_ID : idArgument(option.replace(/-\*$/, ""));
      if (id instanceof ErrorReply) return id;
      break;
    } else {
      return SYNTAX_ERROR;
    }
  }
  const policy = named ?? "KEEPREF";
  if (keep === null) {
    if (limit !== null && limit > 0)
      return refusal("ERR syntax error, LIMIT cannot be used without specifying a trimming strategy");
    return adds ? { trimming: null, policy, isExistingOnly, end: at } : SYNTAX_ERROR;
  }
  if (limit !== null && !isApproximate)
    return refusal("ERR syntax error, LIMIT cannot be used without the special ~ option");
  const usual = isApproximate ? TRIMMED_GROUPS_DEFAULT * (groupOf ?? GROUP_OF_DEFAULT) : 0;
  const trimming = { keep, isApproximate, groupOf, limit: limit ?? usual };
  return { trimming, policy, isExistingOnly, end: at };
}

/** The arguments of XADD or XTRIM, if it trims approximately by groups of so many entries. */
export function withGroupsOf(args: readonly string[], entries: number): readonly string[] {
  const at = args.findIndex((arg, index) => index > 1 && /^(?:maxlen|minid)$/i.test(arg)) + 1;
  return at > 0 && args[at] === "~" ? args.with(at, `~/${entries}`) : args;
}
