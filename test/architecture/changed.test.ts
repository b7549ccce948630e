/** What `npm run test:changed` selects, in a small repository. */
// @tier main-compute
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { beforeEach, expect, test } from "vitest";
import { Checkout } from "../support/changed/selection.ts";

const FILES = {
  ".gitignore": "ignored.ts",
  "src/a.ts": 'import "./b.ts"; import type { T } from "./types.ts";',
  "src/b.ts": "",
  "src/c.ts": "",
  "src/types.ts": "",
  "src/sim/checker.ts": 'export const name = "checker";',
  "manual/guide.md": "",
  "test/imports.test.ts": 'import "../src/a.ts"; const key = "manual";',
  "test/reads.test.ts": 'import "node:fs"; readdirSync("manual");',
  "test/scans.test.ts": 'import "node:fs"; readdirSync("test");',
  "test/starts.test.ts": 'import "./process.ts";',
  "test/process.ts": 'spawn("lib/crema-node.js");',
  "test/forks.test.ts": 'fork(new URL("./child.mjs", import.meta.url));',
  "test/child.mjs": 'import "../dist/src/c.js";',
};
const MUTANTS = [{ name: "bug", edits: [{ file: "src/b.ts" }], world: "world", caughtBy: ["checker"] }];

let root: string;

function write(file: string, text: string): void {
  mkdirSync(dirname(join(root, file)), { recursive: true });
  writeFileSync(join(root, file), text);
}

function commit(): void {
  const identity = [
    "-c",
    "user.name=test",
    "-c",
    "user.email=test@example.com",
    "-c",
    "commit.gpgsign=false",
  ];
  for (const args of [["init"], ["add", "."], [...identity, "commit", "-m", "test"]])
    execFileSync("git", args, { cwd: root, stdio: "pipe" });
}

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "crema-changed-"));
  for (const [file, text] of Object.entries(FILES)) write(file, text);
  commit();
  return () => rmSync(root, { recursive: true });
});

test.for([
  ["src/b.ts", "imports scans starts", 1],
  ["src/c.ts", "forks scans starts", 0],
  ["src/types.ts", "scans starts", 0],
  ["src/sim/checker.ts", "scans starts", 1],
  ["manual/guide.md", "reads", 0],
  ["manual/new.md", "reads", 0],
  ["test/forks.test.ts", "forks scans", 0],
  ["vitest.config.ts", "forks imports reads scans starts", 0],
  ["LICENSE", "", 0],
])("%s reaches the tests '%s' and %d planted bugs", ([file, names, mutants]) => {
  const checkout = new Checkout(root);
  const reached = checkout
    .testsReachedBy([file])
    .map((path) => path.slice("test/".length, -".test.ts".length));
  expect(reached.join(" ")).toBe(names);
  expect(checkout.mutantsReachedBy([file], MUTANTS)).toHaveLength(mutants);
});

test.for([
  ["src/consensus/raft/deep/log.ts", "consensus/raft/log consensus/raft/votes"],
  ["test/consensus/raft/vectors.txt", "consensus/raft/log consensus/raft/votes"],
  ["test/consensus/raft/slow.test.ts", "consensus/raft/slow"],
  ["src/consensus/raft-codec/entry.ts", "consensus/raft-codec/slow"],
  ["src/sim/faults/crash.ts", "sim/seeds"],
  ["cli/operator/show.ts", "cli/show"],
  ["README.md", "docs/links"],
  ["src/consensus/host/gossip.ts", ""],
])("%s selects the tests '%s' of its module", ([file, names]) => {
  const ofConsensus = ["raft/log", "raft/votes", "raft/slow", "raft-codec/slow"].map(
    (name) => `consensus/${name}`,
  );
  for (const name of [...ofConsensus, "sim/seeds", "cli/show", "docs/links"])
    write(`test/${name}.test.ts`, "");
  const selected = new Checkout(root).testsOfModules([file], (path) => path.includes("slow"));
  expect(selected.map((path) => path.slice("test/".length, -".test.ts".length)).join(" ")).toBe(names);
});

test("edited, deleted and untracked files are changes, and committed ones only since an earlier revision", () => {
  write("src/c.ts", "// committed");
  commit();
  write("src/a.ts", "// edited");
  rmSync(join(root, "src/b.ts"));
  write("src/new.ts", "");
  write("ignored.ts", "");
  const checkout = new Checkout(root);
  expect(checkout.changedSince("HEAD")).toEqual(["src/a.ts", "src/b.ts", "src/new.ts"]);
  expect(checkout.changedSince("HEAD~")).toEqual(["src/a.ts", "src/b.ts", "src/c.ts", "src/new.ts"]);
});

test.for(["nowhere", "HEAD~9", "src/a.ts", "--all"])("the revision %s is refused", (revision) => {
  expect(() => new Checkout(root).changedSince(revision)).toThrow(`'${revision}' is not a commit`);
});
