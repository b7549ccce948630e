/**
 * The file `members.json` holds what a machine must know about its cluster even when its log store is damaged or archived.
 * Without it, a node that has lost its store could not tell whether there are peers to repair it, and would found a second
 * cluster at its next start.
 */

import type { DiscardedWrites } from "../../../fleet/cluster/settings/discard-reports.ts";
import { type Address, parseAddress } from "../../../foundation/base/address.ts";
import type { ClusterId } from "../../../foundation/base/ids.ts";
import type { NoteFile } from "../../../foundation/ports/note-file.ts";
import type { Timeline } from "../../../network/transport/format/handshake-codec.ts";

/** Records that the cluster has removed a node id of this machine. */
export interface Removal {
  readonly nodeId: string;
  readonly clusterId: string;
  /** The timeline that removed the node. Under its next id, the node refuses to join an earlier timeline of that cluster. */
  readonly timeline?: Timeline | undefined;
  /** The discarded writes that have not yet been reported to the cluster. */
  readonly discarded?: DiscardedWrites | undefined;
}

export interface Notes {
  /**
   * The addresses (host:port) of some members on other machines. The list is empty if there are none, and absent if that is
   * unknown.
   */
  readonly peers?: readonly string[];
  /** The last removal. It is kept until the node has joined under a new id and has reported what it discarded. */
  readonly removal?: Removal | undefined;
  /** The machines of members that this node's trusted seed provider is known to list. */
  readonly listed?: readonly string[];
  /** The id under which the node has joined, until it is ready for the first time. */
  readonly newMember?: string | undefined;
  /** The machine on which a default directory has served last. @see NodePorts.machineId */
  readonly machineId?: string;
  /** The option `preset` of the last node, in a default directory and in the note of a node without a directory. */
  readonly preset?: string;
  /** The cluster of `peers`, in the note of a node without a directory. */
  readonly clusterId?: ClusterId;
}

export class MemberNotes {
  readonly #file: NoteFile;
  readonly #warn: (message: string) => void;
  #notes: Notes;

  constructor(file: NoteFile, warn: (message: string) => void) {
    this.#file = file;
    this.#warn = warn;
    this.#notes = parseNotes(file.text) ?? {};
    if (parseNotes(file.text) === null) warn("members.json is malformed, and will be written again");
  }

  get value(): Notes {
    return this.#notes;
  }

  get peers(): readonly Address[] {
    return (this.#notes.peers ?? []).flatMap((text) => parseAddress(text) ?? []);
  }

  /** Applies `change`, and writes the file in the background if its content has changed. */
  update(change: Notes): void {
    this.#notes = { ...this.#notes, ...change };
    const text = `${JSON.stringify(this.#notes)}\n`;
    if (text === this.#file.text) return;
    this.#file
      .save(text)
      .catch((error: unknown) => this.#warn(`failed to write members.json: ${String(error)}`));
  }
}

/** Parses the content of `members.json`. Returns null if it is malformed. */
export function parseNotes(text: string | null): Notes | null {
  try {
    const notes: Notes = JSON.parse(text ?? "{}");
    const { peers = [], listed = [], removal } = notes;
    const isValid =
      [peers, listed].every((list) => list.every((item) => typeof item === "string")) &&
      peers.every((peer) => parseAddress(peer) !== null) &&
      (removal === undefined || typeof removal.nodeId === "string") &&
      (removal?.discarded?.shards.every((range) => range.length === 2 && range.every(Number.isInteger)) ??
        true);
    return isValid ? notes : null;
  } catch (error) {
    if (error instanceof SyntaxError || error instanceof TypeError) return null;
    throw error;
  }
}
