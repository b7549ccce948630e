import { expect, it } from "vitest";
import { readSource } from "../architecture/imports.ts";
import { SUBCOMMANDS, splitSubcommand } from "./subcommands.mjs";

/** The manuals of releases 0.1.0 to 0.5.0 name each of these benchmarks. */
const PUBLISHED =
  `checkpoint clients failover hit-ratio horizontal large local locks memory profile queue replica restore
  restore-overwrites scale sentinel split steady worker-designs workers`.split(/\s+/);

it("every published benchmark is a subcommand", () => {
  expect([...SUBCOMMANDS.keys()]).toEqual(expect.arrayContaining(PUBLISHED));
});

it("every subcommand has a program, which is compiled if Node.js runs it", () => {
  for (const { file } of SUBCOMMANDS.values()) {
    expect(readSource(`test/bench/${file}`)).not.toBe("");
    if (/(?<!\.bench)\.ts$/.test(file)) expect(readSource("test/bench/tsconfig.json")).toContain(`"${file}"`);
  }
});

it("flags without a subcommand run the comparison", () => {
  expect(splitSubcommand([])).toEqual({ name: "compare", args: [] });
  expect(splitSubcommand(["--only", "queue"])).toEqual({ name: "compare", args: ["--only", "queue"] });
  expect(splitSubcommand(["--against", ".."]).name).toBe("release");
  expect(splitSubcommand(["queue", "--jobs", "1"])).toEqual({ name: "queue", args: ["--jobs", "1"] });
});
