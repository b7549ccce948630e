/**
 * Parses the commands of an append-only file: arrays of bulk strings, with lines that begin with `#` between them. The input is
 * untrusted and has no checksum, so every delimiter is checked.
 */
import { quoted, UnreadableInput } from "../failures.ts";
import type { StreamedCommand } from "../replication-link.ts";
import { BULK_BYTES_MAX } from "../resp/reply-parser.ts";

const LINE_BYTES_MAX = 1024;
const NUMBER = /^\d{1,10}$/;
/** A header that ends with something other than CRLF. */
const OTHER_LINE_END = /^([*$]\d+|#[^\r\n]*)(\n|\r[^\n])/;

/** The parser of one file. */
export class CommandLog {
  #text = "";
  #at = 0;
  #droppedBytes: number;
  /** Nothing can be parsed until this many bytes are unread. */
  #neededBytes = 0;
  #args: string[] = [];
  #missingArgs = 0;
  #isInTransaction = false;
  #completeBytes: number;

  /** `position` is the offset of the first command in the file. */
  constructor(position: number) {
    this.#droppedBytes = position;
    this.#completeBytes = position;
  }

  /** Where an incomplete command or transaction begins; null if the input so far is complete. */
  get truncatedAt(): number | null {
    return this.#completeBytes === this.#droppedBytes + this.#text.length ? null : this.#completeBytes;
  }

  /** Returns the commands that `chunk` completes, with their offsets in the file. Throws `UnreadableInput`. */
  push(chunk: string): StreamedCommand[] {
    this.#droppedBytes += this.#at;
    this.#text = (this.#at === 0 ? this.#text : this.#text.slice(this.#at)) + chunk;
    this.#at = 0;
    const commands: StreamedCommand[] = [];
    while (this.#text.length - this.#at >= this.#neededBytes && this.#readElement()) {
      if (this.#missingArgs > 0) continue;
      const offset = this.#droppedBytes + this.#at;
      if (this.#args.length > 0) commands.push({ args: this.#takeCommand(), offset });
      if (!this.#isInTransaction) this.#completeBytes = offset;
    }
    return commands;
  }

  /** Reads an annotation, the header of a command, or an argument. False: more input is needed. */
  #readElement(): boolean {
    const text = this.#text;
    const type = text[this.#at];
    if (type === undefined) return false;
    if (!(this.#missingArgs > 0 ? "$" : "*#").includes(type))
      throw this.#damaged(`unexpected ${quoted(type)}`);
    const lineEnd = text.indexOf("\r\n", this.#at);
    if (lineEnd < 0 || type === "#") this.#checkLineEnd();
    if ((lineEnd < 0 ? text.length - 1 : lineEnd) - this.#at > LINE_BYTES_MAX)
      throw this.#damagedLine("a line does not end");
    if (lineEnd < 0) return false;
    const digits = text.slice(this.#at + 1, lineEnd);
    const length = Number(digits);
    let end = lineEnd + 2;
    if (type !== "#" && (!NUMBER.test(digits) || length > BULK_BYTES_MAX || (type === "*" && length === 0)))
      throw this.#damagedLine("invalid length");
    if (type === "*") this.#missingArgs = length;
    else if (type === "$") {
      end += length + 2;
      this.#neededBytes = end > text.length ? end - this.#at : 0;
      if (end > text.length) return false;
      if (!text.startsWith("\r\n", end - 2))
        throw this.#damaged("an argument does not have its stated length");
      this.#args.push(text.slice(lineEnd + 2, end - 2));
      this.#missingArgs--;
    }
    this.#at = end;
    return true;
  }

  #takeCommand(): readonly string[] {
    const args = this.#args;
    const name = args[0]?.toUpperCase();
    this.#args = [];
    if (name === "SELECT" && !NUMBER.test(args[1] ?? "")) throw this.#damaged("invalid database");
    if (name === "MULTI" || name === "EXEC") {
      if (this.#isInTransaction === (name === "MULTI")) throw this.#damaged(`unexpected ${name}`);
      this.#isInTransaction = name === "MULTI";
    }
    return args;
  }

  #checkLineEnd(): void {
    if (OTHER_LINE_END.test(this.#text.slice(this.#at, this.#at + LINE_BYTES_MAX)))
      throw new UnreadableInput(
        `its line ends are not CRLF at byte ${this.#droppedBytes + this.#at}: an editor, Git or a transfer in text mode has converted them. Copy the original again as a binary file`,
      );
  }

  #damagedLine(reason: string): UnreadableInput {
    this.#checkLineEnd();
    return this.#damaged(reason);
  }

  #damaged(reason: string): UnreadableInput {
    return new UnreadableInput(`it is damaged at byte ${this.#droppedBytes + this.#at}: ${reason}`);
  }
}
