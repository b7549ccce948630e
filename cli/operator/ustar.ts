/**
 * Files as a tar archive, in the format that every tar reads: for each a header of one block, then its bytes, filled up to whole blocks.
 * @see POSIX.1-1988, ustar interchange format
 */

const BLOCK_BYTES = 512;
const NAME_BYTES_MAX = 100;
const PREFIX_BYTES_MAX = 155;
const SLASH = 0x2f;

export interface ArchivedFile {
  /** With slashes between folders, which need no entries of their own. */
  readonly path: string;
  readonly contents: string | Uint8Array;
}

/** What ends an archive. */
export const ARCHIVE_END: Uint8Array = new Uint8Array(2 * BLOCK_BYTES);

/** `file` as a part of an archive. Throws `RangeError` for a path that the format has no room for. */
export function archiveEntry({ path, contents }: ArchivedFile, modifiedAtMs: number): Uint8Array {
  const bytes = Buffer.from(contents);
  const entry = Buffer.alloc(BLOCK_BYTES * (1 + Math.ceil(bytes.length / BLOCK_BYTES)));
  const { prefix, name } = splitPath(path);
  entry.set(name, 0);
  entry.write(octal(0o644, 7), 100);
  // Owner and group.
  entry.write(octal(0, 7), 108);
  entry.write(octal(0, 7), 116);
  entry.write(octal(bytes.length, 11), 124);
  entry.write(octal(Math.floor(modifiedAtMs / 1_000), 11), 136);
  // A plain file.
  entry.write("0", 156);
  entry.write("ustar\0" + "00", 257);
  entry.set(prefix, 345);
  entry.write(`${octal(checksum(entry), 6)}\0 `, 148);
  entry.set(bytes, BLOCK_BYTES);
  return entry;
}

/** A long path is cut at a slash, which neither part has. */
function splitPath(path: string): { readonly prefix: Uint8Array; readonly name: Uint8Array } {
  const bytes = Buffer.from(path);
  if (bytes.length === 0 || bytes.includes(0) || bytes.at(-1) === SLASH)
    throw new RangeError(`not a file path: ${JSON.stringify(path)}`);
  if (bytes.length <= NAME_BYTES_MAX) return { prefix: bytes.subarray(0, 0), name: bytes };
  const cut = bytes.indexOf(SLASH, bytes.length - NAME_BYTES_MAX - 1);
  if (cut <= 0 || cut > PREFIX_BYTES_MAX) throw new RangeError(`path too long for the archive: ${path}`);
  return { prefix: bytes.subarray(0, cut), name: bytes.subarray(cut + 1) };
}

function octal(value: number, digits: number): string {
  return value.toString(8).padStart(digits, "0");
}

/** The sum of the header's bytes, where its own place counts as spaces. */
function checksum(entry: Uint8Array): number {
  const header = entry.subarray(0, BLOCK_BYTES);
  return header.reduce((sum, byte, at) => sum + (at >= 148 && at < 156 ? 0x20 : byte), 0);
}
