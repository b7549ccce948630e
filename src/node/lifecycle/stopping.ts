/**
 * How a node with a disk stops for a while: others take over what it decides, its clients go, and it closes. It stays a member, and its
 * disk stays what it is.
 */

import type { MessageApi } from "../../api/message-api.ts";
import type { Watches } from "../../changes/watches.ts";
import type { StopNotice } from "../../cluster/stop-notice.ts";
import type { Member } from "../../contracts/member.ts";
import type { Eventual } from "../../eventual/eventual.ts";
import type { Configuration } from "../../raft/configuration.ts";
import { handOverEventual } from "./eventual-hand-over.ts";

/** A member that can end. */
export interface StoppingMember extends Member {
  readonly eventual: Pick<Eventual, "beforeLeaving" | "seal">;
  readonly watches: Watches;
  readonly messageApi: MessageApi;
  close(): Promise<void>;
}

/** How long others may take to take over. */
const HAND_OVER_MS_MAX = 5_000;

export async function stopForAWhile(
  node: StoppingMember,
  notice: StopNotice,
  closeServers: () => Promise<void>,
): Promise<void> {
  const budgetMs = Math.min(HAND_OVER_MS_MAX, node.options.drainTimeoutMs);
  const untilMs = node.clock.nowMs() + node.options.drainTimeoutMs;
  if (budgetMs > 0) await node.waitFor(() => !isNeeded(node) || !hasHeir(node), budgetMs);
  await closeServers();
  if (budgetMs > 0) await handOverEventual(node, { keepsDisk: true, untilMs: () => untilMs });
  if (budgetMs > 0) await notice.give();
  node.watches.finish();
  node.messageApi.finish();
  await node.close();
}

/** Some group is led from here, or could decide nothing without this node although all others live. */
function isNeeded(node: StoppingMember): boolean {
  for (const { isLeader, raft } of node.groups.groups())
    if (isLeader || isHalf(raft.configuration, node)) return true;
  return false;
}

/** One of two voters: for a moment, while one takes over from the other. */
function isHalf({ voters }: Configuration, { nodeId }: StoppingMember): boolean {
  return voters.length === 2 && voters.includes(nodeId);
}

/** Another member lives and goes on. When all stop together, nobody waits for anybody. */
function hasHeir(node: StoppingMember): boolean {
  const members = node.control.map?.members ?? [];
  return members.some(({ nodeId }) => {
    if (nodeId === node.nodeId) return false;
    const heard = node.gossip.member(nodeId);
    return heard?.state === "alive" && !heard.meta.reluctant;
  });
}
