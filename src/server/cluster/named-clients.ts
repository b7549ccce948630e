/** How the named clients of one node appear in the `CLIENT LIST` of another. */
import type { NodeId } from "../../base/ids.ts";
import type { RespServices } from "../resp-services.ts";

/** Of one node's lines. */
const BYTES_MAX = 4 * 1024 * 1024;
/** Far more than the connections that one process ever accepts. */
const IDS_PER_NODE = 2 ** 36;

/** Nothing, unless `userName` may list clients on this node too: users can differ between nodes. `type`: as in `CLIENT LIST TYPE`; null: any. */
export function namedClientLines(
  { clients, users }: RespServices,
  userName: string,
  type: string | null,
): readonly string[] {
  const user = users.find(userName);
  if (user?.isOn !== true || !user.mayRun("client", "list")) return [];
  const lines: string[] = [];
  let bytes = 0;
  for (const client of clients.values()) {
    if (client.name === "" || (type !== null && client.type !== type)) continue;
    const line = client.describe();
    bytes += line.length;
    if (bytes > BYTES_MAX) break;
    lines.push(line);
  }
  return lines;
}

/** Moves the id into a range of its node, so that `CLIENT KILL ID` with it cannot hit a client of this one. */
export function foreignClientLine(node: NodeId, line: string): string {
  const base = (Number.parseInt(node.slice(0, 4), 16) + 1) * IDS_PER_NODE;
  return `${line.replace(/^id=(\d+)/, (_, id) => `id=${base + Number(id)}`)} crema-node=${node}`;
}
