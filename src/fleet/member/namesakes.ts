/**
 * Implements `--replace-namesake`. A supervisor starts such a node only after the previous process of its name has ended, so a dead
 * member of that name will not return, and its grace would only delay the repair. The node ends that grace and does nothing else:
 * the leaders replace the member's votes by their usual joint changes.
 */

import { CremaError } from "../../foundation/base/errors.ts";
import { IDLE, SOON } from "../../foundation/scheduler/tasks.ts";
import type { MapMember } from "../cluster/cluster-map.ts";
import { machineOf } from "../cluster/machine-members.ts";
import type { Member } from "./member.ts";

/** The timeout of a declaration, and the pause before the next. The system leader undoes one while its own gossip disagrees. */
const ATTEMPT_MS = 1_000;

/** Returns the members that have the name of `node`, except itself and its fellow workers. */
function namesakesOf({ control, nodeId, options, worker }: Member): readonly MapMember[] {
  return (control.map?.members ?? []).filter(
    (member) =>
      member.name === options.name && member.nodeId !== nodeId && machineOf(member) !== worker?.machine,
  );
}

/** Describes the risk if another running node has the name of `node`, and otherwise returns null. */
export function sharedNameProblem(node: Member): string | null {
  const { options, gossip } = node;
  if (!options.replaceNamesake) return null;
  const isShared = namesakesOf(node).some(
    ({ nodeId, state }) => state === "alive" && gossip.member(nodeId)?.state === "alive",
  );
  return isShared
    ? `another running node has the name ${options.name}, so --replace-namesake would replace it without --dead-grace`
    : null;
}

export class NamesakeWatch {
  readonly #node: Member;
  #pausedUntilMs = Number.NEGATIVE_INFINITY;

  constructor(node: Member) {
    this.#node = node;
  }

  /** Ends the grace of the namesakes that gossip has found dead. Returns the delay until its next run. */
  run(): number {
    const node = this.#node;
    const { clock, control, gossip, lifecycle, log, options } = node;
    if (!options.replaceNamesake || !control.isListed || lifecycle.isEnding) return IDLE;
    if (clock.nowMs() < this.#pausedUntilMs) return SOON;
    const namesakes = namesakesOf(node);
    for (const member of namesakes) {
      const { nodeId, state } = member;
      const heard = gossip.member(nodeId)?.state;
      // Gossip tells a new node only about the living members.
      const isDead = heard === undefined ? node.presumedState(nodeId) !== "alive" : heard === "dead";
      if (state !== "alive" || !isDead) continue;
      this.#pausedUntilMs = clock.nowMs() + ATTEMPT_MS;
      control.declareDead(member, ATTEMPT_MS).then(
        () => log("info", `replacing the dead member ${nodeId}, which has this node's name`),
        (error: unknown) =>
          log(
            error instanceof CremaError ? "debug" : "error",
            `failed to declare member ${nodeId} dead, retrying: ${String(error)}`,
          ),
      );
    }
    return namesakes.some(({ state }) => state === "alive") ? SOON : IDLE;
  }
}
