/** The fields that most parts of a node share. A part gets these and what it names, and so cannot come to depend on the rest. */

import type { Member } from "../../../fleet/member/member.ts";

export function memberOf(node: Member): Member {
  const { nodeId, boot, options, clock, tasks, groups, control, gossip, links, calls } = node;
  const { leaders, events, durable, worker, lifecycle, log, leaderOf, presumedState, waitFor } = node;
  return {
    nodeId,
    boot,
    options,
    clock,
    tasks,
    groups,
    control,
    gossip,
    links,
    calls,
    leaders,
    events,
    durable,
    worker,
    lifecycle,
    log,
    leaderOf,
    presumedState,
    waitFor,
  };
}
