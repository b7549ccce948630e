/**
 * What the documents show: their blocks of code, and the code inside their sentences.
 */
import { readdirSync } from "node:fs";
import { ROOT, readSource } from "../architecture/imports.ts";

/** README.md, CONTRIBUTING.md, SECURITY.md and every page below docs/. */
export const DOCUMENTS: readonly string[] = [
  "README.md",
  "CONTRIBUTING.md",
  "SECURITY.md",
  ...readdirSync(`${ROOT}docs`, { recursive: true, encoding: "utf8" }).map((file) => `docs/${file}`),
]
  .filter((file) => file.endsWith(".md"))
  .sort();

/** Its steps depend on each other, so `tutorial.test.ts` runs them in order on a cluster of their own. */
export const TUTORIAL = "docs/tutorial.md";

/** The names under which the tutorial has its reader save the `js` blocks. */
export const TUTORIAL_PROGRAMS = ["hello.mjs", "member.mjs"];

export interface Snippet {
  /** For people: `docs/reference/http.md:40`. */
  readonly place: string;
  /** What stands behind the opening fence. */
  readonly language: string;
  readonly text: string;
}

const FENCED = /^( *)```(.*)\n([\s\S]*?)^ *```$/gm;

/** The blocks of code of a document. */
export function snippetsIn(file: string, markdown = readSource(file)): readonly Snippet[] {
  return [...markdown.matchAll(FENCED)].map(({ index, 1: indent = "", 2: language = "", 3: text = "" }) => ({
    place: `${file}:${markdown.slice(0, index).split("\n").length}`,
    language: language.trim(),
    text: text.replaceAll(new RegExp(`^${indent}`, "gm"), ""),
  }));
}

/** The code inside the sentences and tables of a document, each on one line. */
export function inlineCodeIn(file: string): readonly string[] {
  const sentences = readSource(file).replaceAll(FENCED, "");
  return [...sentences.matchAll(/`([^`]+)`/g)].map(([, code = ""]) => code.replaceAll(/\s+/g, " "));
}

export interface Link {
  /** Relative to the document's folder. Empty for a link within the document. */
  readonly path: string;
  /** The anchor after `#`, or empty. */
  readonly heading: string;
}

const LINK = /\]\(([^)\s]+)[^)]*\)|\b(?:src|href)="([^"]+)"|^\[[^\]]+\]: (\S+)/gm;

/** The links and images of a document, except those with a scheme such as `https:`. */
export function relativeLinksIn(markdown: string): readonly Link[] {
  const prose = markdown.replaceAll(FENCED, "").replaceAll(/`[^`]+`/g, "");
  return [...prose.matchAll(LINK)]
    .map(([, inline, html, reference]) => inline ?? html ?? reference ?? "")
    .filter((target) => !/^[a-z]+:/.test(target))
    .map((target) => {
      const [path = "", heading = ""] = target.split("#");
      return { path, heading };
    });
}
