/** The named Redis clients of the other members, for `CLIENT LIST`. Job queues find their workers by these names. */
import { SINCE } from "../base/cluster-version.ts";
import type { NodeId } from "../base/ids.ts";
import { askMembers } from "../contracts/ask-members.ts";
import type { Member } from "../contracts/member.ts";
import type { Rpc } from "../transport/rpc.ts";

const CALL = { method: "node.named-clients", needs: SINCE.namedClients };

export class MemberClients {
  readonly #node: Member;
  readonly #calls: Rpc;
  /** The lines of this node's named clients that `user` may see. Set by the process that runs the Redis server. */
  ofProcess: (user: string, type: string | null) => readonly string[] = () => [];

  constructor(node: Member, calls: Rpc) {
    this.#node = node;
    this.#calls = calls;
    calls.handle(CALL.method, (params) => {
      const [user, type] = Array.isArray(params) ? params : [];
      return typeof user === "string" ? this.ofProcess(user, typeof type === "string" ? type : null) : [];
    });
  }

  /** @see AdminApi.namedClients */
  async gather(
    user: string,
    type: string | null,
  ): Promise<readonly (readonly [NodeId, readonly string[]])[]> {
    const responses = await askMembers(this.#node, this.#calls, CALL, [user, type]);
    return responses.map(([node, lines]) => [node, Array.isArray(lines) ? lines.map(String) : []]);
  }
}
