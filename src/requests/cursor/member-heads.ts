/** Gets the heads of all shards for a client, with one call to one member. The client changes the member if that cannot confirm them all. */
import { SINCE } from "../../foundation/base/cluster-version.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import type { NodeId } from "../../foundation/base/ids.ts";
import { WireError } from "../../foundation/encoding/wire-error.ts";
import type { Rpc } from "../../network/transport/rpc.ts";
import { type HeadSource, LogHeads, listOf, METHOD_HEADS, ROUND_MS_MAX, unpackHead } from "./log-heads.ts";

const CALL_TIMEOUT_MS = ROUND_MS_MAX + 1_000;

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
    try {
      const options = { timeoutMs: CALL_TIMEOUT_MS, needs: SINCE.logHeads };
      const response = await this.#deps.calls.call(member, METHOD_HEADS, null, options);
      const heads = new LogHeads(listOf(response).map(unpackHead));
      if (heads.covers(this.#deps.shardCount())) {
        this.#tried.clear();
        this.#proven = member;
      }
      return heads;
    } catch (error) {
      if (!(error instanceof CremaError || error instanceof WireError)) throw error;
      return new LogHeads();
    }
  }

  #nextMember(): NodeId | undefined {
    const members = this.#deps.members();
    if (members.every((member) => this.#tried.has(member))) this.#tried.clear();
    const untried = members.filter((member) => !this.#tried.has(member));
    return untried.find((member) => member === this.#proven) ?? untried[0];
  }
}
