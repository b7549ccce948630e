/** Runs the tests that depend on the runtime under each supported version of Node.js except the current one. */
import { execFile } from "node:child_process";
import { realpathSync } from "node:fs";
import { delimiter, dirname } from "node:path";
import { promisify } from "node:util";
import { expect, it } from "vitest";
import { ROOT } from "../../architecture/imports.ts";
import { findProgram, skipWithout } from "../../support/requirements.ts";

const SUPPORTED = ["20", "22", "24", "26"];
const TESTS = [
  "test/ecosystem/platforms/three-nodes.test.ts",
  "test/network/net/secret/link-proof.test.ts",
  "test/network/net/secret/secure-links.test.ts",
  "test/network/net/shared-input.test.ts",
  "test/network/net/streams.test.ts",
  "test/upgrade/security.test.ts",
];
const run = promisify(execFile);

it.for(SUPPORTED.filter((major) => !process.version.startsWith(`v${major}.`)))(
  "clusters and link security work on Node.js %s",
  async (major, context) => {
    const program = realpathSync(findProgram(`node-${major}`) ?? skipWithout(context, `node-${major}`));
    expect((await run(program, ["--version"])).stdout).toMatch(new RegExp(`^v${major}\\.`));
    const env = {
      ...process.env,
      CREMA_BUILT: "1",
      // The projects override the flag --maxWorkers.
      VITEST_MAX_WORKERS: "1",
      PATH: `${dirname(program)}${delimiter}${process.env.PATH}`,
    };
    const argv = ["node_modules/vitest/vitest.mjs", "run", ...TESTS];
    const ended = await run(program, argv, { cwd: ROOT, env, signal: context.signal }).catch(
      (error) => error,
    );
    expect(ended instanceof Error, `${ended.stdout}\n${ended.stderr}`).toBe(false);
  },
);
