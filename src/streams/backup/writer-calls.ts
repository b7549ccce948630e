/** The requests of any member to the node that writes the automatic backups, and that node's responses. */
import { SINCE } from "../../foundation/base/cluster-version.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import type { NodeId } from "../../foundation/base/ids.ts";
import type { Rpc } from "../../network/transport/rpc.ts";
import type { Archiver } from "./archive/archiver.ts";
import type { BackupNode } from "./cut.ts";
import { MemberRecords } from "./member-records.ts";

/** Takes a {@link WriterRequest}, and returns a {@link WriterResponse}. */
const METHOD_BACKUP = "node.backup";
/** Of release 0.3.0. The parameter says whether to flush. The result is the age of the backup, or null after a failure. */
const METHOD_BACKUP_AGE = "node.backup-age";

/** `final` is a `flush` that includes the caller's eventual records. `take-over` is a `full` in a location of another history. */
export type WriterRequest = "status" | "flush" | "final" | "full" | "take-over";

export interface WriterResponse {
  /** null: no restorable state is known. */
  readonly ageMs: number | null;
  readonly failure: string | null;
  /** `refused`: repeating the request cannot help. */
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
    calls.handle(METHOD_BACKUP, (request, from) => this.#respond(request, from.node));
    calls.handle(METHOD_BACKUP_AGE, async (flushes, from) => {
      const { outcome, ageMs } = await this.#respond(flushes === true ? "flush" : "status", from.node);
      return outcome === "done" ? ageMs : null;
    });
  }

  /** Rejects with a `CremaError` if `leader` does not respond or writes no backups, or a full backup fails. */
  async send(leader: NodeId, request: WriterRequest, timeoutMs: number): Promise<WriterResponse> {
    if (leader === this.#node.nodeId) return this.#respond(request, leader);
    const isOld =
      (this.#node.gossip.member(leader)?.meta.protocolMax ?? SINCE.backupClaims) < SINCE.backupClaims;
    if (!isOld || request === "full" || request === "take-over")
      return (await this.#calls.call(leader, METHOD_BACKUP, request, {
        timeoutMs,
        needs: SINCE.backupClaims,
      })) as WriterResponse;
    const options = { timeoutMs, needs: SINCE.restoreAtFounding };
    const ageMs = await this.#calls.call(leader, METHOD_BACKUP_AGE, request !== "status", options);
    if (typeof ageMs !== "number") throw notWriting(leader);
    return { ageMs: Math.max(0, ageMs), failure: null, outcome: "done" };
  }

  async #respond(request: unknown, from: NodeId): Promise<WriterResponse> {
    const { nodeId, clock } = this.#node;
    const archiver = this.#archiver();
    if (archiver === null) throw notWriting(nodeId);
    if (request === "full" || request === "take-over") await archiver.writeFull(request === "take-over");
    const records = request === "final" && from !== nodeId ? this.#records.of(from) : [];
    const hasFailed = (request === "flush" || request === "final") && !(await archiver.flush(records));
    const { asOfMs, failure } = archiver.health();
    const ageMs = asOfMs === null ? null : clock.nowMs() - asOfMs;
    if (!hasFailed) return { ageMs, failure, outcome: "done" };
    return { ageMs, failure, outcome: archiver.isRefused ? "refused" : "failed" };
  }
}

function notWriting(node: NodeId): CremaError {
  return new CremaError("CREMA_NOT_READY", `the system leader ${node} is not writing backups`, {
    retryable: true,
  });
}
