/**
 * V8 does not build the text of `a + b` or `a.slice()`, but refers to the parts. Stored like that, a value of
 * ten bytes could keep one of ten megabytes alive, and a value with a million appends would be a tree of a
 * million nodes.
 */
// @public
import { assert } from "../../foundation/base/assert.ts";

/** The same binary string as one flat text. Costs O(length) if the argument was not flat. */
export function flatConcat(left: string, right: string): string {
  const joined = left + right;
  // Reading a character makes V8 build the text. The result must be used, or the optimizer would remove the
  // read.
  assert(joined.length === 0 || joined.charCodeAt(0) <= 0xff, "a value is a binary string");
  return joined;
}

/** The same text, not as a part of a longer one that would stay in memory with it. */
export function detached(text: string): string {
  return flatConcat(text.slice(0, 1), text.slice(1));
}
