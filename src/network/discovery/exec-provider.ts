/** `exec:COMMAND`: the standard output of a program, which runs without a shell and without the node's secrets. */
import { spawn } from "node:child_process";
import { errorCode } from "../../foundation/base/system-error.ts";
import type { SeedProvider } from "../../foundation/config/seed-provider.ts";
import { LIST_BYTES_MAX, readAddressList } from "./address-list.ts";

const ERROR_CHARACTERS_MAX = 300;
const HAS_PROCESS_GROUPS = process.platform !== "win32";
const SECRET_VARIABLE = /^CREMA_\w*(SECRET|PASSWORD|TOKEN)$/i;

export function execProvider(program: string, args: readonly string[]): SeedProvider {
  return {
    // The name omits the arguments, which may hold a token.
    name: `exec:${program}`,
    list: async ({ port, signal }) => readAddressList(await outputOf(program, args, signal), port),
  };
}

function outputOf(program: string, args: readonly string[], signal: AbortSignal): Promise<Uint8Array> {
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !SECRET_VARIABLE.test(name)));
  // The program runs in a process group of its own, so that the children of a script end with it.
  const child = spawn(program, args, {
    env,
    stdio: ["ignore", "pipe", "pipe"],
    detached: HAS_PROCESS_GROUPS,
    windowsHide: true,
  });
  const chunks: Buffer[] = [];
  let bytes = 0;
  let errors = "";
  return new Promise((resolve, reject) => {
    const stop = (reason: string): void => {
      reject(new Error(reason));
      child.stdout.destroy();
      child.stderr.destroy();
      if (child.pid === undefined || !HAS_PROCESS_GROUPS) return void child.kill("SIGKILL");
      try {
        process.kill(-child.pid, "SIGKILL");
      } catch {
        // The group has ended already, and the call has its error.
      }
    };
    const abort = (): void => stop("the command was stopped");
    child.on("error", (error) =>
      reject(errorCode(error) === "ENOENT" ? new Error("the program was not found") : error),
    );
    // Without file descriptors to spare there are no streams, and the error follows.
    if (child.pid === undefined) return;
    signal.addEventListener("abort", abort, { once: true });
    process.once("exit", abort);
    child.stdout.on("data", (chunk: Buffer) => {
      chunks.push(chunk);
      bytes += chunk.length;
      if (bytes > LIST_BYTES_MAX) stop("the command printed more than 1 MiB");
    });
    child.stderr.setEncoding("utf8").on("data", (text: string) => {
      errors = (errors + text).slice(-ERROR_CHARACTERS_MAX);
    });
    child.on("close", (code, killedBy) => {
      signal.removeEventListener("abort", abort);
      process.off("exit", abort);
      const said = errors.trim() === "" ? "" : `: ${errors.trim().replace(/\s+/g, " ")}`;
      if (code === 0) resolve(Buffer.concat(chunks));
      else reject(new Error(`the command ended with ${killedBy ?? `exit code ${code}`}${said}`));
    });
  });
}
