/**
 * The providers that use the network. Each program runs in network namespaces of its own and without this process's environment, so it
 * can reach no cloud, metadata service or real network. AWS and Kubernetes are tested against mocks and against real servers.
 */
// @tier long
import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { expect, it } from "vitest";
import { lacks, lacksPrograms, succeeds } from "../../support/requirements.ts";

// When the first process of a process namespace ends, the kernel ends the others.
const ISOLATED = ["--map-root-user", "--net", "--mount", "--pid", "--kill-child"];
const canIsolate = succeeds("unshare", ...ISOLATED, "ip", "link", "add", "type", "veth");

it.skipIf(lacks("user and network namespaces", canIsolate)).for([
  { name: "aws", against: "a mock", servers: [] },
  { name: "aws", against: "moto", servers: ["moto_server"] },
  { name: "kubernetes", against: "a mock", servers: [] },
  { name: "kubernetes", against: "an API server", servers: ["etcd", "helm", "kube-apiserver", "openssl"] },
  { name: "mdns", against: "each other", servers: [] },
])(
  "nodes found one cluster from $name seeds against $against, and a client finds it",
  async ({ name, servers }, { skip }) => {
    if (lacksPrograms(...servers)) skip();
    const program = fileURLToPath(new URL(`programs/${name}.mjs`, import.meta.url));
    const argv = [...ISOLATED, process.execPath, program, servers.length > 0 ? "real" : "mock"];
    const run = promisify(execFile)("unshare", argv, {
      env: { PATH: process.env.PATH },
      timeout: 300_000,
      killSignal: "SIGKILL",
    });
    await expect(run).resolves.toBeDefined();
  },
);
