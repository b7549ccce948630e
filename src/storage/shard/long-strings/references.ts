/**
 * A string of more than 16 MiB fits into no frame, so a reply has a reference in its place. The reference names the key and its version, which
 * identify the same bytes on every replica. The request therefore takes effect at its usual moment, however long the bytes take to follow.
 * @see docs/decisions/0033-transactions.md
 */

import { ErrorReply, type Reply } from "../reply.ts";

/** A range of bytes in one version of a key's string. */
export interface StringRange {
  readonly key: string;
  readonly version: number;
  readonly start: number;
  readonly length: number;
}

/**
 * Returns a reference to the range. A reference is an error reply, so code that cannot fetch the bytes fails instead of mistaking
 * it for a value.
 */
export function referenceTo({ key, version, start, length }: StringRange): ErrorReply {
  return new ErrorReply("long-string", `${version} ${start} ${length} ${key}`);
}

/** The inverse of {@link referenceTo}. */
export function rangeOf({ text }: ErrorReply): StringRange {
  const numbers = text.split(" ", 3);
  const [version = 0, start = 0, length = 0] = numbers.map(Number);
  return { key: text.slice(numbers.join(" ").length + 1), version, start, length };
}

export function isReference(reply: Reply): reply is ErrorReply & { readonly code: "long-string" } {
  return reply instanceof ErrorReply && reply.code === "long-string";
}

/** Whether `reply` is a reference or contains one. */
export function hasReference(reply: Reply): boolean {
  if (!Array.isArray(reply)) return typeof reply === "object" && isReference(reply);
  for (const each of reply as readonly Reply[])
    if (typeof each === "object" && hasReference(each)) return true;
  return false;
}

/** All references in `reply`, in their order. */
export function referencesIn(reply: Reply): ErrorReply[] {
  if (Array.isArray(reply)) return reply.flatMap(referencesIn);
  return isReference(reply) ? [reply] : [];
}

/** A copy of `reply` that has the result of `resolve` in place of each reference. */
export function replaceReferences(reply: Reply, resolve: (reference: ErrorReply) => Reply): Reply {
  if (Array.isArray(reply)) return reply.map((each) => replaceReferences(each, resolve));
  return isReference(reply) ? resolve(reply) : reply;
}
