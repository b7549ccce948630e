/** The requests of any member to the node that writes the automatic backups, and that node's responses. */

import type { Address } from "../../foundation/base/address.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import type { NodeId } from "../../foundation/base/ids.ts";
import * as wire from "../../foundation/encoding/wire.ts";
import { defineCall } from "../../network/transport/call.ts";
import type { Identity } from "../../network/transport/format/handshake-codec.ts";
import type { Rpc } from "../../network/transport/rpc.ts";
import type { Archiver } from "./archive/archiver.ts";
import type { BackupNode } from "./cut.ts";
import { MemberRecords } from "./member-records.ts";

const BACKUP = defineCall("node.backup", {
  request: wire.oneOf(["status", "flush", "final", "full", "take-over"], "status"),
  response: wire.record({
    ageMs: wire.nullable(wire.number),
    failure: wire.nullable(wire.string),
    isWriting: wire.optional(wire.flag),
    outcome: wire.oneOf(["done", "failed", "refused"]),
  }),
});

/** `final` is a `flush` that includes the caller's eventual records. `take-over` is a `full` in a location of another history. */
export type WriterRequest = "status" | "flush" | "final" | "full" | "take-over";

export interface WriterResponse {
  /** The age of the backup, or null if no restorable state is known. */
  readonly ageMs: number | null;
  readonly failure: string | null;
  /** @see Archiver.isWriting */
  readonly isWriting?: boolean;
  /** The outcome is `refused` if repeating the request cannot help. */
  readonly outcome: "done" | "failed" | "refused";
}

export class WriterCalls {
  readonly #node: BackupNode;
  readonly #calls: Rpc;
  readonly #archiver: () => Archiver | null;
  readonly #records: MemberRecords;

  constructor(node: BackupNode, calls: Rpc, archiver: () => Archiver | null) {
    this.#node = node;
    this.#calls = calls;
    this.#archiver = archiver;
    this.#records = new MemberRecords(node.eventual.replica, calls);
    calls.handle(BACKUP, (request, from) => this.#respond(request, from));
  }

  /** Sends a request to the writer. Rejects with a `CremaError` if `leader` does not respond or writes no backups, or a full backup fails. */
  async send(leader: NodeId, request: WriterRequest, timeoutMs: number): Promise<WriterResponse> {
    if (leader === this.#node.nodeId) return this.#respond(request, null);
    return this.#calls.call(leader, BACKUP, request, { timeoutMs });
  }

  /** `from` is null for a request of this node. */
  async #respond(request: WriterRequest, from: Identity | null): Promise<WriterResponse> {
    const { nodeId, clock } = this.#node;
    const archiver = this.#archiver();
    if (archiver === null)
      throw new CremaError("CREMA_NOT_READY", `the system leader ${nodeId} is not writing backups`, {
        retryable: true,
      });
    if (request === "full" || request === "take-over") await archiver.writeFull(request === "take-over");
    const records = request === "final" && from !== null ? this.#records.of(() => this.#targetOf(from)) : [];
    const hasFailed = (request === "flush" || request === "final") && !(await archiver.flush(records));
    const { asOfMs, failure } = archiver.health();
    const ageMs = asOfMs === null ? null : clock.nowMs() - asOfMs;
    if (!hasFailed) return { ageMs, failure, isWriting: archiver.isWriting, outcome: "done" };
    return { ageMs, failure, outcome: archiver.isRefused ? "refused" : "failed" };
  }

  /** A member has no link once it is removed, which may happen during its final backup. */
  #targetOf({ node, address }: Identity): NodeId | Address {
    return this.#node.links.addressOf(node) === null ? address : node;
  }
}
