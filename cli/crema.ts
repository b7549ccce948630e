#!/usr/bin/env node
/**
 * The operator's and the user's command: `crema status`, `crema get`, `crema local`, ... `crema --help` tells the rest.
 * Exit codes: 0 done, 1 failed, 2 not understood.
 */
import { CommandFailed } from "./command-failed.ts";
import { lastWords, outputFailure } from "./last-words.ts";
import { ClusterHttp } from "./operator/cluster-http.ts";
import { readCommandLine } from "./operator/command-line.ts";
import { Credentials } from "./operator/credentials.ts";
import { httpAddresses } from "./operator/http-addresses.ts";
import { serverTrust } from "./operator/https-settings.ts";
import { coloursFor } from "./terminal/colours.ts";
import { escapeOutput } from "./terminal/escaping.ts";
import { UsageError } from "./usage-error.ts";

escapeOutput(process.stdout);
escapeOutput(process.stderr);
process.stdout.on("error", (error: NodeJS.ErrnoException) => {
  // Whoever reads has heard enough: `crema sim run --seed 1 --trace | head`.
  if (error.code !== "EPIPE") lastWords(`crema: ${outputFailure(error) ?? error.message}\n`);
  process.exit(1);
});

try {
  process.exitCode = await main(process.argv.slice(2));
} catch (error) {
  if (error instanceof UsageError) {
    process.exitCode = 2;
    lastWords(`crema: ${error.message}\nTry 'crema --help'.\n`);
  } else {
    process.exitCode = 1;
    const unexpected = outputFailure(error) ?? (error instanceof Error ? error.stack : String(error));
    lastWords(`crema: ${error instanceof CommandFailed ? error.message : unexpected}\n`);
  }
}

async function main(argv: readonly string[]): Promise<number> {
  const { command, given } = await readCommandLine(argv);
  const context = {
    cluster: new ClusterHttp(
      httpAddresses(given.flags.http, process.env.CREMA_HTTP),
      new Credentials(given.flags.user, process.env),
      given.flags.json === undefined ? "escaped" : "exact",
      serverTrust(given.flags, process.env),
    ),
    colours: coloursFor(process.stdout),
    stdout: process.stdout,
    stdin: process.stdin,
  };
  return await command.run(given, context);
}
