import { CremaError } from "../../foundation/base/errors.ts";
import type { NodeId } from "../../foundation/base/ids.ts";
import type { Rpc } from "../../network/transport/rpc.ts";
import type { Member } from "./member.ts";

const CALL_TIMEOUT_MS = 800;

/**
 * Calls `method` on all other members, or `only` some, that are alive and speak the cluster version `needs`. Omits those that do not
 * respond in time.
 */
export async function askMembers(
  { nodeId: self, control, gossip }: Member,
  calls: Rpc,
  { method, needs }: { readonly method: string; readonly needs: number },
  params: unknown = null,
  only?: readonly NodeId[],
): Promise<readonly (readonly [NodeId, unknown])[]> {
  const responses = await Promise.all(
    (control.map?.members ?? []).map(async ({ nodeId }) => {
      const { state, meta } = gossip.member(nodeId) ?? {};
      if (nodeId === self || state !== "alive" || (meta?.protocolMax ?? 0) < needs) return [];
      if (only?.includes(nodeId) === false) return [];
      try {
        return [
          [nodeId, await calls.call(nodeId, method, params, { timeoutMs: CALL_TIMEOUT_MS, needs })] as const,
        ];
      } catch (error) {
        if (error instanceof CremaError) return [];
        throw error;
      }
    }),
  );
  return responses.flat();
}
