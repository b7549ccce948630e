/** The entries of the package that are for other packages do their job in them: one program, which tries one after the other. */
// @tier main-timing
import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { expect, test } from "vitest";

const ADAPTERS = [
  "express-session",
  "fastify-session",
  "express-rate-limit",
  "rate-limiter-flexible",
  "unstorage",
  "next",
];

test("adapters work in their packages", async () => {
  const program = fileURLToPath(new URL("adapters/try-all.mjs", import.meta.url));
  const ended = promisify(execFile)(process.execPath, [program, ...ADAPTERS]);
  await expect(ended).resolves.toEqual({ stdout: `${ADAPTERS.join("\n")}\n`, stderr: "" });
});
