/**
 * The registers of a HyperLogLog: how many different members it has seen, to within 0.8 %, in 12 KiB at most. Each member is hashed; some bits of the hash
 * choose a register, which remembers the longest row of zeros that the rest began with. Its bytes are those of Redis, so each reads what the other has written.
 *
 * @see Flajolet et al., "HyperLogLog", 2007
 * @see Ertl, "New cardinality estimation algorithms for HyperLogLog sketches", 2017, for the estimate
 */
import { murmur64 } from "./murmur-hash.ts";
import { encodeRanks, INDEX_BITS, mergeInto, REGISTERS, withRank } from "./register-text.ts";

/** Bits of a hash behind the index; their zeros are counted, and one that is none at the end. */
const RANK_BITS = 64 - INDEX_BITS;

/** The register that a member chooses, and the rank that it offers. */
function placeOf(member: string): { readonly index: number; readonly rank: number } {
  const { high, low } = murmur64(member);
  const rest = low >>> INDEX_BITS;
  let zeros = RANK_BITS;
  if (rest !== 0) zeros = trailingZeros(rest);
  else if (high !== 0) zeros = 32 - INDEX_BITS + trailingZeros(high);
  return { index: low & (REGISTERS - 1), rank: zeros + 1 };
}

function trailingZeros(word: number): number {
  return 31 - Math.clz32(word & -word);
}

/** The encoded HyperLogLog `text` after it has seen `member`, without decoding all registers. undefined: nothing changes; null: it is damaged. */
export function withMember(text: string, member: string): string | undefined | null {
  const { index, rank } = placeOf(member);
  return withRank(text, index, rank);
}

export class Registers {
  readonly ranks = new Uint8Array(REGISTERS);

  /** Whether `member` has changed anything. */
  add(member: string): boolean {
    const { index, rank } = placeOf(member);
    if (rank <= (this.ranks[index] as number)) return false;
    this.ranks[index] = rank;
    return true;
  }

  /** From now on it has seen what the encoded HyperLogLog `text` has seen, too. False: that is damaged. */
  merge(text: string): boolean {
    return mergeInto(this.ranks, text);
  }

  /** How many different members there were. */
  count(): number {
    const found = new Uint32Array(RANK_BITS + 2);
    for (let at = 0; at < REGISTERS; at++) {
      const known = Math.min(this.ranks[at] as number, RANK_BITS + 1);
      found[known] = (found[known] as number) + 1;
    }
    let sum = REGISTERS * saturated(1 - (found[RANK_BITS + 1] as number) / REGISTERS);
    for (let rank = RANK_BITS; rank > 0; rank--) sum = (sum + (found[rank] as number)) / 2;
    sum += REGISTERS * untouched((found[0] as number) / REGISTERS);
    // Registers that no members could have filled know no end.
    return Math.min(Number.MAX_SAFE_INTEGER, Math.round((REGISTERS * REGISTERS) / (2 * Math.LN2 * sum)));
  }

  /** As Redis keeps it, in the shorter of its two forms. */
  toString(): string {
    return encodeRanks(this.ranks);
  }
}

/** What registers of the highest rank add. */
function saturated(share: number): number {
  if (share === 0 || share === 1) return 0;
  let [root, weight, sum, before] = [share, 1, 1 - share, Number.NaN];
  while (sum !== before) {
    before = sum;
    root = Math.sqrt(root);
    weight /= 2;
    sum -= (1 - root) ** 2 * weight;
  }
  return sum / 3;
}

/** What registers add that no member has chosen. */
function untouched(share: number): number {
  if (share === 1) return Number.POSITIVE_INFINITY;
  let [power, weight, sum, before] = [share, 1, share, Number.NaN];
  while (sum !== before) {
    before = sum;
    power *= power;
    sum += power * weight;
    weight *= 2;
  }
  return sum;
}
