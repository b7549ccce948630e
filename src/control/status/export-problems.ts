/** Stalled exports of the change stream. Only the exporting node notices one, so the status asks all members. */

import { askMembers } from "../../fleet/member/ask-members.ts";
import type { Member } from "../../fleet/member/member.ts";
import { SINCE } from "../../foundation/base/cluster-version.ts";
import type { Rpc } from "../../network/transport/rpc.ts";
import type { Changes } from "../../streams/changes/stream/changes.ts";

const CALL = Object.freeze({ method: "node.export-problems", needs: SINCE.backupClaims });

export class ExportProblems {
  /** Why this process cannot push to its collector, or null. */
  ofCollector: () => string | null = () => null;
  readonly #node: Member & { readonly changes: Changes };
  readonly #calls: Rpc;

  constructor(node: Member & { readonly changes: Changes }, calls: Rpc) {
    this.#node = node;
    this.#calls = calls;
    calls.handle(CALL.method, () => this.own());
  }

  /** One sentence for each stalled export of this node. */
  own(): readonly string[] {
    const { changes, nodeId } = this.#node;
    const stalled = `an export of the change stream from node ${nodeId} has stalled: its receiver takes no data`;
    return [this.ofCollector() ?? [], Array<string>(changes.stalledExports).fill(stalled)].flat();
  }

  /** Of all members, without repetitions. */
  async gather(): Promise<readonly string[]> {
    const others = (await askMembers(this.#node, this.#calls, CALL)).flatMap(([, problems]) => problems);
    return [...new Set([...this.own(), ...others.filter((problem) => typeof problem === "string")])];
  }
}
