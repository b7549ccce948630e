import { afterEach, describe, expect, it, vi } from "vitest";
import { COMMANDS, readCommandLine } from "../../cli/operator/command-line.ts";
import { COMMAND_TOPICS, OVERVIEW } from "../../cli/operator/overview.ts";

afterEach(() => vi.restoreAllMocks());

/** Returns what `crema` prints before it exits with 0. */
async function helpOf(...argv: string[]): Promise<string> {
  const log = vi.spyOn(console, "log").mockImplementation(() => undefined);
  vi.spyOn(process, "exit").mockImplementation((code) => {
    throw new Error(`exit ${code}`);
  });
  await expect(readCommandLine(argv)).rejects.toThrow("exit 0");
  return String(log.mock.calls[0]?.[0]);
}

describe("crema --help", () => {
  it("fits 24 lines of 80 columns, with the prompt below it", () => {
    const lines = OVERVIEW.split("\n");
    expect(lines.length).toBeLessThan(24);
    expect(lines.filter((line) => line.length > 80)).toEqual([]);
  });

  it("names every command once", () => {
    const firstWords = new Set(COMMANDS.map(({ name }) => name.split(" ")[0]));
    expect(Object.values(COMMAND_TOPICS).flat().sort()).toEqual([...firstWords].sort());
  });

  it.each(["--help", "-h", "help", "--http a:1 --help", "stats --help"])("is the reply to %s", async (line) =>
    expect(await helpOf(...line.split(" "))).toBe(OVERVIEW),
  );
});

it.each(COMMANDS)("crema $name --help describes its flags", async ({ name, flags }) => {
  const help = await helpOf(...name.split(" "), "--help");
  expect(help).toContain(`crema ${name}`);
  for (const flag of [...flags.map((each) => each.name), "http"]) expect(help).toContain(`--${flag}`);
});
