/**
 * Encodes a member's weight in gossip, founding messages and the cluster map. These formats hold only positive weights, so 0
 * is written as the smallest positive number, which no option allows.
 */

export function encodeWeight(weight: number): number {
  return weight === 0 ? Number.MIN_VALUE : weight;
}

export function decodeWeight(encoded: number): number {
  return encoded === Number.MIN_VALUE ? 0 : encoded;
}
