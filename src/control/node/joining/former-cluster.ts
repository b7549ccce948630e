/**
 * The memory of its last cluster that a node without a data directory keeps in a small file.
 *
 * Such a node founds a new cluster when it hears of none. After a restart, that would be an empty second cluster if the old members were
 * only unreachable. The node therefore founds nothing until each of them is known to be gone: its address refuses connections, or
 * answers for another cluster or none. Silence proves nothing.
 * @see docs/decisions/0006-cluster-founding.md
 */

import type { ClusterMap } from "../../../fleet/cluster/cluster-map.ts";
import { holdersIn } from "../../../fleet/cluster/holders.ts";
import { workersWith } from "../../../fleet/cluster/machine-members.ts";
import type { Member } from "../../../fleet/member/member.ts";
import { type Address, formatAddress, parseAddress, sameAddress } from "../../../foundation/base/address.ts";
import { RETRY_MS } from "../../../foundation/base/backoff.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import type { ClusterId } from "../../../foundation/base/ids.ts";
import { fixedSeeds } from "../../../foundation/config/options.ts";
import * as wire from "../../../foundation/encoding/wire.ts";
import { WireError } from "../../../foundation/encoding/wire-error.ts";
import { sleep } from "../../../foundation/ports/clock.ts";
import type { NoteFile } from "../../../foundation/ports/note-file.ts";
import { WHO } from "../../../network/transport/call.ts";
import type { Resolver } from "../../../network/transport/network.ts";
import { isRefused } from "./orphan-watch.ts";

const PEERS_MAX = 16;
const CALL = Object.freeze({ timeoutMs: 2_000, isAnonymous: true });
const NOTE = wire.record({ clusterId: wire.string, preset: wire.string, peers: wire.list(wire.string) });

interface Note {
  readonly clusterId: string;
  /** The option `preset` with which the node was started. */
  readonly preset: string;
  /** The addresses of the oldest members with data on other machines. */
  readonly peers: readonly string[];
}

export class FormerCluster {
  readonly #node: Member;
  readonly #file: NoteFile | null;
  /** The note as the previous process left it. */
  readonly #note: Note | null;
  /** Describes the wait for former members. It is null while the node does not wait. */
  waitingFor: string | null = null;

  /** `file` is null for a node that has a data directory, or never founds a cluster. */
  constructor(node: Member, file: NoteFile | null) {
    this.#node = node;
    this.#file = file;
    this.#note = file?.text ? this.#parse(file.text) : null;
  }

  /** Whether the node must not found a cluster before {@link untilGone} has resolved. */
  get delaysFounding(): boolean {
    return this.#note !== null && this.#node.options.bootstrap === "auto";
  }

  /** Whether a node with the same preset was a member of `clusterId` at this address. */
  wasMemberOf(clusterId: ClusterId): boolean {
    return this.#note?.clusterId === clusterId && this.#note.preset === this.#node.options.preset;
  }

  /** Resolves when all former members are gone, or this node has a cluster or is closed. `onFound` gets the members that respond. */
  async untilGone(
    resolver: Resolver,
    onFound: (member: Address, clusterId: ClusterId) => void,
  ): Promise<void> {
    const { clock, control, lifecycle, log } = this.#node;
    while (control.clusterId === null && !lifecycle.isClosed) {
      const peers = await this.#peersToAsk(resolver);
      const states = await Promise.all(peers.map((peer) => this.#stateOf(peer, onFound)));
      if (states.every((state) => state === "gone")) break;
      const silent = peers.filter((_, at) => states[at] === "silent").map(formatAddress);
      const reason = states.includes("member")
        ? null
        : `this node was a member of cluster ${this.#note?.clusterId}, whose members at ${silent.join(", ")} do not respond. ` +
          "If that cluster is gone for good, start the node once with --bootstrap force";
      if (reason !== null && reason !== this.waitingFor && control.clusterId === null) log("warn", reason);
      this.waitingFor = reason;
      await sleep(clock, RETRY_MS.link);
    }
    this.waitingFor = null;
  }

  /** Records the members of `map`, which lists this node. A node that is alone, or whose peers all leave, keeps no note. */
  remember(map: ClusterMap): void {
    if (this.#file === null) return;
    const { nodeId: self, options } = this.#node;
    const own = workersWith(map, self);
    const peers = holdersIn(map)
      .filter(({ nodeId, state }) => !own.includes(nodeId) && state !== "draining")
      .sort((left, right) => left.joinedAtVersion - right.joinedAtVersion)
      .slice(0, PEERS_MAX)
      .map(({ address }) => formatAddress(address));
    const note: Note = { clusterId: map.clusterId, preset: options.preset, peers };
    this.#save(peers.length === 0 ? "" : `${JSON.stringify(note)}\n`);
  }

  #save(text: string): void {
    if (this.#file === null || text === (this.#file.text ?? "")) return;
    this.#file.save(text).catch((error: unknown) => {
      const risk = "so it could found a second one if it restarts while the others are unreachable";
      this.#node.log("warn", `this node cannot remember its cluster, ${risk}: ${String(error)}`);
    });
  }

  /** A node with seeds founds a cluster with a majority of them, so other addresses have no say. */
  async #peersToAsk(resolver: Resolver): Promise<readonly Address[]> {
    const peers = (this.#note?.peers ?? []).flatMap((text) => parseAddress(text) ?? []);
    const given = fixedSeeds(this.#node.options);
    if (given.length === 0) return peers;
    const seeds = [...given, ...(await Promise.all(given.map((seed) => resolver.resolve(seed)))).flat()];
    return peers.filter((peer) => seeds.some((seed) => sameAddress(seed, peer)));
  }

  async #stateOf(
    peer: Address,
    onFound: (member: Address, clusterId: ClusterId) => void,
  ): Promise<"member" | "silent" | "gone"> {
    try {
      const { clusterId } = (await this.#node.calls.callAddress(peer, WHO, null, CALL)).remote;
      if (clusterId === null || clusterId !== this.#note?.clusterId) return "gone";
      onFound(peer, clusterId);
      return "member";
    } catch (error) {
      if (!(error instanceof CremaError)) throw error;
      // A node with another secret cannot be a member of this node's cluster.
      return isRefused(error) || error.code === "CREMA_SECRET_MISMATCH" ? "gone" : "silent";
    }
  }

  #parse(text: string): Note | null {
    try {
      return NOTE.decode(JSON.parse(text));
    } catch (error) {
      if (!(error instanceof SyntaxError || error instanceof WireError)) throw error;
      this.#node.log("warn", `the note of this node's former cluster is malformed: ${error.message}`);
      return null;
    }
  }
}
