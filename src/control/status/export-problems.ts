/** Stalled exports of the change stream. Only the exporting node notices one, so the status asks all members. */

import { askMembers } from "../../fleet/member/ask-members.ts";
import type { Member } from "../../fleet/member/member.ts";
import * as wire from "../../foundation/encoding/wire.ts";
import { defineQuery } from "../../network/transport/call.ts";
import type { Changes } from "../../streams/changes/stream/changes.ts";

const PROBLEMS = defineQuery("node.export-problems", { response: wire.strings });

export class ExportProblems {
  /** Returns why this process cannot push to its collector, or null. */
  ofCollector: () => string | null = () => null;
  readonly #node: Member & { readonly changes: Changes };

  constructor(node: Member & { readonly changes: Changes }) {
    this.#node = node;
    node.calls.handle(PROBLEMS, () => this.own());
  }

  /** Returns one sentence for each stalled export of this node. */
  own(): readonly string[] {
    const { changes, nodeId } = this.#node;
    const stalled = `an export of the change stream from node ${nodeId} has stalled: its receiver takes no data`;
    return [this.ofCollector() ?? [], Array<string>(changes.stalledExports).fill(stalled)].flat();
  }

  /** Returns the problems of all members, without repetitions. */
  async gather(): Promise<readonly string[]> {
    const others = (await askMembers(this.#node, PROBLEMS, null)).flatMap(([, problems]) => problems);
    return [...new Set([...this.own(), ...others])];
  }
}
