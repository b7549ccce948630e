/**
 * Encodes a member's weight in gossip, founding messages and the cluster map. Releases before 0.5.0 reject a message with weight
 * 0, together with all other members in it. So 0 travels as the smallest positive number, which no option allows.
 */

export function encodeWeight(weight: number): number {
  return weight === 0 ? Number.MIN_VALUE : weight;
}

export function decodeWeight(encoded: number): number {
  return encoded === Number.MIN_VALUE ? 0 : encoded;
}
