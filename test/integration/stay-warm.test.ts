// @tier long
/** An idle daemon keeps its compiled code, because V8's memory reducer does not run in it. */
import { expect, it, onTestFinished } from "vitest";
import { ROOT } from "../architecture/imports.ts";
import { ServerProcess } from "../support/server-process.ts";
import { packageProgram } from "./package-program.ts";

/** Starts a daemon that logs its garbage collections. The result returns its output so far. */
function traced(flagsOfNode, flags = []) {
  const ports = ["--port", "0", "--resp-port", "0", "--http-port", "0"];
  const argv = ["--trace-gc", ...flagsOfNode, packageProgram(ROOT, "crema-node"), ...ports, ...flags];
  const node = new ServerProcess("node", [process.execPath, ...argv], { linesMax: Number.POSITIVE_INFINITY });
  onTestFinished(() => node.kill());
  return () => node.lines.join("\n");
}

it("runs no memory reducer, unless the operator asks for it", async () => {
  const warm = [traced(["--trace-memory-reducer"]), traced([], ["--workers", "2"])];
  for (const log of warm) await expect.poll(log, { timeout: 60_000 }).toContain("crema-node ready");
  const control = traced(["--memory-reducer"]);
  await expect.poll(control, { timeout: 150_000 }).toContain("(reduce)");
  for (const log of warm) expect(log()).not.toContain("(reduce)");
}, 240_000);
