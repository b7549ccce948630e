/**
 * Links between the replicas of every group held here, up before they are needed. Followers have nothing to say to each other
 * until their leader dies; if they dialled only then, the first messages of the election would be lost on the way, the answers to
 * the next ones too, and each loss costs an election timeout. In a small cluster every node talks to every other anyway; in a large
 * one a node has as many links as its groups have other members.
 */

import type { MultiRaft } from "../../consensus/host/multi-raft.ts";
import type { GroupId, NodeId } from "../../foundation/base/ids.ts";
import type { Tasks } from "../../foundation/scheduler/tasks.ts";
import type { PeerLinks } from "../../network/transport/peer-links.ts";

/** How often all groups are looked at: nothing depends on a change being seen. */
const ROUND_MS = 2_000;

export interface GroupLinksParts {
  readonly self: NodeId;
  readonly groups: MultiRaft;
  readonly links: Pick<PeerLinks, "channel">;
  readonly tasks: Tasks;
}

export class GroupLinks {
  readonly #parts: GroupLinksParts;

  constructor(parts: GroupLinksParts) {
    this.#parts = parts;
    parts.tasks.every(ROUND_MS, () => {
      for (const { id } of parts.groups.groups()) this.look(id);
    });
  }

  /** The members of `group` may have changed: dials those to whom there is no link. */
  look(group: GroupId): void {
    const { self, groups, links } = this.#parts;
    const configuration = groups.get(group)?.raft.configuration;
    if (configuration === undefined) return;
    for (const nodes of [configuration.voters, configuration.votersOutgoing, configuration.learners])
      for (const node of nodes) if (node !== self) links.channel(node);
  }
}
