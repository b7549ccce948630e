/**
 * A merge ends the group of a shard, and a later split founds another under the same id. The high bits of a Raft term hold the
 * generation, which distinguishes these groups. Every term of the new group is therefore above all terms of the old one, and
 * hints that are ordered by term need no other field.
 *
 * @see docs/decisions/0062-splits-and-merges.md
 */
import { type Term, term } from "./ids.ts";

const GENERATION_TERM_STEP = 2 ** 32;

export function generationOf(at: number): number {
  return Math.floor(at / GENERATION_TERM_STEP);
}

/** Returns the term `at` without its generation. */
export function termWithinGeneration(at: number): number {
  return at % GENERATION_TERM_STEP;
}

/** The term of `generation` that corresponds to `at`. */
export function termInGeneration(generation: number, at: number): Term {
  return term(generation * GENERATION_TERM_STEP + termWithinGeneration(at));
}
