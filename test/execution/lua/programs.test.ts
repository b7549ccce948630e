/**
 * What Redis 7 answers to small programs, line by line in `programs/`: `program --> results`.
 */
import { readdirSync, readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { ENGINES, LIMITS, runProgram } from "./run-program.ts";

const folder = new URL("./programs/", import.meta.url);

describe.each(readdirSync(folder))("%s", (file) => {
  const lines = readFileSync(new URL(file, folder), "latin1")
    .split("\n")
    .filter((line) => line !== "");

  it.each(lines)("%s", (line) => {
    const at = line.lastIndexOf("-->");
    for (const engine of Object.values(ENGINES))
      expect(runProgram(line.slice(0, at), LIMITS, engine)).toBe(line.slice(at + "-->".length).trimStart());
  });
});
