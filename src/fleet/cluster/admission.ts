/**
 * How a node becomes a member: it asks any member, which has the map changed and answers the map that lists it.
 */

import { type Address, formatAddress } from "../../foundation/base/address.ts";
import {
  CLUSTER_VERSION_FIRST,
  CLUSTER_VERSION_MIN,
  type ClusterVersion,
} from "../../foundation/base/cluster-version.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import type { BootNonce, NodeId } from "../../foundation/base/ids.ts";
import { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import { ByteWriter } from "../../foundation/encoding/byte-writer.ts";
import * as wire from "../../foundation/encoding/wire.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import { defineCall } from "../../network/transport/call.ts";
import type { Identity } from "../../network/transport/format/handshake-codec.ts";
import { errorOfObjection, NOT_RAISED_YET, tooOld } from "../../network/transport/handshake.ts";
import type { PeerLinks } from "../../network/transport/peer-links.ts";
import type { Rpc } from "../../network/transport/rpc.ts";
import {
  decodeMap,
  encodeMap,
  readBoots,
  readIdentity,
  withMachineName,
  withWorker,
  writeBoots,
  writeIdentity,
  writeWorker,
} from "./cluster-codec.ts";
import { type ClusterMap, findMember, type MemberIdentity } from "./cluster-map.ts";
import type { MapStore } from "./map-store.ts";
import { acceptsState } from "./recovery/timeline.ts";
import type { SystemGroup } from "./system-group.ts";

const TIMEOUT_MS = 5_000;
/** A node of any release gets an answer, which names the release that it needs. */
const JOIN = defineCall("cluster.join", {
  since: CLUSTER_VERSION_FIRST,
  request: wire.bytes,
  response: wire.bytes,
  isRepeatable: true,
  timeoutMs: TIMEOUT_MS,
});
/** Early enough for the response to arrive within {@link TIMEOUT_MS}. */
const EXPLAIN_AFTER_MS = 4_000;
/** How often the map is looked at while it has not arrived. */
const POLL_MS = 10;

export interface AdmissionParts {
  readonly calls: Rpc;
  readonly links: PeerLinks;
  readonly clock: Clock;
  readonly store: MapStore;
  readonly system: SystemGroup;
  readonly version: ClusterVersion;
  /** Why nobody may join through this node, for people; null when everybody may. */
  readonly refusal: (applicant: MemberIdentity) => string | null;
  /** The cause and the remedy if the system group has lost its majority; else null. */
  readonly lostMajority: () => string | null;
}

export class Admission {
  /** Applicants that this node has accepted, and that its map may not list yet. */
  pending = 0;
  readonly #parts: AdmissionParts;

  constructor(parts: AdmissionParts) {
    this.#parts = parts;
    parts.calls.handle(JOIN, (params, from, _timeoutMs, _login, speaks) => {
      this.#refuseTooOld(from, speaks);
      const reader = new ByteReader(params);
      const plain = readIdentity(reader);
      const formerBoots = readBoots(reader);
      const unnamed = reader.remaining > 0 ? withWorker(reader, plain) : plain;
      const identity = reader.remaining > 0 ? withMachineName(reader, unnamed) : unnamed;
      reader.expectEnd();
      const { map } = parts.store;
      if (map !== null && from.clusterId !== null && !acceptsState(map, from.node, from.timeline))
        throw new CremaError("CREMA_REMOVED", `a recovery has superseded the state of node ${from.node}`);
      return this.#admit(identity, formerBoots, speaks);
    });
  }

  /** Asks the node at `address` to have `identity`, who had `formerBoots`, admitted; answers the map that lists it. */
  async ask(
    address: Address,
    identity: MemberIdentity,
    formerBoots: readonly BootNonce[],
  ): Promise<ClusterMap> {
    const { worker, machineName } = identity;
    const writer = new ByteWriter(128);
    writeIdentity(writer, identity);
    writeBoots(writer, formerBoots);
    if (worker !== undefined || machineName !== undefined) writeWorker(writer, identity);
    if (machineName !== undefined) writer.utf8(machineName);
    return decodeMap(
      await this.#parts.calls.call(address, JOIN, writer.take(), { needs: CLUSTER_VERSION_MIN }),
    );
  }

  /**
   * Has `member` added to the map, whose program speaks cluster versions up to `speaks`; answers the version that lists it.
   * CREMA_REMOVED, CREMA_ID_CONFLICT, CREMA_PROTOCOL.
   */
  async add(member: MemberIdentity, formerBoots: readonly BootNonce[], speaks: number): Promise<number> {
    const { system, version } = this.#parts;
    if (version.isOutdated) throw errorOfObjection(NOT_RAISED_YET);
    // No more than is in force: an older member would have to read it.
    const proved = Math.min(speaks, version.current);
    const command = { type: "add-member", member, formerBoots, speaks: proved } as const;
    const result = await system.propose(command, TIMEOUT_MS);
    if (result.type === "applied") return result.version;
    if (result.reason === "too-old" && proved < speaks) {
      const message = "the cluster version was just raised; try again";
      throw new CremaError("CREMA_NOT_READY", message, { retryable: true });
    }
    const codes = { removed: "CREMA_REMOVED", "too-old": "CREMA_PROTOCOL" } as const;
    const code = result.reason in codes ? codes[result.reason as keyof typeof codes] : "CREMA_ID_CONFLICT";
    throw new CremaError(code, result.message);
  }

  /** Said before anything is proposed, and in words that its log can show. The map machine would refuse it as well. */
  #refuseTooOld(from: Identity, speaks: number): void {
    const { links, version } = this.#parts;
    if (speaks >= version.current) return;
    const { code, message } = tooOld(formatAddress(from.address), speaks, version.current);
    links.onTooOld(from, message);
    throw new CremaError(code, message);
  }

  async #admit(
    member: MemberIdentity,
    formerBoots: readonly BootNonce[],
    speaks: number,
  ): Promise<Uint8Array> {
    const { store, links } = this.#parts;
    if (store.map === null) {
      throw new CremaError("CREMA_NOT_READY", "this node has not joined a cluster yet", { retryable: true });
    }
    const refusal = this.#parts.refusal(member);
    if (refusal !== null) throw new CremaError("CREMA_NOT_READY", refusal, { retryable: true });
    links.setPeer(member.nodeId, member.address);
    this.pending++;
    try {
      return await this.#mapListing(
        member.nodeId,
        await this.#explained(this.add(member, formerBoots, speaks)),
      );
    } finally {
      this.pending--;
    }
  }

  /** As `adding`, but reports a lost majority, which the joining node would otherwise see only as a timeout. */
  #explained(adding: Promise<number>): Promise<number> {
    const { clock, lostMajority } = this.#parts;
    return new Promise((resolve, reject) => {
      const timer = clock.setTimer(EXPLAIN_AFTER_MS, () => {
        const reason = lostMajority();
        if (reason !== null) reject(new CremaError("CREMA_NOT_READY", reason, { retryable: true }));
      });
      void adding.then(resolve, reject).finally(() => timer.cancel());
    });
  }

  /** This node's map, once it has reached `version` and lists `node`. */
  #mapListing(node: NodeId, version: number): Promise<Uint8Array> {
    const { store, clock } = this.#parts;
    const deadlineMs = clock.nowMs() + TIMEOUT_MS;
    return new Promise((resolve, reject) => {
      const check = (): void => {
        const { map } = store;
        if (map !== null && map.version >= version && findMember(map, node) !== null) {
          resolve(encodeMap(map));
        } else if (clock.nowMs() > deadlineMs) {
          reject(
            new CremaError("CREMA_TIMEOUT", "this node has not received the new cluster map", {
              retryable: true,
            }),
          );
        } else {
          clock.setTimer(POLL_MS, check);
        }
      };
      check();
    });
  }
}
