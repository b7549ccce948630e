import { expect, test } from "vitest";
import { readCommandLine } from "../../cli/daemon/command-line.ts";

test.each([
  [["--leave-on-stop"], true],
  [["--leave-on-stop=yes"], true],
  [["--leave-on-stop=1"], true],
  [["--leave-on-stop=false"], false],
  [["--leave-on-stop", "false"], false],
  [["--leave-on-stop=off", "--leave-on-stop"], true],
])("%j sets the switch to %s", (argv, value) => {
  expect(readCommandLine(argv)).toEqual({ "leave-on-stop": value });
});

test("a switch with another value is refused", () => {
  expect(() => readCommandLine(["--leave-on-stop=maybe"])).toThrow("'maybe' is neither true nor false");
});
