/**
 * Chooses the label that is shown in place of a node id. The label is the node's `--name`. A node without a name gets the
 * shortest unique prefix of its id, like a git commit. Nodes with the same name are shown as `web(5f3a)`, and workers as their
 * machine and number, such as `web/2`.
 */
// @public
import type { ClusterStatus, MemberStatus } from "../../servers/admin/status.ts";

const LABEL_CHARACTERS_MIN = 4;
/**
 * Matches a node id that is not part of a path or a longer word. It also matches whole `crema` commands, so that the ids in them
 * are not replaced and the commands can still be copied.
 */
const COMMAND_OR_ID = /crema (?:leave|recover) [^';]*|(?<![\w/-])[0-9a-f]{16}(?![\w/-])/g;

/** The fields from which a label is built. A member without `--name` has an empty name, or its address as its name. */
export type LabelledMember = Pick<MemberStatus, "name" | "address" | "worker"> & { readonly nodeId: string };

/** A text in which names have replaced node ids. */
export interface NamedText {
  readonly message: string;
  /** The ids that were replaced, each with its name. */
  readonly nodes: Readonly<Record<string, string>>;
}

export class NodeLabels {
  readonly #characters: number;
  readonly #workers: ReadonlyMap<string, MemberStatus["worker"]>;
  /** The names by machine id. A node without workers uses its own id as its machine id. */
  readonly #names = new Map<string, string>();

  constructor(nodeIds: Iterable<string>, members: readonly LabelledMember[] = []) {
    this.#workers = new Map(members.map(({ nodeId, worker }) => [nodeId, worker]));
    const ids = [...new Set([...nodeIds].map((id) => this.#machineOf(id)))];
    let characters = LABEL_CHARACTERS_MIN;
    while (characters < 16 && new Set(ids.map((id) => id.slice(0, characters))).size < ids.length)
      characters++;
    this.#characters = characters;

    for (const { nodeId, name, address } of members)
      if (name !== "" && name !== address) this.#names.set(this.#machineOf(nodeId), name);
    const uses = new Map<string, number>();
    for (const name of this.#names.values()) uses.set(name, (uses.get(name) ?? 0) + 1);
    for (const [id, name] of this.#names)
      if (uses.get(name) !== 1) this.#names.set(id, `${name}(${this.shortId(id)})`);
  }

  /** Returns the node's name, or its short id if it has no name. */
  of(nodeId: string): string {
    return this.#nameOf(nodeId) ?? this.shortId(nodeId);
  }

  shortId(nodeId: string): string {
    return this.#withWorker(nodeId, this.#machineOf(nodeId).slice(0, this.#characters));
  }

  all(nodeIds: readonly string[]): string {
    const labels = nodeIds.map((id) => this.of(id));
    return labels.length === 0 ? "-" : labels.join(labels.some((label) => label.includes(" ")) ? ", " : " ");
  }

  /** Replaces the full ids of named members in `text`. Other ids stay whole. */
  within(text: string): NamedText {
    const nodes: Record<string, string> = {};
    const message = text.replace(COMMAND_OR_ID, (found) => {
      const name = this.#nameOf(found);
      if (name !== null) nodes[found] = name;
      return name ?? found;
    });
    return { message, nodes };
  }

  #nameOf(nodeId: string): string | null {
    const name = this.#names.get(this.#machineOf(nodeId));
    return name === undefined ? null : this.#withWorker(nodeId, name);
  }

  #machineOf(nodeId: string): string {
    return this.#workers.get(nodeId)?.machine ?? nodeId;
  }

  #withWorker(nodeId: string, machine: string): string {
    const worker = this.#workers.get(nodeId);
    return worker === undefined ? machine : `${machine}/${worker.number}`;
  }
}

/** Whether {@link NodeLabels.within} could change `text`. */
export function mentionsId(text: string): boolean {
  return /[0-9a-f]{16}/.test(text);
}

/** Returns labels for every node the status mentions. */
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
