/** Parses RESP2 values from chunks of a socket: replies, and the commands of a replication stream. All strings are binary. */
// @public
import { ImportFailed, quoted } from "../failures.ts";

export class ReplyError {
  readonly message: string;

  constructor(message: string) {
    this.message = message;
  }
}

export type Reply = string | number | null | ReplyError | readonly Reply[];

const LINE_BYTES_MAX = 64 * 1024;
/** The maximum size of a bulk string, which is below V8's limit for a string. */
export const BULK_BYTES_MAX = 500 * 1024 * 1024;
const DEPTH_MAX = 16;

export class ReplyParser {
  readonly #peer: string;
  /** Arrays that are not complete yet, the innermost last. */
  readonly #open: { readonly items: Reply[]; readonly length: number }[] = [];
  #text = "";
  #at = 0;
  #droppedBytes = 0;
  /** Nothing can be parsed until the text has this length. */
  #neededLength = 0;

  /** `peer` names the server in errors. */
  constructor(peer: string) {
    this.#peer = peer;
  }

  /** The bytes up to the end of the value that {@link next} has just returned. */
  get position(): number {
    return this.#droppedBytes + this.#at;
  }

  push(chunk: string): void {
    this.#droppedBytes += this.#at;
    this.#neededLength -= this.#at;
    this.#text = (this.#at === 0 ? this.#text : this.#text.slice(this.#at)) + chunk;
    this.#at = 0;
  }

  /** Returns the next value, or undefined if more input is needed. Throws `ImportFailed` if the input is not RESP. */
  next(): Reply | undefined {
    while (this.#text.length >= this.#neededLength) {
      let value = this.#element();
      for (
        let array = this.#open.at(-1);
        value !== undefined && array !== undefined;
        array = this.#open.at(-1)
      )
        value = array.items.push(value) === array.length ? this.#open.pop()?.items : undefined;
      if (value !== undefined) return value;
    }
    return undefined;
  }

  /** Parses one element. Returns undefined if it opens an array, or if more input is needed. */
  #element(): Reply | undefined {
    const text = this.#text;
    const lineEnd = text.indexOf("\r\n", this.#at);
    if (lineEnd < 0) {
      if (text.length - this.#at > LINE_BYTES_MAX) throw this.#malformed();
      this.#neededLength = text.length + 1;
      return undefined;
    }
    const type = text[this.#at];
    const line = text.slice(this.#at + 1, lineEnd);
    const start = lineEnd + 2;
    if (type === "+" || type === "-" || type === ":") {
      this.#at = start;
      return type === "+" ? line : type === "-" ? new ReplyError(line) : Number(line);
    }
    const length = Number(line);
    if (type === "$" && length > BULK_BYTES_MAX)
      throw new ImportFailed(
        `${this.#peer} sent a value of ${length} bytes; at most ${BULK_BYTES_MAX} can be read`,
      );
    const isValid = Number.isInteger(length) && length >= -1 && length <= BULK_BYTES_MAX;
    if (!isValid || (type !== "$" && type !== "*") || this.#open.length > DEPTH_MAX) throw this.#malformed();
    if (type === "$" && length >= 0) {
      this.#neededLength = start + length + 2;
      if (text.length < this.#neededLength) return undefined;
      this.#at = this.#neededLength;
      return text.slice(start, start + length);
    }
    this.#at = start;
    if (length <= 0) return length === 0 ? [] : null;
    this.#open.push({ items: [], length });
    return undefined;
  }

  #malformed(): ImportFailed {
    const sent = quoted(this.#text.slice(this.#at, this.#at + 40));
    return new ImportFailed(`${this.#peer} sent ${sent}, which is not the Redis protocol; check the port`);
  }
}
