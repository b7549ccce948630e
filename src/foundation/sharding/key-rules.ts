/**
 * Placement rules: patterns such as `bull:*:` that keep all keys with the same matching prefix on one shard, as a hash tag would.
 * For given rules the results must never change: they decide where stored data is found.
 * @see docs/decisions/0059-placement-rules.md
 */

export const RULES_MAX = 32;
export const PATTERN_BYTES_MAX = 128;
/** The maximum size of all patterns with their separators. */
export const RULES_BYTES_MAX = RULES_MAX * (PATTERN_BYTES_MAX + 1);

/** Prefixes of internal names, which rules never match. They place the lock table, which has no keys that a rule change could find. */
const RESERVED_PREFIXES = ["lock:", "crema:"];

/** The rules of a cluster at one step of their history. A list of rules is its patterns, sorted and joined by spaces. */
export interface RuleState {
  /** A counter that rises with every step of a change of the rules. */
  readonly epoch: number;
  readonly rules: string;
  /** The rules that a change in progress would set; otherwise null. */
  readonly next: string | null;
  /** No key that has changed shards ever had a higher version. */
  readonly movedRevision: number;
}

export const NO_RULES: RuleState = Object.freeze({ epoch: 0, rules: "", next: null, movedRevision: 0 });

export function patternsOf(rules: string): readonly string[] {
  return rules === "" ? [] : rules.split(" ");
}

/** Why `pattern` cannot be a rule, or null. */
export function patternProblem(pattern: string): string | null {
  if (pattern === "" || pattern.length > PATTERN_BYTES_MAX)
    return `a pattern has 1 to ${PATTERN_BYTES_MAX} characters`;
  if (/[^!-~]|[?[\]{}\\]/.test(pattern))
    return "a pattern is printable ASCII without spaces, braces, brackets, '?' and '\\'; '*' is its only wildcard";
  if (pattern.endsWith("*") || pattern.includes("**"))
    return "a pattern describes a prefix, and each '*' needs a separator after it, as in 'bull:*:'";
  const reserved = RESERVED_PREFIXES.find((prefix) => pattern.startsWith(prefix));
  return reserved === undefined ? null : `names that begin with '${reserved}' are placed by Crema`;
}

export class KeyRules {
  /** For each pattern, the literal strings around its wildcards. */
  readonly #patterns: readonly (readonly string[])[];

  constructor(rules: string) {
    this.#patterns = patternsOf(rules).map((pattern) => pattern.split("*"));
  }

  /** Where the shortest prefix that a rule matches ends, for the key from `start` to `end` of `text`; -1 if there is none. A hash tag overrides all rules. */
  prefixEnd(text: string, start: number, end: number): number {
    let shortest = -1;
    for (const literals of this.#patterns) {
      const found = matchEnd(literals, text, start, shortest < 0 ? end : shortest);
      if (found >= 0) shortest = found;
    }
    if (shortest < 0 || hasTag(text, start, end)) return -1;
    for (const prefix of RESERVED_PREFIXES)
      if (start + prefix.length <= end && text.startsWith(prefix, start)) return -1;
    return shortest;
  }
}

/** Returns the end of a match, or -1. A wildcard ends at the first occurrence of the next character, so there is no backtracking. */
function matchEnd(literals: readonly string[], text: string, start: number, end: number): number {
  let at = start;
  for (let part = 0; part < literals.length; part++) {
    const literal = literals[part] as string;
    if (part > 0) at = find(text, literal.charCodeAt(0), at, end);
    if (at + literal.length > end || !text.startsWith(literal, at)) return -1;
    at += literal.length;
  }
  return at;
}

const OPEN_BRACE = 123;
const CLOSE_BRACE = 125;

function hasTag(text: string, start: number, end: number): boolean {
  const open = find(text, OPEN_BRACE, start, end);
  const close = find(text, CLOSE_BRACE, open, end);
  return close < end && close > open + 1;
}

/** The first position of `code`, or `end`. */
function find(text: string, code: number, start: number, end: number): number {
  let at = start;
  while (at < end && text.charCodeAt(at) !== code) at++;
  return at;
}
