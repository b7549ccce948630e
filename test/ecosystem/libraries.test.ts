/** Libraries that use Redis do their main job on a cluster of three nodes, each in a program of its own that talks to all of them. */

import { execFile } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { ROOT } from "../architecture/imports.ts";
import { NodeProcess } from "../integration/node-process.ts";
import { freePorts } from "../support/free-ports.ts";
import { lacks } from "../support/requirements.ts";
import { ARQ_PYTHON, GO_LIBRARIES, PYTHON } from "../support/tool-cache.ts";
import { LIBRARIES, type Library, PROGRAMS } from "./libraries.ts";

const isGo = ({ program }: Library): boolean => program.endsWith(".go");

/** What runs the program of a library; null where that is not installed. */
function runnerOf({ name, program }: Library): string | null {
  const python = name === "arq" ? ARQ_PYTHON : PYTHON;
  if (program.endsWith(".py")) return existsSync(python) ? python : null;
  if (program.endsWith(".go")) return existsSync(GO_LIBRARIES) ? GO_LIBRARIES : null;
  const folders = [ROOT, PROGRAMS, dirname(join(PROGRAMS, program))];
  return folders.some((folder) => existsSync(join(folder, "node_modules", name))) ? process.execPath : null;
}

describe.each([
  ["with default settings", false],
  ["as one server behind Sentinel", true],
])("%s", (_, isOneServer) => {
  const nodes: NodeProcess[] = [];
  let sentinelPorts: readonly number[] = [];

  beforeAll(async () => {
    if (isOneServer) sentinelPorts = await freePorts(3);
    const flagsOf = (at: number) => (isOneServer ? { "sentinel-port": `${sentinelPorts[at]}` } : {});
    const founder = new NodeProcess("node 1", flagsOf(0));
    nodes.push(founder);
    const seed = (await founder.untilReady()).cluster;
    for (const at of [1, 2]) nodes.push(new NodeProcess(`node ${at + 1}`, { ...flagsOf(at), seed }));
    await Promise.all(nodes.map((node) => node.untilReady()));
  });

  afterAll(async () => {
    await Promise.all(nodes.map((node) => node.kill()));
  });

  for (const library of LIBRARIES.filter((each) => isGo(each) === isOneServer)) {
    const runner = runnerOf(library);
    test.skipIf(lacks(library.name, runner !== null))(library.name, async () => {
      const urls = nodes.map(({ respPort }) => `redis://127.0.0.1:${respPort}`);
      const env = {
        ...process.env,
        REDIS_URLS: urls.join(),
        SENTINELS: sentinelPorts.map((port) => `127.0.0.1:${port}`).join(),
        PYTHONDONTWRITEBYTECODE: "1",
      };
      const ended = promisify(execFile)(
        runner ?? "",
        [isGo(library) ? library.name : join(PROGRAMS, library.program)],
        {
          env,
          timeout: 100_000,
        },
      );
      await expect(ended).resolves.toEqual({ stdout: "", stderr: "" });
    });
  }
});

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
