/**
 * Recognises servers that do not speak the protocol of nodes. A node has three ports, so it is easy to connect to the wrong one.
 */

/**
 * What kind of server answers with bytes whose first four, read as the length of a frame, are `length`. null if they are no text.
 */
export function otherProtocol(length: number): string | null {
  const start = String.fromCharCode(length >>> 24, (length >>> 16) & 255, (length >>> 8) & 255, length & 255);
  if (start === "HTTP") return "an HTTP server";
  if (/^[-+$*:%_][\x20-\x7e\r]{3}$/.test(start)) return "a Redis server";
  return /^[\x20-\x7e]{4}$/.test(start) ? "another kind of server" : null;
}
