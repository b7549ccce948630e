/**
 * What it means that a replica changes its role, for people who have never seen one do so.
 */
import type { RoleChange } from "./witness.ts";

/** One line without a time; null where there is nothing to tell. */
export function roleChangeText({ life: { name }, from, to, term, termBefore }: RoleChange): string | null {
  switch (to) {
    case "pre-candidate":
      return `${name} times out waiting for a leader and starts a pre-vote`;
    case "candidate":
      return `${name} requests votes in term ${term}`;
    case "leader":
      return `${name} has the votes of a majority and leads term ${term}`;
    case "follower":
      if (term > termBefore) {
        return `${name} sees term ${term} and ${from === "leader" ? "steps down" : "gives up its candidacy"}`;
      }
      return from === "leader"
        ? `${name} has lost contact with the majority and steps down`
        : `${name} gives up its candidacy`;
  }
}
