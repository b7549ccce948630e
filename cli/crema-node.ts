#!/usr/bin/env node
/**
 * The server: one node of a crema cluster, in one process or as the parent of workers. `crema-node --help` tells the rest.
 */
import { resolveDaemonSettings } from "./daemon/settings.ts";
import { lastWords } from "./last-words.ts";
import { escapeOutput } from "./terminal/escaping.ts";
import { UsageError } from "./usage-error.ts";
import { planWorkers } from "./workers/worker-plan.ts";

escapeOutput(process.stderr);
try {
  const settings = resolveDaemonSettings({
    argv: process.argv.slice(2),
    environment: process.env,
    onTerminal: process.stdout.isTTY === true,
  });
  if (settings.printFormat !== null) (await import("./daemon/print-config.ts")).printConfig(settings);
  else {
    const plan = await planWorkers(settings);
    // Each loads only what it runs: the parent needs no node.
    if (plan === null) await (await import("./daemon/daemon.ts")).runDaemon(settings);
    else await (await import("./workers/parent-process.ts")).runParent(settings, plan);
  }
} catch (error) {
  if (!(error instanceof UsageError)) throw error;
  process.exitCode = 2;
  lastWords(`crema-node: ${error.message}\nTry 'crema-node --help'.\n`);
}
