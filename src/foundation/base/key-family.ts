import { keyOf } from "./databases.ts";

/**
 * A key up to its last colon. Cross-shard requests whose first keys have the same family tend to conflict, so a node runs them in order of
 * arrival and commits them together.
 */
export function familyOf(name: string): string {
  const key = keyOf(name);
  return key.slice(0, key.lastIndexOf(":") + 1);
}
