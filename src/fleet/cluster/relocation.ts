/**
 * Has the cluster map say where this node is, after its address or its machine has changed, and whether it is slow.
 * It keeps telling until the map does: when all machines
 * have moved there is no majority at first, and the members find each other by gossip before the map can change.
 */

import { sameAddress } from "../../foundation/base/address.ts";
import { RETRY_MS } from "../../foundation/base/backoff.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import { type Clock, sleep } from "../../foundation/ports/clock.ts";
import { findMember } from "./cluster-map.ts";
import type { ControlPlane } from "./control-plane.ts";
import { leadershipFlags } from "./leadership-flags.ts";

const ATTEMPT_MS = 5_000;

export interface RelocationParts {
  readonly control: ControlPlane;
  readonly clock: Clock;
}

export class Relocation {
  readonly #parts: RelocationParts;
  #telling = false;
  #closed = false;

  constructor(parts: RelocationParts) {
    this.#parts = parts;
  }

  /** Begins, if the map has this life of the node with another address or weight. Goes on if it is at it already. */
  look(): void {
    if (!this.#telling && this.#isBehind) void this.#tell();
  }

  close(): void {
    this.#closed = true;
  }

  get #isBehind(): boolean {
    const { map } = this.#parts.control;
    const identity = this.#parts.control.identity;
    const { nodeId, boot, address, worker } = identity;
    const member = map === null ? null : findMember(map, nodeId);
    if (member?.boot !== boot) return false;
    if (member.machineName !== identity.machineName) return true;
    if (leadershipFlags(member) !== leadershipFlags(identity) || member.weight !== identity.weight)
      return true;
    return !sameAddress(member.address, address) || member.worker?.machine !== worker?.machine;
  }

  async #tell(): Promise<void> {
    const { control, clock } = this.#parts;
    this.#telling = true;
    while (!this.#closed && this.#isBehind) {
      try {
        await control.updateIdentity(ATTEMPT_MS);
      } catch (error) {
        if (!(error instanceof CremaError)) throw error;
      }
      // The map that says so is on its way here.
      await sleep(clock, RETRY_MS.map);
    }
    this.#telling = false;
  }
}
