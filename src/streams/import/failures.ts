/** The errors of an import. */

/** Ends the import. The message says what happened and what to do. */
export class ImportFailed extends Error {
  override readonly name = "ImportFailed";
}

/** A server has replied with an error that a retry would not cure. */
export class Refused extends ImportFailed {
  /** The server's own text. */
  readonly reply: string;

  constructor(message: string, reply: string) {
    super(message);
    this.reply = reply;
  }
}

/** A malformed append-only file, manifest or command. The message says what is wrong, without naming the input. */
export class UnreadableInput extends Error {}

/** A connection broke or a server is not ready. Trying again may succeed, and a write may have been applied. */
export class Unavailable extends Error {
  override readonly name = "Unavailable";
}

/** A binary string for a message: quoted, shortened, and with escapes for all but printable ASCII. */
export function quoted(text: string): string {
  const escaped = text
    .slice(0, 100)
    .replace(/[^ -~]/g, (byte) => `\\x${byte.charCodeAt(0).toString(16).padStart(2, "0")}`);
  return `"${escaped}${text.length > 100 ? "..." : ""}"`;
}

export function keyLabel(database: number, name: string): string {
  return `key ${quoted(name)}${database === 0 ? "" : ` of database ${database}`}`;
}
