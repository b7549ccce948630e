/**
 * The 16,384 slots of Redis Cluster. A cluster that is founded with `--key-hash crc16` gives each shard a range of them, so that clients which think in
 * slots can ask the leader of a key's shard directly. In all others a slot only says whom such a client asks.
 */

/** How a key finds its shard: fixed when a cluster is founded. */
export type KeyHashName = "xxhash64" | "crc16";

export const SLOTS = 16_384;

/** CRC-16 with the polynomial 0x1021, by byte. @see Redis cluster specification, appendix A */
const CRC_TABLE = Uint16Array.from({ length: 256 }, (_, byte) => {
  let crc = byte << 8;
  for (let bit = 0; bit < 8; bit++) crc = (crc & 0x8000) === 0 ? crc << 1 : (crc << 1) ^ 0x1021;
  return crc & 0xffff;
});

/** The slot of `key`, a binary string, of which only the text in the first braces counts, if there is any. */
export function slotOf(key: string): number {
  const open = key.indexOf("{");
  const close = open < 0 ? -1 : key.indexOf("}", open + 1);
  const isTagged = close > open + 1;
  const end = isTagged ? close : key.length;
  let crc = 0;
  for (let at = isTagged ? open + 1 : 0; at < end; at++)
    crc = ((crc << 8) & 0xffff) ^ (CRC_TABLE[(crc >> 8) ^ key.charCodeAt(at)] as number);
  return crc % SLOTS;
}
