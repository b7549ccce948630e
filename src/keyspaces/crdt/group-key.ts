/** Records that belong together, such as the parts of one counter, have keys that begin with the name of their group. */

const UNITS = 256;
const LENGTH_UNITS = 2;

/** The key of `part` in `group`, both binary strings; the name has at most 65,535 bytes. */
export function groupKey(group: string, part: string): string {
  return String.fromCharCode(Math.floor(group.length / UNITS), group.length % UNITS) + group + part;
}

export function groupOfKey(key: string): string {
  return key.slice(LENGTH_UNITS, endOfGroup(key));
}

export function partOfKey(key: string): string {
  return key.slice(endOfGroup(key));
}

function endOfGroup(key: string): number {
  return LENGTH_UNITS + UNITS * key.charCodeAt(0) + key.charCodeAt(1);
}
