/**
 * Every repository path that a Markdown file names exists: in links, in inline code and in code blocks. So does every file that a source
 * comment names. The files are found by walking the folders, so the test also runs in a source archive.
 */
import { existsSync, readdirSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { describe, expect, it } from "vitest";
import { ROOT, readSource } from "../architecture/imports.ts";
import { inlineCodeIn, relativeLinksIn, snippetsIn, TUTORIAL_PROGRAMS } from "./markdown.ts";

const FOLDERS = [".ci", "cli", "docs", "examples", "packaging", "src", "test", "web"];
/** Folders that installations and test runs create. */
const GENERATED = /(^|\/)node_modules$|^test\/ecosystem\/hosts\/builds$/;

/** Names that look like files of the repository, but belong to the reader's project or to the output of a program. */
const OTHER_FILES: readonly string[] = [
  ...TUTORIAL_PROGRAMS,
  "cache-handler.mjs",
  "use-cache-handler.mjs",
  "next.config.mjs",
  "crema.json",
  "members.json",
  "README.txt",
  "missing.txt",
  // In the repository of LevelDB.
  "doc/log_format.md",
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

describe("a source comment", () => {
  it("names only files and decision records that exist", () => {
    // This file has wrong names as test data.
    const sources = PATHS.filter((path) => /\.(ts|mjs)$/.test(path) && path !== "test/docs/paths.test.ts");
    expect(sources).toContain("src/foundation/base/limits.ts");
    const broken = sources.flatMap((file) =>
      brokenNamesIn(file, readSource(file)).map((name) => [file, name]),
    );
    expect(broken).toEqual([]);
  });

  it.each([
    ["/** @see calls/nothing.ts */", ["calls/nothing.ts"]],
    ["run(); // as in `nothing.test.ts`", ["nothing.test.ts"]],
    [" * (docs/decisions/0099), and decision 0098", ["0099", "0098"]],
    [" * @see raft/standby.ts, ../host/gossip.ts, decisions/0030, https://example.com/spec.md", []],
    ['import { nothing } from "./nothing.ts";', []],
  ])("is checked in %s", (line, broken) => {
    expect(brokenNamesIn("src/consensus/raft/raft.ts", line)).toEqual(broken);
  });
});

describe("the check for paths", () => {
  it("covers the pages in the root, in docs and in test", () => {
    const pages = [
      "CHANGELOG.md",
      "docs/reference/scenarios.md",
      "test/consensus/raft/vectors/etcd-raft/README.md",
    ];
    expect(MARKDOWN_FILES).toEqual(expect.arrayContaining(pages));
  });

  it.each([
    "src/nothing.ts",
    "test/nothing/",
    "npx vitest run test/consensus/raft/nothing.test.ts",
    "test/consensus/raft/nothing-*.test.ts",
    "src/nothing/<name>.ts",
    ".ci/nothing",
    "nothing.test.ts",
    "integration/voter-dies",
  ])("rejects %s", (code) => {
    expect(brokenPathsIn(code)).toHaveLength(1);
  });

  it.each([
    "src/consensus/raft/",
    "test/consensus/raft/paper-*.test.ts",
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

/** The files and decision records that the comments in `source` name, and that do not exist. A comment may omit the leading folders of a path. */
function brokenNamesIn(file: string, source: string): readonly string[] {
  const comments = (source.match(/^\s*(\/\/|\/?\*).*| \/\/ .*/gm) ?? [])
    .join("\n")
    .replaceAll(/https?:\S+/g, "");
  const files = comments.match(/(?<![\w*>./-])(\.+\/)*[\w-][\w./-]*\.(ts|mjs|md)\b/g) ?? [];
  const records = comments.match(/(?<=decisions?[ /])\d{4}/g) ?? [];
  const exists = (name: string): boolean =>
    OTHER_FILES.includes(name) ||
    existsSync(join(ROOT, dirname(file), name)) ||
    PATHS.some((path) => `/${path}`.endsWith(`/${name}`));
  return [
    ...files.filter((name) => !exists(name)),
    ...records.filter((number) => !matchesPath(`docs/decisions/${number}-*`)),
  ];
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
