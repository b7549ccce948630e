/** Bugs that let a slow member delay the others, or that move leaderships without need. */
import type { Mutant } from "./mutant.ts";

function mutant(name: string, what: string, file: string, find: string, replace: string): Mutant {
  return { name, what, world: "slow-member", edits: [{ file, find, replace }], caughtBy: ["slow-member"] };
}

export const SLOW_MUTANTS: readonly Mutant[] = Object.freeze([
  mutant(
    "slow-member-keeps-its-leaderships",
    "A member that is known to be slow stays the preferred leader: requests through healthy members wait for it.",
    "src/fleet/cluster/leader-order.ts",
    "return member?.slowness === undefined ? 0 : 1;",
    "return 0;",
  ),
  mutant(
    "slowness-is-judged-against-a-constant",
    "A member ignores the delays of its peers: when all are slow, leaderships move for nothing.",
    "src/fleet/cluster/responsiveness/slow-verdict.ts",
    "const SLOW_FACTOR = 3;",
    "const SLOW_FACTOR = 0;",
  ),
  mutant(
    "hold-does-not-grow",
    "A member that is slow again and again gets its leaderships back after the same short time.",
    "src/fleet/cluster/responsiveness/responsiveness.ts",
    "Math.min(2 * this.#holdMs, HOLD_MAX_MS)",
    "Math.min(this.#holdMs, HOLD_MAX_MS)",
  ),
]);
