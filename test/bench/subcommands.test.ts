import { expect, it } from "vitest";
import { readSource } from "../architecture/imports.ts";
import { SUBCOMMANDS, splitSubcommand } from "./subcommands.mjs";

it("every subcommand has a program", () => {
  for (const { file } of SUBCOMMANDS.values()) expect(readSource(`test/bench/${file}`)).not.toBe("");
});

it("flags without a subcommand run the comparison", () => {
  expect(splitSubcommand([])).toEqual({ name: "compare", args: [] });
  expect(splitSubcommand(["--only", "queue"])).toEqual({ name: "compare", args: ["--only", "queue"] });
  expect(splitSubcommand(["--against", ".."]).name).toBe("release");
  expect(splitSubcommand(["queue", "--jobs", "1"])).toEqual({ name: "queue", args: ["--jobs", "1"] });
});
