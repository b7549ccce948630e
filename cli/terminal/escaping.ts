/**
 * Keeps text that users chose, such as names of nodes, zones and keys, from controlling the terminal of an operator. Control characters are
 * shown as `\u001b`, which also keeps JSON valid and its value unchanged.
 */

/** C0 and C1 controls, line and paragraph separators, and the marks that reorder text. */
const CONTROL = /[\p{Cc}\p{Bidi_Control}\u2028\u2029]/gu;
/** {@link CONTROL} without line feeds and tabs. */
const CONTROL_IN_LINES = /(?![\n\t])[\p{Cc}\p{Bidi_Control}\u2028\u2029]/gu;
/** The escape sequences that `colours.ts` and `screen.ts` write. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: these sequences begin with the escape character
const OWN_SEQUENCE = /(\x1b\[(?:(?:1|2|22|31|32|33|36|39)m|\d+F\x1b\[J))/;

/** Escapes all control characters, so that `text` stays on its line. */
export function escapeControls(text: string): string {
  return text.replace(CONTROL, escaped);
}

/** Escapes control characters except line feeds and tabs. */
export function escapeLines(text: string): string {
  return text.replace(CONTROL_IN_LINES, escaped);
}

/** A reviver for `JSON.parse` that escapes every string of an answer that will be shown. */
export function escapingReviver(_name: string, value: unknown): unknown {
  return typeof value === "string" ? escapeControls(value) : value;
}

/**
 * Escapes every string written to `stream` from now on, whichever code writes it. A terminal still gets this program's own colours and
 * redraws. Bytes pass unchanged: they are values and archives.
 */
export function escapeOutput(stream: Pick<NodeJS.WriteStream, "write" | "isTTY">): void {
  const write = stream.write.bind(stream);
  const filter = stream.isTTY ? escapeBetweenOwnSequences : escapeLines;
  stream.write = (chunk: Uint8Array | string, ...rest: unknown[]): boolean =>
    Reflect.apply(write, undefined, [typeof chunk === "string" ? filter(chunk) : chunk, ...rest]);
}

function escapeBetweenOwnSequences(text: string): string {
  return text
    .split(OWN_SEQUENCE)
    .map((part, at) => (at % 2 === 0 ? escapeLines(part) : part))
    .join("");
}

function escaped(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
}
