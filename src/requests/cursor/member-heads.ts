/** Gets the heads of all shards for a client, with one call to one member. The client changes the member if that cannot confirm them all. */

import type { NodeId } from "../../foundation/base/ids.ts";
import { noResponse } from "../../network/transport/call.ts";
import type { Rpc } from "../../network/transport/rpc.ts";
import { HEADS, type HeadSource, LogHeads } from "./log-heads.ts";

export interface MemberHeadsDeps {
  readonly calls: Pick<Rpc, "call">;
  /** Returns the members that may be asked, the preferred ones first. */
  members(): readonly NodeId[];
  shardCount(): number;
}

export class MemberHeads implements HeadSource {
  readonly #deps: MemberHeadsDeps;
  /** The members that were asked since the last complete response, or are being asked. */
  readonly #tried = new Set<NodeId>();
  /** The member that gave the last complete response. */
  #proven: NodeId | null = null;

  constructor(deps: MemberHeadsDeps) {
    this.#deps = deps;
  }

  async ask(): Promise<LogHeads> {
    const member = this.#nextMember();
    if (member === undefined) return new LogHeads();
    this.#tried.add(member);
    const response = await this.#deps.calls.call(member, HEADS, null).catch(noResponse);
    const heads = new LogHeads(response);
    if (response !== undefined && heads.covers(this.#deps.shardCount())) {
      this.#tried.clear();
      this.#proven = member;
    }
    return heads;
  }

  #nextMember(): NodeId | undefined {
    const members = this.#deps.members();
    if (members.every((member) => this.#tried.has(member))) this.#tried.clear();
    const untried = members.filter((member) => !this.#tried.has(member));
    return untried.find((member) => member === this.#proven) ?? untried[0];
  }
}
