/**
 * The documents say what the code does: every code, limit and flag in them exists, and none is missing. Their code blocks, links and paths
 * are checked in `test/docs`.
 */

import { existsSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { describe, expect, it } from "vitest";
import { FLAG_NAMES } from "../../cli/daemon/flags.ts";
import { eventLevel } from "../../cli/event-level.ts";
import { COMMANDS } from "../../cli/operator/command-line.ts";
import { CREMA_ERROR_CODES } from "../../src/foundation/base/errors.ts";
import * as limits from "../../src/foundation/base/limits.ts";
import type { NodeEvent } from "../../src/index.ts";
import { SCENARIOS } from "../../src/sim/scenarios/all-scenarios.ts";
import { DOCUMENTS } from "../docs/markdown.ts";
import { ROUTES } from "../docs/routes.ts";
import { withCommandReference } from "./command-line-page.ts";
import { withCommandTables } from "./commands-page.ts";
import { ROOT, readSource } from "./imports.ts";
import { MODULES, pathOf } from "./modules.ts";
import { optionsPage } from "./options-page.ts";

describe("docs/reference/errors.md", () => {
  it("explains every error code under a heading of its own, and no other, in order", () => {
    const headings = [...readSource("docs/reference/errors.md").matchAll(/^## (\S+)$/gm)].map(
      (match) => match[1],
    );
    expect(headings).toEqual([...CREMA_ERROR_CODES]);
  });
});

describe("docs/reference/events.md", () => {
  it("explains every event, and no other, with the level of its log line", () => {
    const [, union = ""] =
      /export type NodeEvent =([\s\S]*?);\n\n/.exec(readSource("src/fleet/member/node-events.ts")) ?? [];
    const types = [...union.matchAll(/readonly type: ([^;}]+)/g)].flatMap((match) =>
      quoted(match[1] ?? "", '"'),
    );
    const rows = [...readSource("docs/reference/events.md").matchAll(/^\| (`[^|]*) \|[^|]*\| ([^|]*) \|/gm)];
    const explained = rows.flatMap((row) => quoted(row[1] ?? "", "`"));
    expect(types.length).toBeGreaterThan(20);
    expect(explained.sort()).toEqual(types.sort());
    for (const [, names = "", levels = ""] of rows) {
      const told = levels.split(", ");
      for (const [at, type] of quoted(names, "`").entries())
        expect([type, told[at] ?? told[0]]).toEqual([type, eventLevel({ type } as NodeEvent)]);
    }
  });
});

describe("docs/reference/http.md", () => {
  it("lists every route, and no other", () => {
    const listed = [...readSource("docs/reference/http.md").matchAll(/^\| `([A-Z]+ \/[^`]*)` \|/gm)].map(
      ([, name]) => name,
    );
    expect(listed.sort()).toEqual([...ROUTES.names].sort());
  });
});

describe("docs/reference/limits.md", () => {
  const text = readSource("docs/reference/limits.md");

  it.each(Object.entries(limits))("states %s with its value", (name, value) => {
    const line = text.split("\n").find((candidate) => candidate.includes(`\`${name}\``)) ?? "";
    expect(line, `${name} is in the document`).not.toBe("");
    expect(line.replaceAll(",", "")).toContain(String(value));
  });

  it("names no limit that does not exist", () => {
    const names = [...text.matchAll(/`([A-Z][A-Z_]+_MAX)`/g)].map((match) => match[1]);
    expect(names.filter((name) => !Object.keys(limits).includes(name ?? ""))).toEqual([]);
  });
});

describe("docs/reference/redis-commands.md", () => {
  it("ends with what the declarations of the commands say", async () => {
    const file = "docs/reference/redis-commands.md";
    await expect(withCommandTables(readSource(file))).toMatchFileSnapshot(ROOT + file);
  });
});

describe("docs/reference/options.md", () => {
  it("is what the table of options says", async () => {
    await expect(optionsPage()).toMatchFileSnapshot(`${ROOT}docs/reference/options.md`);
  });
});

describe("docs/decisions/README.md", () => {
  it("lists every record once, with its number and title, and no other", () => {
    const records = DOCUMENTS.filter(
      (file) => dirname(file) === "docs/decisions" && basename(file) !== "README.md",
    );
    const expected = records.map((file) => {
      const [, number, title] = /^# (\d{4}): (.+)/.exec(readSource(file)) ?? [];
      expect(basename(file), "the heading starts with the file's number").toMatch(new RegExp(`^${number}-`));
      return `- [${number}](${basename(file)}): ${title}`;
    });
    expect(readSource("docs/decisions/README.md").match(/^- .*/gm)?.sort()).toEqual(expected.sort());
  });
});

describe("CONTRIBUTING.md", () => {
  it("lists the steps that CI runs, in order", () => {
    const steps = [...readSource(".ci/run").matchAll(/^step ([^&\n]+)/gm)].map(([, step]) => step.trim());
    const [section = ""] =
      /^## Continuous integration$[\s\S]*?^## /m.exec(readSource("CONTRIBUTING.md")) ?? [];
    expect(steps).toContain("npm test");
    expect([...section.matchAll(/^\| `([^`]+)`/gm)].map(([, step]) => step)).toEqual(steps);
  });
});

describe("docs/architecture.md", () => {
  it("lists the modules in the order of their layers, each with its purity", () => {
    const drawn = [...readSource("docs/architecture.md").matchAll(/^\| `(src\/[\w/-]+)` \|.*\| (\w+) \|$/gm)];
    const folders = Object.keys(MODULES).filter((name) => existsSync(join(ROOT, pathOf(name))));
    expect(drawn.map(([, path, purity]) => [path, purity])).toEqual(
      folders.map((name) => [pathOf(name), MODULES[name].purity]),
    );
  });
});

describe("docs/internals/scenario-tests.md", () => {
  it("names only simulator scenarios that exist", () => {
    const firstCells = readSource("docs/internals/scenario-tests.md").match(/^\|[^|\n]+/gm) ?? [];
    const named = firstCells.flatMap((cell) => quoted(cell, "`"));
    expect(named.length).toBeGreaterThan(30);
    expect(named.filter((name) => !SCENARIOS.some((scenario) => scenario.name === name))).toEqual([]);
  });
});

describe("docs/reference/command-line.md", () => {
  it("ends with what the definitions of the commands say", async () => {
    const file = "docs/reference/command-line.md";
    await expect(withCommandReference(readSource(file))).toMatchFileSnapshot(ROOT + file);
  });
});

describe("the manual", () => {
  const pages = DOCUMENTS.filter(
    (file) => !/^(docs\/)?README|^docs\/(decisions|reference\/api)\/(?!README)/.test(file),
  );

  it("has an example of every command of crema", () => {
    const text = pages.map((file) => readSource(file)).join("\n");
    expect(COMMANDS.map(({ name }) => name).filter((name) => !text.includes(`npx crema ${name}`))).toEqual(
      [],
    );
  });

  it("has every page linked from its index", () => {
    const linked = [...readSource("docs/README.md").matchAll(/\]\(([^)#]+)\)/g)].map(([, link = ""]) =>
      join("docs", link),
    );
    expect(pages.filter((page) => !linked.includes(page))).toEqual([]);
  });
});

describe("a document", () => {
  it.each(DOCUMENTS)("%s names only flags that exist", (file) => {
    const known = new Set<string>([
      ...FLAG_NAMES,
      ...COMMANDS.flatMap(({ flags }) => flags.map(({ name }) => name)),
    ]);
    for (const extra of ["imports", "no-full", "http", "user", "server-ca", "server-name", "help", "version"])
      known.add(extra);
    const drill = file === "CONTRIBUTING.md" ? readSource("test/drill/main.ts") : "";
    for (const [, name = ""] of drill.matchAll(/\[--([a-z-]+)/g)) known.add(name);
    const named = [...readSource(file).matchAll(/`--([a-z][a-z-]+)/g)].map((match) => match[1] ?? "");
    expect(named.filter((name) => !known.has(name))).toEqual([]);
  });
});

/** What stands between pairs of `mark`. */
function quoted(text: string, mark: string): readonly string[] {
  return text.split(mark).filter((_, at) => at % 2 === 1);
}
