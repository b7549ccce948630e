/** What access rules tell apart: groups of commands, and what is done with a key. */

/** The groups of commands that rules can name at once (`+@read`), in the order in which Redis lists them. */
export const CATEGORIES = Object.freeze([
  "keyspace",
  "read",
  "write",
  "set",
  "sortedset",
  "list",
  "hash",
  "string",
  "bitmap",
  "hyperloglog",
  "geo",
  "stream",
  "pubsub",
  "admin",
  "fast",
  "slow",
  "blocking",
  "dangerous",
  "connection",
  "transaction",
  "scripting",
] as const);

export type Category = (typeof CATEGORIES)[number];

/** The category called `name`; undefined when there is none. */
export function findCategory(name: string): Category | undefined {
  return CATEGORIES.find((category) => category === name);
}

/** What a request does with a key. `exists`: it learns neither the value nor changes it, as EXISTS; any pattern allows that. */
export type KeyAccess = "exists" | "read" | "write" | "read-write";
