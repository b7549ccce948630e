/**
 * Short names for nodes: the shortest beginning of the id that is unique among all ids in sight, as git does it. A worker is called by
 * its machine and its number, as `5f3a/2`.
 */
import type { ClusterStatus, MemberStatus } from "../contracts/status.ts";

const LABEL_CHARACTERS_MIN = 4;

export class NodeLabels {
  readonly #characters: number;
  readonly #workers: ReadonlyMap<string, MemberStatus["worker"]>;

  constructor(nodeIds: Iterable<string>, members: readonly MemberStatus[] = []) {
    this.#workers = new Map(members.map(({ nodeId, worker }) => [nodeId, worker]));
    const ids = [...new Set([...nodeIds].map((id) => this.#workers.get(id)?.machine ?? id))];
    let characters = LABEL_CHARACTERS_MIN;
    while (characters < 16 && new Set(ids.map((id) => id.slice(0, characters))).size < ids.length)
      characters++;
    this.#characters = characters;
  }

  of(nodeId: string): string {
    const worker = this.#workers.get(nodeId);
    if (worker === undefined) return nodeId.slice(0, this.#characters);
    return `${worker.machine.slice(0, this.#characters)}/${worker.number}`;
  }

  all(nodeIds: readonly string[]): string {
    return nodeIds.length === 0 ? "-" : nodeIds.map((id) => this.of(id)).join(" ");
  }
}

/** Labels for every node the status mentions. */
export function labelsOf(status: ClusterStatus): NodeLabels {
  const groups = [status.system, ...status.shards];
  return new NodeLabels(
    [
      ...status.members.map((member) => member.nodeId),
      ...groups.flatMap((group) => [
        ...group.voters,
        ...group.learners,
        ...(group.leader === null ? [] : [group.leader]),
      ]),
    ],
    status.members,
  );
}
