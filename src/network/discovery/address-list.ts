/** Reads the lists of `file:` and `exec:` seeds: addresses separated by line ends, spaces or commas, with comments from `#`. */
import { isIPv6 } from "node:net";
import { type Address, parseAddress } from "../../foundation/base/address.ts";
import { fileText } from "../../foundation/encoding/file-text.ts";

export const LIST_BYTES_MAX = 1024 * 1024;

/** Parses a list in UTF-8, or in UTF-16 with a byte order mark. Throws an `Error` that names the first bad line. */
export function readAddressList(bytes: Uint8Array, port: number): readonly Address[] {
  const text = fileText(bytes);
  return text.split(/\r\n?|\n/).flatMap((line, at) => {
    const words = (line.split("#")[0] ?? "").split(/[\s,]+/).filter((word) => word !== "");
    return words.map((word) => {
      const address = isIPv6(word) ? { host: word.toLowerCase(), port } : parseAddress(word, port);
      // The check is stricter than for a seed on the command line, so that JSON or a quoted address is not taken for host names.
      if (address !== null && /^[\w.:-]{1,253}$/.test(address.host)) return address;
      throw new Error(`line ${at + 1}: ${JSON.stringify(word.slice(0, 60))} is not host or host:port`);
    });
  });
}
