// @tier long
/** An idle daemon keeps its compiled code, because V8's memory reducer does not run in it. */
import { spawn } from "node:child_process";
import { expect, it, onTestFinished } from "vitest";
import { ROOT } from "../architecture/imports.ts";
import { packageProgram } from "./package-program.ts";

/** Starts a daemon that logs its garbage collections. */
function traced(flagsOfNode, flags = []) {
  const ports = ["--port", "0", "--resp-port", "0", "--http-port", "0"];
  const argv = ["--trace-gc", ...flagsOfNode, packageProgram(ROOT, "crema-node"), ...ports, ...flags];
  const child = spawn(process.execPath, argv, { stdio: ["ignore", "pipe", "inherit"] });
  onTestFinished(() => child.kill("SIGKILL"));
  const log = { text: "" };
  child.stdout.setEncoding("utf8").on("data", (text) => {
    log.text += text;
  });
  return log;
}

it("runs no memory reducer, unless the operator asks for it", async () => {
  const warm = [traced(["--trace-memory-reducer"]), traced([], ["--workers", "2"])];
  for (const log of warm)
    await expect.poll(() => log.text, { timeout: 60_000 }).toContain("crema-node ready");
  const control = traced(["--memory-reducer"]);
  await expect.poll(() => control.text, { timeout: 150_000 }).toContain("(reduce)");
  for (const log of warm) expect(log.text).not.toContain("(reduce)");
}, 240_000);
