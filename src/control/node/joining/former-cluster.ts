/**
 * The note of its last cluster that a node without a data directory keeps. After a restart it founds nothing until the noted members
 * are known to be gone, because they may only be unreachable. @see start-decision.ts
 */

import type { ClusterMap } from "../../../fleet/cluster/cluster-map.ts";
import { holdersIn } from "../../../fleet/cluster/holders.ts";
import { workersWith } from "../../../fleet/cluster/machine-members.ts";
import type { Member } from "../../../fleet/member/member.ts";
import { type Address, formatAddress, parseAddress } from "../../../foundation/base/address.ts";
import type { ClusterId } from "../../../foundation/base/ids.ts";
import type { NoteFile } from "../../../foundation/ports/note-file.ts";
import { parseNotes } from "../membership/member-notes.ts";

const PEERS_MAX = 16;

export class FormerCluster {
  /** The cluster that the previous process has noted, or null. */
  readonly clusterId: ClusterId | null;
  /** The addresses of its oldest members with data on other machines, if they have a say in this node's start. */
  readonly peers: readonly Address[];
  /** Whether that process had the same option `preset`. */
  readonly hasSamePreset: boolean;
  readonly #node: Member;
  readonly #file: NoteFile | undefined;

  /** `file` is absent for a node that never founds a cluster. */
  constructor(node: Member, file: NoteFile | undefined) {
    const note = parseNotes(file?.text || null);
    if (note === null) node.log("warn", "the note of this node's former cluster is malformed");
    this.#node = node;
    this.#file = file;
    this.clusterId = note?.clusterId ?? null;
    this.peers =
      node.options.bootstrap === "auto"
        ? (note?.peers ?? []).flatMap((text) => parseAddress(text) ?? [])
        : [];
    this.hasSamePreset = note?.preset === node.options.preset;
  }

  /** Records the members of `map`, which lists this node. A node that has a directory, or no peer that stays, keeps no note. */
  remember(map: ClusterMap): void {
    const { nodeId: self, options, durable, control, log } = this.#node;
    if (this.#file === undefined) return;
    const own = workersWith(map, self);
    const peers = holdersIn(map)
      .filter(({ nodeId, state }) => !own.includes(nodeId) && state !== "draining")
      .sort((left, right) => left.joinedAtVersion - right.joinedAtVersion)
      .slice(0, PEERS_MAX)
      .map(({ address }) => formatAddress(address));
    const note = { clusterId: map.clusterId, preset: options.preset, peers };
    const text = durable || peers.length === 0 ? "" : `${JSON.stringify(note)}\n`;
    if (text === (this.#file.text ?? "")) return;
    this.#file.save(text).catch((error: unknown) => {
      const risk = "so it could found a second one if it restarts while the others are unreachable";
      // A node that has joined through its only seed founds nothing with these options.
      const level = options.seeds.length === 1 && !control.hasFounded ? "debug" : "warn";
      log(level, `this node cannot remember its cluster, ${risk}: ${String(error)}`);
    });
  }
}
