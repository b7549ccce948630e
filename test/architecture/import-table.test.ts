/**
 * No module imports what `modules.ts` does not list.
 */
import { dirname } from "node:path";
import { describe, expect, it } from "vitest";
import { moduleOf, needlesslyPublic, violations } from "./import-table.ts";
import { importedModules, readSource, sourceFiles } from "./imports.ts";
import { AREAS, MODULES, pathOf, wordsOf } from "./modules.ts";

describe("import table", () => {
  it("is kept by every file of src, cli, web and examples", () => {
    const files = ["src", "cli", "web", "examples"].flatMap(sourceFiles);
    expect(files.length).toBeGreaterThan(50);
    expect(files.flatMap((file) => violations(file, readSource(file)))).toEqual([]);
  });

  it.each([
    [
      "src/consensus/raft/log.ts",
      `import { a } from "../../network/swim/swim.ts";`,
      "'raft' must not import 'src/network/swim/swim.ts'",
    ],
    [
      "src/consensus/raft/log.ts",
      `import type { A } from "../../foundation/ports/clock.ts";`,
      "'raft' must not import 'src/foundation/ports/clock.ts'",
    ],
    ["src/foundation/base/ids.ts", `import "node:fs";`, "'base' must not import 'node:fs'"],
    [
      "src/foundation/encoding/lz4.ts",
      `import { x } from "node:fs";`,
      "'encoding' must not import 'node:fs'",
    ],
    [
      "src/consensus/host/gossip.ts",
      `export * from "../../network/net/streams.ts";`,
      "'host' must not import 'src/network/net/streams.ts'",
    ],
    [
      "src/requests/routing/router.ts",
      `const n = await import("node:net");`,
      "'routing' must not import 'node:net'",
    ],
    [
      "src/network/net/streams.ts",
      `import { a } from "../../consensus/host/gossip.ts";`,
      "'src/consensus/host/gossip.ts' lies above the area 'network'",
    ],
    [
      "src/fleet/cluster/founding/founding.ts",
      `import {\n  a,\n  b,\n} from "../../../sim/virtual-clock.ts";`,
      "'src/sim/virtual-clock.ts' lies above the area 'fleet'",
    ],
    [
      "src/fleet/cluster/founding/founding.ts",
      `import { a } from "left-pad";`,
      "'cluster' must not import the package 'left-pad'",
    ],
    [
      "src/index.ts",
      `export { a } from "./servers/redis/x.ts";`,
      "'index' must not import 'src/servers/redis/x.ts'",
    ],
    [
      "cli/crema.ts",
      `import { a } from "../src/servers/admin/admin-api.ts";`,
      "'cli' must not import 'src/servers/admin/admin-api.ts', which is not public",
    ],
    [
      "src/library/api/cache.ts",
      `import type { A } from "../../index.ts";`,
      "'src/index.ts' lies above the area 'library'",
    ],
    ["examples/a.ts", `import { a } from "../src/index.ts";`, "'examples' must not import 'src/index.ts'"],
    ["src/consensus/raft/log.ts", `import { a } from "./entry";`, "'./entry' lacks its extension"],
    ["src/extra/a.ts", `const a = 1;`, "module 'extra' is not in the list"],
  ])("sees a violation planted in %s", (file, source, reason) => {
    expect(violations(file, source)).toEqual([`${file}: ${reason}`]);
  });

  it("allows what it lists", () => {
    const source = `import { a } from "../../foundation/base/ids.ts";\nimport type { B } from "./entry.ts";\n// import "node:fs"\nconst text = 'no import "node:fs" here';`;
    expect(violations("src/consensus/raft/log.ts", source.replace(/^const.*$/m, ""))).toEqual([]);
    expect(
      violations(
        "src/network/net/streams.ts",
        `import net from "node:net"; import type { P } from "../../foundation/ports/clock.ts";`,
      ),
    ).toEqual([]);
  });

  it("has no public file that could be internal", () => {
    expect(needlesslyPublic(["src", "cli", "web"].flatMap(sourceFiles))).toEqual([]);
  });

  it("reads every form of import", () => {
    const source = [
      `import one from "1";`,
      `import { two } from '2';`,
      `import type { three } from "3";`,
      `import * as four from "4";`,
      `import "5";`,
      `export { six } from "6";`,
      `export * from "7";`,
      `const eight = await import("8");`,
      `/* import "no" */ // import "neither"`,
      `export const nine = "not a module";`,
      `import {`,
      `  type ten,`,
      `} from "10";`,
    ].join("\n");
    expect(importedModules(source)).toEqual(["1", "2", "3", "4", "5", "6", "7", "8", "10"]);
  });

  it("lets a module import only modules listed after it", () => {
    const names = Object.keys(MODULES);
    const upwards = names.flatMap((name, at) =>
      wordsOf(MODULES[name].imports)
        .filter((target) => names.indexOf(target.split(":")[0]) <= at)
        .map((target) => `${name} -> ${target}`),
    );
    expect(upwards).toEqual([]);
  });

  it("has at most 14 areas, and every file lies in the area of its module", () => {
    expect(Object.keys(AREAS).length).toBeLessThanOrEqual(14);
    expect(sourceFiles("src").filter((file) => !file.startsWith(pathOf(moduleOf(file))))).toEqual([]);
  });

  it("keeps every source folder to about 40 files", () => {
    const folders = ["src", "cli", "web"].flatMap(sourceFiles).map((file) => dirname(file));
    const crowded = [...new Set(folders)].filter(
      (name) => folders.filter((each) => each === name).length > 42,
    );
    expect(crowded).toEqual([]);
  });
});
