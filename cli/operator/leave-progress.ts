/**
 * What somebody sees who waits for a node to leave. On standard error: the outcome is for programs, too.
 */
import { setTimeout as delay } from "node:timers/promises";
import { workersWith } from "../../src/control/status/machine-status.ts";
import { CommandFailed } from "../command-failed.ts";
import { ProgressScreen } from "../terminal/progress-screen.ts";
import type { ClusterHttp } from "./cluster-http.ts";
import { holds } from "./status-view.ts";

const LOOK_EVERY_MS = 1_000;
const ANSWER_TIMEOUT_MS = 5_000;

/** Shows what `nodeId`, called `name`, still holds until `work` is done. */
export async function whileLeaving<Result>(
  { nodeId, name }: { readonly nodeId: string; readonly name: string },
  cluster: ClusterHttp,
  isSilent: boolean,
  work: () => Promise<Result>,
): Promise<Result> {
  let text = `${name} is leaving ...`;
  const over = new AbortController();
  const look = async (): Promise<void> => {
    while (!over.signal.aborted) {
      const held = await heldBy(nodeId, cluster, over.signal);
      if (held === 0) text = `${name} is being removed ...`;
      else if (held !== null) text = `${name} is leaving: ${held} replicas remaining`;
      await delay(LOOK_EVERY_MS, null, { signal: over.signal }).catch(() => {});
    }
  };
  const screen = new ProgressScreen(process.stderr, isSilent);
  screen.follow({ lines: () => [text], text: () => text });
  const looking = look();
  try {
    return await work();
  } finally {
    over.abort();
    screen.end();
    await looking;
  }
}

/** Groups with a replica there; null when nobody says. Who leaves need not answer: the outcome comes from elsewhere. */
async function heldBy(nodeId: string, cluster: ClusterHttp, signal: AbortSignal): Promise<number | null> {
  try {
    const { system, shards, members } = await cluster.status(ANSWER_TIMEOUT_MS, signal);
    const workers = workersWith(members, nodeId);
    return [system, ...shards].filter((group) => workers.some((worker) => holds(group, worker))).length;
  } catch (error) {
    if (error instanceof CommandFailed) return null;
    throw error;
  }
}
