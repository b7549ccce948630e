import type { NodeId } from "../../foundation/base/ids.ts";
import { type CallSpec, noResponse } from "../../network/transport/call.ts";
import type { Member } from "./member.ts";

/** Calls all other members, or `only` some, that are alive. Omits those whose call fails. */
export async function askMembers<Request, Response>(
  { nodeId: self, control, gossip, calls }: Member,
  spec: CallSpec<Request, Response>,
  request: NoInfer<Request>,
  only?: readonly NodeId[],
): Promise<readonly (readonly [NodeId, Response])[]> {
  const responses = await Promise.all(
    (control.map?.members ?? []).map(async ({ nodeId }) => {
      if (nodeId === self || gossip.member(nodeId)?.state !== "alive") return [];
      if (only?.includes(nodeId) === false) return [];
      const response = await calls.call(nodeId, spec, request).catch(noResponse);
      return response === undefined ? [] : [[nodeId, response] as const];
    }),
  );
  return responses.flat();
}
