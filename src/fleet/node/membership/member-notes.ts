/**
 * What a machine must know of its cluster even when the log store is damaged or archived. Without it, a node that has lost its store
 * could not tell whether there are peers to repair it, and would found a second cluster at its next start.
 */
import { type Address, parseAddress } from "../../../foundation/base/address.ts";
import type { NoteFile } from "../../../foundation/ports/note-file.ts";
import type { Timeline } from "../../../network/wire/handshake-codec.ts";
import type { DiscardedWrites } from "../../cluster/settings/discard-reports.ts";

/** The cluster went on without a node id of this machine. */
export interface Removal {
  readonly nodeId: string;
  readonly clusterId: string;
  /** The next id joins no earlier timeline of that cluster. */
  readonly timeline?: Timeline | undefined;
  /** Not yet reported to the cluster. */
  readonly discarded?: DiscardedWrites | undefined;
}

export interface Notes {
  /** host:port of some members on other machines. Empty if there are none, and absent if that is unknown. */
  readonly peers?: readonly string[];
  /** Stays until the next id has joined and has reported what was discarded. */
  readonly removal?: Removal | undefined;
  /** The machines of members that this node's trusted seed provider is known to list. */
  readonly listed?: readonly string[];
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

  /** Writes in the background, and only if something has changed. */
  update(change: Notes): void {
    this.#notes = { ...this.#notes, ...change };
    const text = `${JSON.stringify(this.#notes)}\n`;
    if (text === this.#file.text) return;
    this.#file
      .save(text)
      .catch((error: unknown) => this.#warn(`failed to write members.json: ${String(error)}`));
  }
}

/** null if `text` is not what {@link MemberNotes} writes. */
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
