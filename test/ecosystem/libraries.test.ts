/** Libraries that use Redis do their main job on a cluster of three nodes, each in a program of its own that talks to all of them. */
import { execFile } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, test } from "vitest";
import { ROOT } from "../architecture/imports.ts";
import { NodeProcess } from "../integration/node-process.ts";
import { lacks } from "../support/requirements.ts";
import { PYTHON } from "../support/tool-cache.ts";
import { LIBRARIES, type Library, PROGRAMS } from "./libraries.ts";

const nodes: NodeProcess[] = [];

beforeAll(async () => {
  const founder = new NodeProcess("node 1", {});
  nodes.push(founder);
  const seed = (await founder.untilReady()).cluster;
  nodes.push(new NodeProcess("node 2", { seed }), new NodeProcess("node 3", { seed }));
  await Promise.all(nodes.map((node) => node.untilReady()));
});

afterAll(async () => {
  await Promise.all(nodes.map((node) => node.kill()));
});

/** What runs the program of a library; null where that is not installed. */
function runnerOf({ name, program }: Library): string | null {
  if (program.endsWith(".py")) return existsSync(PYTHON) ? PYTHON : null;
  const folders = [ROOT, PROGRAMS, dirname(join(PROGRAMS, program))];
  return folders.some((folder) => existsSync(join(folder, "node_modules", name))) ? process.execPath : null;
}

for (const library of LIBRARIES) {
  const runner = runnerOf(library);
  test.skipIf(lacks(library.name, runner !== null))(library.name, async () => {
    const urls = nodes.map(({ respPort }) => `redis://127.0.0.1:${respPort}`);
    const env = { ...process.env, REDIS_URLS: urls.join(), PYTHONDONTWRITEBYTECODE: "1" };
    const ended = promisify(execFile)(runner ?? "", [join(PROGRAMS, library.program)], {
      env,
      timeout: 100_000,
    });
    await expect(ended).resolves.toEqual({ stdout: "", stderr: "" });
  });
}

test("docs/reference/libraries.md names what was tried, and what each needs", () => {
  const page = readFileSync(join(ROOT, "docs/reference/libraries.md"), "utf8");
  const cells = [...page.matchAll(/^\| [a-z ]+ \| (`.+) \|$/gm)].map(([, cell = ""]) => cell);
  const names = cells.flatMap((cell) => cell.replaceAll("`", "").split(", "));
  expect(names).toEqual(LIBRARIES.map(({ name }) => name));
  const settings = [...page.matchAll(/^- `([^`]+)` needs (.+)\.$/gm)].map(([, name, needs]) => ({
    name,
    needs,
  }));
  const expected = LIBRARIES.filter(({ needs }) => needs !== "nothing");
  expect(settings).toEqual(expected.map(({ name, needs }) => ({ name, needs })));
});
