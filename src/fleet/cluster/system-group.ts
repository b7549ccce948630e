/**
 * This node's access to the system group: proposing map commands, here if this node leads it, else by one call to the
 * node that does.
 */

import type { MultiRaft } from "../../consensus/host/multi-raft.ts";
import type { RaftGroup } from "../../consensus/host/raft-group.ts";
import { RETRY_MS } from "../../foundation/base/backoff.ts";
import type { ClusterVersion } from "../../foundation/base/cluster-version.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import { type NodeId, SYSTEM_GROUP } from "../../foundation/base/ids.ts";
import { ByteWriter } from "../../foundation/encoding/byte-writer.ts";
import * as wire from "../../foundation/encoding/wire.ts";
import { type Clock, sleep } from "../../foundation/ports/clock.ts";
import { defineCall, mayRepeat } from "../../network/transport/call.ts";
import { errorOfObjection, NOT_RAISED_YET } from "../../network/transport/handshake.ts";
import type { Rpc } from "../../network/transport/rpc.ts";
import { decodeMapCommand, encodeMapCommand, versionOf } from "./cluster-codec.ts";
import type { MapCommand, MapRefusal, MapResult } from "./map-command.ts";

const PROPOSE = defineCall("cluster.propose", {
  request: wire.mapped(wire.bytes, decodeMapCommand, encodeMapCommand),
  response: wire.union(
    "type",
    {},
    {
      applied: { version: wire.natural },
      refused: { reason: wire.unchecked<MapRefusal>(), message: wire.string },
    },
  ),
  isRepeatable: true,
});

export interface SystemGroupParts {
  readonly self: NodeId;
  readonly groups: MultiRaft;
  readonly calls: Rpc;
  readonly clock: Clock;
  readonly version: ClusterVersion;
  /** Who may lead, the likeliest first. */
  readonly candidates: () => readonly NodeId[];
}

export class SystemGroup {
  readonly #parts: SystemGroupParts;
  readonly #writer = new ByteWriter(1_024);

  constructor(parts: SystemGroupParts) {
    this.#parts = parts;
    parts.calls.handle(PROPOSE, (command) => this.proposeHere(command));
  }

  get group(): RaftGroup<MapResult> | undefined {
    return this.#parts.groups.get(SYSTEM_GROUP) as RaftGroup<MapResult> | undefined;
  }

  get isLeader(): boolean {
    return this.group?.isReadyLeader === true;
  }

  /**
   * Commits `command` and answers its result. Every map command is idempotent, so an attempt whose fate is unknown is
   * simply made again. Fails with CREMA_NO_LEADER when the deadline passes first, ambiguously if any attempt was.
   */
  async propose(command: MapCommand, timeoutMs: number): Promise<MapResult> {
    const { clock, calls, self } = this.#parts;
    const deadlineMs = clock.nowMs() + timeoutMs;
    let last: unknown = null;
    let ambiguous = false;
    for (let attempt = 0; clock.nowMs() < deadlineMs; attempt++) {
      try {
        if (this.group?.isLeader === true) return await this.proposeHere(command);
        const others = this.#parts.candidates().filter((node) => node !== self);
        const target = others[attempt % Math.max(1, others.length)];
        if (target !== undefined) {
          const left = Math.min(PROPOSE.timeoutMs, Math.max(1, deadlineMs - clock.nowMs()));
          return await calls.call(target, PROPOSE, command, { timeoutMs: left, needs: versionOf(command) });
        }
      } catch (error) {
        if (!mayRepeat(PROPOSE, error)) throw error;
        last = error;
        ambiguous ||= error.ambiguous;
      }
      await sleep(clock, RETRY_MS.urgent);
    }
    throw new CremaError("CREMA_NO_LEADER", "the system group has no reachable leader", {
      retryable: true,
      ambiguous,
      cause: last,
    });
  }

  /** Commits `command` if this node leads; CREMA_NOT_LEADER otherwise. */
  proposeHere(command: MapCommand): Promise<MapResult> {
    const { group } = this;
    return new Promise((resolve, reject) => {
      if (group === undefined) {
        reject(notLeader());
        return;
      }
      // A map of an old version cannot hold all that today's commands put into it.
      if (this.#parts.version.isOutdated && command.type !== "raise-cluster-version") {
        reject(errorOfObjection(NOT_RAISED_YET));
        return;
      }
      this.#writer.reset();
      this.#writer.bytes(encodeMapCommand(command));
      group.submit(this.#writer.view(), {
        answered: resolve,
        dropped: (why) => reject(notLeader(why)),
      });
    });
  }
}

function notLeader(why = "not-leader"): CremaError {
  return new CremaError("CREMA_NOT_LEADER", `this node does not lead the system group (${why})`, {
    retryable: true,
    ambiguous: why === "unknown",
  });
}
