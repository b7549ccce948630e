/**
 * The providers that use the network. Each program runs in network namespaces of its own and without this process's environment, so it
 * can reach no cloud, metadata service or real network. `npm run test:platforms` replaces the mocks by moto and a Kubernetes API server.
 */
import { execFile, spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { expect, it } from "vitest";

// When the first process of a process namespace ends, the kernel ends the others.
const ISOLATED = ["--map-root-user", "--net", "--mount", "--pid", "--kill-child"];
const canIsolate = spawnSync("unshare", [...ISOLATED, "ip", "link", "add", "type", "veth"]).status === 0;

it.skipIf(!canIsolate).each(["aws", "kubernetes", "mdns"])(
  "nodes found one cluster from %s seeds, and a client finds it (needs unshare and ip)",
  async (name) => {
    const program = fileURLToPath(new URL(`programs/${name}.mjs`, import.meta.url));
    const env = { PATH: process.env.PATH, CREMA_PLATFORM_BIN: process.env.CREMA_PLATFORM_BIN };
    const run = promisify(execFile)("unshare", [...ISOLATED, process.execPath, program], {
      env,
      timeout: 300_000,
      killSignal: "SIGKILL",
    });
    await expect(run).resolves.toBeDefined();
  },
);
