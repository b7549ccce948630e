#!/usr/bin/env node
/**
 * The server: one node of a crema cluster in one process. `crema-node --help` tells the rest.
 */
import { configText } from "./daemon/config-output.ts";
import { runDaemon } from "./daemon/daemon.ts";
import { resolveDaemonSettings } from "./daemon/settings.ts";
import { lastWords } from "./last-words.ts";
import { escapeLines, escapeOutput } from "./terminal/escaping.ts";
import { UsageError } from "./usage-error.ts";

escapeOutput(process.stderr);
try {
  const settings = resolveDaemonSettings({
    argv: process.argv.slice(2),
    environment: process.env,
    onTerminal: process.stdout.isTTY === true,
  });
  if (settings.printFormat !== null) process.stdout.write(escapeLines(configText(settings)));
  else await runDaemon(settings);
} catch (error) {
  if (!(error instanceof UsageError)) throw error;
  process.exitCode = 2;
  lastWords(`crema-node: ${error.message}\nTry 'crema-node --help'.\n`);
}
