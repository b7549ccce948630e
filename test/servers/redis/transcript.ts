/** What the original answered, recorded: requests and the bytes of their replies, in sections that are one connection each. */
import { readFileSync } from "node:fs";

export interface Step {
  readonly request: string;
  readonly reply: string;
}

/** The steps of each section by its name. */
export function readTranscript(file: URL): ReadonlyMap<string, readonly Step[]> {
  const found = new Map<string, Step[]>();
  let steps: Step[] = [];
  const lines = readFileSync(file, "utf8").split("\n");
  for (const [at, line] of lines.entries()) {
    if (line.startsWith("# ")) {
      steps = [];
      found.set(line.slice(2), steps);
    } else if (line.startsWith("> ")) steps.push({ request: line.slice(2), reply: lines[at + 1] ?? "" });
  }
  return new Map([...found].filter(([, { length }]) => length > 0));
}

export function printable(bytes: string): string {
  // biome-ignore lint/suspicious/noControlCharactersInRegex: control characters are what is made visible here
  return bytes.replace(/[\\\x00-\x1f\x7f-\xff]/g, (char) => {
    if (char === "\\") return "\\\\";
    if (char === "\r") return "\\r";
    if (char === "\n") return "\\n";
    return `\\x${char.charCodeAt(0).toString(16).padStart(2, "0")}`;
  });
}
