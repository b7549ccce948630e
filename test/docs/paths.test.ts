/**
 * Every repository path that a Markdown file names exists: in links, in inline code and in code blocks. The files are found by walking
 * the folders, so the test also runs in a source archive.
 */
import { existsSync, readdirSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { describe, expect, it } from "vitest";
import { ROOT, readSource } from "../architecture/imports.ts";
import { inlineCodeIn, relativeLinksIn, snippetsIn, TUTORIAL_PROGRAM } from "./markdown.ts";

const FOLDERS = [".ci", "cli", "docs", "examples", "packaging", "src", "test", "web"];
/** Folders that installations and test runs create. */
const GENERATED = /(^|\/)node_modules$|^test\/ecosystem\/hosts\/builds$/;

/** Names that look like files of the repository, but belong to the reader's project or to the output of a program. */
const OTHER_FILES: readonly string[] = [
  TUTORIAL_PROGRAM,
  "cache-handler.mjs",
  "use-cache-handler.mjs",
  "next.config.mjs",
  "crema.json",
  "members.json",
  "README.txt",
  "missing.txt",
];

/** The files and folders of the repository, relative to its root. */
const PATHS = [...readdirSync(ROOT), ...FOLDERS.flatMap(pathsBelow)];
const FILE_NAMES = new Set(PATHS.map((path) => basename(path)));
const MARKDOWN_FILES = PATHS.filter((path) => path.endsWith(".md"));
const ANCHORS = new Map(MARKDOWN_FILES.map((file) => [file, anchorsOf(file)]));

describe.each(MARKDOWN_FILES)("%s", (file) => {
  const links = relativeLinksIn(readSource(file)).map(({ path, heading }) => ({
    target: path === "" ? file : join(dirname(file), path),
    heading,
  }));

  it("links only to files and headings that exist", () => {
    expect(links.filter(({ target }) => !existsSync(join(ROOT, target)))).toEqual([]);
    const toHeadings = links.filter(({ target, heading }) => heading !== "" && target.endsWith(".md"));
    expect(toHeadings.filter(({ target, heading }) => !ANCHORS.get(target)?.includes(heading))).toEqual([]);
  });

  it("names only paths that exist", () => {
    const code = [...inlineCodeIn(file), ...snippetsIn(file).map(({ text }) => text)];
    expect(code.flatMap((text) => brokenPathsIn(text))).toEqual([]);
  });
});

describe("the check for paths", () => {
  it("covers the pages in the root, in docs and in test", () => {
    const pages = ["CHANGELOG.md", "docs/guides/scenarios.md", "test/raft/vectors/etcd-raft/README.md"];
    expect(MARKDOWN_FILES).toEqual(expect.arrayContaining(pages));
  });

  it.each([
    "src/nothing.ts",
    "test/nothing/",
    "npx vitest run test/raft/nothing.test.ts",
    "test/raft/nothing-*.test.ts",
    "src/nothing/<name>.ts",
    ".ci/nothing",
    "nothing.test.ts",
    "chaos/voter-dies",
  ])("rejects %s", (code) => {
    expect(brokenPathsIn(code)).toHaveLength(1);
  });

  it.each([
    "src/raft/",
    "test/raft/paper-*.test.ts",
    "src/<module>/",
    "package.json",
    "crema-node/local",
    "/kv/src/a",
  ])("accepts %s", (code) => {
    expect(brokenPathsIn(code)).toEqual([]);
  });
});

function pathsBelow(folder: string): readonly string[] {
  return readdirSync(join(ROOT, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = `${folder}/${entry.name}`;
    return entry.isDirectory() && !GENERATED.test(path) ? [path, ...pathsBelow(path)] : [path];
  });
}

/** The words of `code` that look like a path or file name of the repository, and are none. */
function brokenPathsIn(code: string): readonly string[] {
  return code.split(/[\s"'`=,;()]+/).filter((word) => {
    const [first = "", ...rest] = word.split("/");
    if (rest.length === 0)
      return (
        /^[\w-][\w.-]*\.(ts|mjs|md|txt|jsonc?)$/.test(word) &&
        !FILE_NAMES.has(word) &&
        !OTHER_FILES.includes(word)
      );
    if (FOLDERS.includes(first)) return !matchesPath(word.replace(/\/$/, ""));
    // A path that omits `src/` or `test/` is ambiguous, so it must be written in full.
    return (
      rest[0] !== "" &&
      /^[a-z]/.test(first) &&
      ["src", "test"].some((folder) => PATHS.includes(`${folder}/${first}`))
    );
  });
}

/** In `pattern`, `*` and a `<placeholder>` stand for any text. */
function matchesPath(pattern: string): boolean {
  const literals = pattern.split(/\*+|<[^>]*>/).map((text) => text.replaceAll(/[^\w/-]/g, "\\$&"));
  const expression = new RegExp(`^${literals.join(".*")}$`);
  return PATHS.some((path) => expression.test(path));
}

/** The anchors that GitHub gives to the headings of a document. */
function anchorsOf(file: string): readonly string[] {
  return [...readSource(file).matchAll(/^#+ (.+)$/gm)].map(([, heading = ""]) =>
    heading
      .toLowerCase()
      .replace(/[^\p{Letter}\p{Number}_ -]/gu, "")
      .replaceAll(" ", "-"),
  );
}
