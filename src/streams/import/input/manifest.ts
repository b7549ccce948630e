/** Parses the manifest of an append-only directory, which Redis 7 and later and Valkey write. The input is untrusted. */
import { UnreadableInput } from "../failures.ts";

const LINE_BYTES_MAX = 2048;
/** Redis quotes a name that has spaces or special characters. */
const WORD = /"((?:\\.|[^"\\])*)"|\S+/g;
const ESCAPES: Readonly<Record<string, string>> = { n: "\n", r: "\r", t: "\t", a: "\x07", b: "\b" };

/**
 * The names of the files to load, in order: the base, then the increments. Files that a rewrite has replaced are omitted. All strings
 * are binary. Throws `UnreadableInput`.
 */
export function filesInManifest(text: string): readonly string[] {
  if (/^(\xff\xfe|\xfe\xff)/.test(text)) throw new UnreadableInput("it is in UTF-16: save it as UTF-8");
  const [base, increments]: [string[], string[]] = [[], []];
  let lastSequence = 0;
  for (const [at, line] of text
    .replace(/^\xef\xbb\xbf/, "")
    .split(/\r\n?|\n/)
    .entries()) {
    if (/^\s*(#|$)/.test(line)) continue;
    const damaged = (reason: string) => new UnreadableInput(`it is damaged in line ${at + 1}: ${reason}`);
    if (line.length > LINE_BYTES_MAX) throw damaged("the line is too long");
    const words = [...line.matchAll(WORD)].map(([word, inQuotes]) =>
      inQuotes === undefined ? word : unescaped(inQuotes),
    );
    // Otherwise all but the first of several joined lines would be dropped.
    if (words.filter((word, index) => index % 2 === 0 && word === "file").length > 1)
      throw damaged("it names several files");
    const field = (name: string): string =>
      words.find((_, index) => index % 2 === 1 && words[index - 1] === name) ?? "";
    const [file, sequence, type] = [field("file"), Number(field("seq")), field("type")];
    if (!(sequence > 0) || !/^[bih]$/.test(type)) throw damaged("it lacks a sequence number or a type");
    if (/^\.{0,2}$|[/\\\0]/.test(file)) throw damaged("it names no file of its directory");
    if (type === "b" && base.push(file) > 1) throw damaged("it names a second base");
    if (type !== "i") continue;
    if (sequence <= lastSequence) throw damaged("the increments are out of order");
    lastSequence = sequence;
    increments.push(file);
  }
  const files = [...base, ...increments];
  if (files.length === 0) throw new UnreadableInput("it lists no files");
  if (new Set(files).size < files.length) throw new UnreadableInput("it lists a file twice");
  return files;
}

function unescaped(text: string): string {
  return text.replace(/\\(?:x([0-9a-f]{2})|(.))/gi, (_, hex: string | undefined, letter: string) =>
    hex === undefined ? (ESCAPES[letter] ?? letter) : String.fromCharCode(Number.parseInt(hex, 16)),
  );
}
