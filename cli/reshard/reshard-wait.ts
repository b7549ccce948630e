/** Follows a committed change until it is complete, also across a restart of the node that is asked. */
import { setTimeout as delay } from "node:timers/promises";
import type { ReshardStatus, ReshardTarget } from "../../src/index.ts";
import { reshardProgress } from "../../src/servers/admin/reshard-progress.ts";
import { CommandFailed } from "../command-failed.ts";
import { AnswerRefused, NodeUnreachable } from "../operator/answer-refused.ts";
import type { ClusterHttp } from "../operator/cluster-http.ts";
import type { ProgressScreen } from "../terminal/progress-screen.ts";

export const RESHARD_PATH = "/admin/reshard";
const POLL_MS = 500;
/** How long the node may be unreachable, which is enough for a restart. */
const UNREACHABLE_MS_MAX = 60_000;

/** Polls until the change is complete, and returns that status. `mapVersion` and `shardCount` are from the first map with the change. */
export async function untilComplete(
  target: ReshardTarget,
  { mapVersion, shardCount }: Pick<ReshardStatus, "mapVersion" | "shardCount">,
  cluster: ClusterHttp,
  screen: ProgressScreen,
): Promise<ReshardStatus> {
  let text = "starting ...";
  let respondedAtMs = performance.now();
  screen.follow({ lines: () => [text], text: () => text });
  try {
    for (; ; await delay(POLL_MS)) {
      const status = await cluster.read<ReshardStatus>(RESHARD_PATH).catch(transientFailure);
      if (status instanceof CommandFailed || status.mapVersion < mapVersion) {
        text = status instanceof CommandFailed ? status.message : "the node's cluster map lacks the change";
        if (performance.now() - respondedAtMs < UNREACHABLE_MS_MAX) continue;
        throw new CommandFailed(`${text}\nThe change continues. Repeat the command to wait for it.`);
      }
      respondedAtMs = performance.now();
      const progress = reshardProgress(target, status, shardCount);
      if (progress.state === "replaced") throw new CommandFailed(progress.text);
      if (progress.state === "complete") return status;
      text = progress.text;
    }
  } finally {
    screen.end();
    screen.draw([]);
  }
}

/** Returns `error` if a later request may succeed, and throws it otherwise. */
function transientFailure(error: unknown): CommandFailed {
  if (error instanceof NodeUnreachable || (error instanceof AnswerRefused && error.status === 503))
    return error;
  throw error;
}
