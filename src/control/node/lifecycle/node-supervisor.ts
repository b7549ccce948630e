/**
 * One node through its successive lives. A life ends when the cluster has removed the node, or when the node gives up an empty cluster
 * for another one. What it held is then nobody's any more: the cluster replaced its replicas before, or there was nothing. The next life has
 * a new id and the same command line, and founds nothing: it knows of a cluster that it belongs to.
 *
 * `src/runtime/run` and the simulated fleet both run nodes this way; what differs between real and virtual machines is behind
 * {@link SupervisorDeps}.
 */

import type { LogLevel } from "../../../fleet/member/node-events.ts";
import { type Address, formatAddress } from "../../../foundation/base/address.ts";
import type { NodeOptions } from "../../../foundation/config/options.ts";
import type { NoteFile } from "../../../foundation/ports/note-file.ts";
import type { ClusterNode } from "../cluster-node.ts";
import { parseNotes } from "../membership/member-notes.ts";

/** What a machine does for the node on it. */
export interface SupervisorDeps {
  /** Whether the present life may be followed by another one: nobody stops the node. */
  mayGoOn(): boolean;
  /** The present life ends, and has said why. It takes no request from now on. */
  ending(node: ClusterNode): void;
  /** `node` has closed itself: what it had stored is of no use to the next life. */
  putAside(node: ClusterNode): Promise<void>;
  open(options: NodeOptions): Promise<ClusterNode>;
  /** Returns the data directory for the next life of a node that has had none. Called only if `NodePorts.canGetDisk` is set. */
  dataDir(): string;
  /** `node` is the one that runs here from now on. It starts after this. */
  begins(node: ClusterNode): void;
  /** There is no next life. */
  failed(error: unknown): void;
  readonly log: (level: LogLevel, message: string) => void;
}

export class NodeSupervisor {
  readonly #support: SupervisorDeps;
  #node: ClusterNode;
  #change: Promise<void> | null = null;

  /** `first` is not started yet: whoever opened it does so. */
  constructor(first: ClusterNode, support: SupervisorDeps) {
    this.#support = support;
    this.#node = first;
    this.#adopt(first);
  }

  get node(): ClusterNode {
    return this.#node;
  }

  /** Resolves once the next life has begun; null while none is on its way. */
  get change(): Promise<void> | null {
    return this.#change;
  }

  /** Ends this life, to join the cluster of `members` in the next one. */
  succeed(why: string, members: readonly Address[]): void {
    const where = members.map(formatAddress).join(", ");
    this.#replace(`${why}: joining the cluster of ${where} under a new id`, nextOptions(this.#node, members));
  }

  /** Ends this life, and begins the next with the `options` of an earlier one. */
  restart(why: string, options: NodeOptions): void {
    const { boundPort, options: present } = this.#node;
    this.#replace(`${why}: starting again under a new id`, {
      ...options,
      port: boundPort,
      dataDir: present.dataDir,
    });
  }

  #replace(message: string, options: NodeOptions, level: LogLevel = "warn"): void {
    if (this.#change !== null || !this.#support.mayGoOn()) return;
    const old = this.#node;
    old.watches.suspend(old.clusterId);
    old.messageApi.suspend();
    // From here on it takes no write: what was empty stays empty.
    const closed = old.close();
    this.#support.log(level, message);
    this.#support.ending(old);
    this.#change = closed
      .then(() => this.#begin(old, options))
      .catch((error: unknown) => {
        old.watches.cancelSuspension();
        old.messageApi.cancelSuspension();
        this.#support.failed(error);
      })
      .finally(() => {
        this.#change = null;
      });
    old.router.locks.succession = this.#change;
  }

  async #begin(old: ClusterNode, options: NodeOptions): Promise<void> {
    await this.#support.putAside(old);
    const node = await this.#support.open(options);
    this.#node = node;
    this.#adopt(node);
    node.watches.adopt(old.watches);
    node.messageApi.adopt(old.messageApi);
    this.#support.begins(node);
    node.start();
  }

  #adopt(node: ClusterNode): void {
    node.hooks.onGiveUp = (address) => this.succeed("this node's cluster is empty", [address]);
    node.hooks.onRemoved = (addresses) => this.succeed("the cluster has removed this node", addresses);
    node.hooks.onNeedsDisk = (member, seeds) =>
      this.#replace(
        `the cluster of ${formatAddress(member)} needs a data directory: starting again with one`,
        {
          ...(seeds.length === 0 ? { ...node.options, port: node.boundPort } : nextOptions(node, seeds)),
          dataDir: this.#support.dataDir(),
        },
        "info",
      );
    node.hooks.onOrphaned = (addresses) =>
      this.restart("all members that held data are gone", nextOptions(node, addresses));
  }
}

/** The seeds of the command line stay: those that are members now may be gone before this one has joined. */
function nextOptions(old: ClusterNode, members: readonly Address[]): NodeOptions {
  return {
    ...old.options,
    port: old.boundPort,
    seeds: [...new Set([...members.map(formatAddress), ...old.options.seeds])],
    bootstrap: "never",
  };
}

/**
 * What a node is started with on a store that belongs to no cluster. If its machine had peers in one, it only joins: a damaged or
 * archived store must not lead to a second cluster.
 */
export function optionsWithoutCluster(options: NodeOptions, notes: NoteFile): NodeOptions {
  const { peers = [] } = parseNotes(notes.text) ?? {};
  if (peers.length === 0 || options.bootstrap === "force") return options;
  return { ...options, seeds: [...new Set([...options.seeds, ...peers])], bootstrap: "never" };
}

/**
 * What a node is started with on an empty store because its own was damaged. What it had promised is lost with its id, and a founding is a
 * promise, too: it only joins. null: no other machine can repair it. `hasSeeds` decides that if the notes do not.
 */
export function optionsAfterDamage(
  options: NodeOptions,
  notes: NoteFile,
  hasSeeds = options.seeds.length > 0,
): NodeOptions | null {
  const { peers } = parseNotes(notes.text) ?? {};
  if (peers === undefined ? !hasSeeds : peers.length === 0) return null;
  return optionsWithoutCluster({ ...options, bootstrap: "never" }, notes);
}
