/**
 * `crema health`: what container engines, orchestrators and people in the middle of a rolling restart ask of one node.
 * The exit code is the answer, so that it can stand in a health check or a hook as it is.
 */

import { setTimeout as delay } from "node:timers/promises";
import { parseDurationMs } from "../../src/foundation/config/duration.ts";
import type { StopVerdict } from "../../src/servers/admin/status.ts";
import { CommandFailed } from "../command-failed.ts";
import { UsageError } from "../usage-error.ts";
import { NodeUnreachable } from "./answer-refused.ts";
import type { ClusterHttp } from "./cluster-http.ts";
import { type CommandArguments, JSON_FLAG, type OperatorCommand } from "./command.ts";
import { writeOutcome } from "./outcome.ts";

const TIMEOUT_MS = 5_000;
const ASK_AGAIN_MS = 500;

export const healthCommand: OperatorCommand = {
  name: "health",
  usage: "",
  meaning: "exit with 0 if the node at --http is ready, otherwise print the reason and exit with 1",
  flags: [
    {
      name: "safe-to-stop",
      meaning: "check instead whether the node is safe to stop",
      placeholder: null,
    },
    {
      name: "serving",
      meaning: "check instead whether the node should be sent requests",
      placeholder: null,
    },
    {
      name: "wait",
      meaning: "repeat the check for up to this long [default: 0]",
      placeholder: "duration",
    },
    { name: "timeout", meaning: "timeout of each request [default: 5s]", placeholder: "duration" },
    JSON_FLAG,
  ],
  examples: [
    ["$0 health", "use as a container health check"],
    ["$0 health --safe-to-stop --wait 10m", "run before stopping each node in a rolling restart"],
  ],
  async run(given, context) {
    const { cluster } = context;
    const timeoutMs = durationOf(given, "timeout") ?? TIMEOUT_MS;
    if (timeoutMs === 0) throw new UsageError("--timeout must be above 0");
    const deadlineMs = performance.now() + (durationOf(given, "wait") ?? 0);
    const toStop = given.flags["safe-to-stop"] !== undefined;
    const isServing = given.flags.serving !== undefined;
    if (toStop && isServing) throw new UsageError("--safe-to-stop and --serving are mutually exclusive");
    const check = toStop ? "safe to stop" : isServing ? "serving" : "ready";
    if (toStop) cluster.requireOne("--safe-to-stop");
    for (;;) {
      const { problems, ...verdict } = await look(cluster, check, timeoutMs);
      const { reason } = verdict;
      const leftMs = deadlineMs - performance.now();
      if (reason === null || leftMs <= 0) {
        const document = toStop
          ? { safe: reason === null, ...verdict }
          : { [check]: reason === null, reason, problems };
        if (reason !== null && given.flags.json === undefined)
          throw new CommandFailed(`not ${check}: ${reason}`);
        const warnings = problems.map((problem) => `\nwarning: ${problem}`);
        writeOutcome(given, context, document, `${check}${warnings.join("")}`);
        return reason === null ? 0 : 1;
      }
      await delay(Math.min(ASK_AGAIN_MS, leftMs));
    }
  },
};

/** `reason`: why the answer is no; null when it is yes. A node that cannot be asked is no reason to stop waiting. */
async function look(
  cluster: ClusterHttp,
  check: "ready" | "serving" | "safe to stop",
  timeoutMs: number,
): Promise<StopVerdict & { readonly problems: readonly string[] }> {
  try {
    if (check !== "safe to stop")
      return await cluster.readiness(timeoutMs, check === "ready" ? "/readyz" : "/servingz");
    const verdict = await cluster.safeToStop(timeoutMs);
    return { ...verdict, problems: verdict.warning === undefined ? [] : [verdict.warning] };
  } catch (error) {
    if (error instanceof NodeUnreachable) return { reason: error.message, problems: [] };
    throw error;
  }
}

function durationOf({ flags }: CommandArguments, name: string): number | null {
  const text = flags[name];
  if (text === undefined) return null;
  const valueMs = parseDurationMs(text);
  if (valueMs === null)
    throw new UsageError(`--${name}: '${text}' is not a duration, like 250ms, 25s or 10m`);
  return valueMs;
}
