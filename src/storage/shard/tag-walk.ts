/** Walks over the members of all tag records of one shard, a few at a time, also while they change. It changes nothing. */
import {
  parseIndexMember,
  TAG_INDEX_PREFIX,
  TAG_SCORE_MAX,
  TAG_SCORE_MIN,
} from "../../foundation/base/computed-keys.ts";
import { SortedSet } from "../store/collections/sorted-set.ts";
import type { ComputedKeys, TagCandidate } from "../store/computed-index.ts";

/** A restore writes shard after shard, so a restored record may list values that have not arrived yet. The walk skips it for this long. */
const RESTORE_MS = 3_600_000;

/** One registration of a key under a tag. */
export interface TagMember {
  readonly record: string;
  readonly key: string;
  /** No other member of the record has this score. */
  readonly score: number;
}

export class TagWalk {
  readonly index: ComputedKeys;
  readonly #candidates: Iterator<TagCandidate, undefined>;
  /** Candidates left in this walk. Those that are added meanwhile must not prolong it for ever. */
  #left: number;
  #current: TagCandidate | undefined;
  /** Members of the current record up to this score were returned. */
  #score = 0;

  constructor(index: ComputedKeys) {
    this.index = index;
    this.#candidates = index.candidates();
    this.#left = index.candidateCount;
  }

  get isDone(): boolean {
    return this.#left === 0 && this.#current === undefined;
  }

  /** Appends the next members to `into`, and returns how many of `stepsMax` steps that took. `nowMs` is machine time. */
  take(stepsMax: number, nowMs: number, into: TagMember[]): number {
    let steps = 0;
    while (steps < stepsMax && !this.isDone) {
      if (this.#current === undefined) {
        this.#current = this.#candidates.next().value;
        this.#left = this.#current === undefined ? 0 : this.#left - 1;
        this.#score = 0;
      }
      steps += Math.max(1, this.#takeFromCurrent(stepsMax - steps, nowMs, into));
    }
    return steps;
  }

  #takeFromCurrent(countMax: number, nowMs: number, into: TagMember[]): number {
    const candidate = this.#current;
    this.#current = undefined;
    if (candidate === undefined || nowMs - candidate.restoredAtMs < RESTORE_MS) return 0;
    if (this.index.candidateOf(candidate.key) !== candidate || candidate.entry.isString) return 0;
    const members = candidate.entry.value;
    if (!(members instanceof SortedSet)) return 0;
    const from = Math.max(members.countBelow(TAG_SCORE_MIN, false), members.countBelow(this.#score, true));
    const last = members.countBelow(TAG_SCORE_MAX, false);
    const end = Math.min(last, from + countMax);
    if (from >= end) return 0;
    const found: TagMember[] = [];
    const isIndex = candidate.key.startsWith(TAG_INDEX_PREFIX);
    members.visit(from, end, (member, score) => {
      const key = isIndex ? (parseIndexMember(member)?.key ?? member) : member;
      found.push({ record: candidate.key, key, score });
    });
    for (const member of found) {
      const { score } = member;
      if (members.countBelow(score, true) - members.countBelow(score, false) === 1) into.push(member);
      this.#score = score;
    }
    if (end < last) this.#current = candidate;
    return found.length;
  }
}
