/** Reads the settings of `crema-node`, and runs what they ask for. */
import { lastWords } from "../last-words.ts";
import { escapeOutput } from "../terminal/escaping.ts";
import { UsageError } from "../usage-error.ts";
import { planWorkers } from "../workers/worker-plan.ts";
import { resolveDaemonSettings } from "./settings.ts";

export async function start(): Promise<void> {
  escapeOutput(process.stderr);
  try {
    const settings = resolveDaemonSettings({
      argv: process.argv.slice(2),
      environment: process.env,
      onTerminal: process.stdout.isTTY === true,
    });
    if (settings.printFormat !== null) (await import("./print-config.ts")).printConfig(settings);
    else {
      const plan = await planWorkers(settings);
      // Each loads only what it runs: the parent needs no node.
      if (plan === null) await (await import("./daemon.ts")).runDaemon(settings);
      else await (await import("../workers/parent-process.ts")).runParent(settings, plan);
    }
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    process.exitCode = 2;
    lastWords(`crema-node: ${error.message}\nTry 'crema-node --help'.\n`);
  }
}
