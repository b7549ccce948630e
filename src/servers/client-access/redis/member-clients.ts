/**
 * Runs `CLIENT` subcommands on the Redis connections of other members, which include the other workers of this machine. A client
 * id does not say where its connection is, so each command first asks all members.
 *
 * @see docs/decisions/0067-sentinel.md
 */

import { askMembers } from "../../../fleet/member/ask-members.ts";
import type { Member } from "../../../fleet/member/member.ts";
import { SINCE } from "../../../foundation/base/cluster-version.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import type { NodeId } from "../../../foundation/base/ids.ts";
import type { Rpc } from "../../../network/transport/rpc.ts";
import type {
  ClientFilter,
  Invalidate,
  MemberClientsApi,
  PauseMode,
  Redirection,
  ServedClientsApi,
} from "../../admin/member-clients-api.ts";
import { ClusterPause, type PausingMember } from "./cluster-pause.ts";
import { InvalidationRelay } from "./invalidation-relay.ts";

const LIST = { method: "node.named-clients", needs: SINCE.namedClients };
const FIND = { method: "node.find-client", needs: SINCE.clusterClientIds };
const COMMAND = { method: "node.client-command", needs: SINCE.clusterClientIds };

/** Releases before 0.5.0 number their clients from 1 on each node, so their ids stay below this value. */
const OLD_IDS_PER_NODE = 2 ** 36;

/** A subcommand of `CLIENT`, and its argument. */
type ClientCommand =
  | readonly ["kill", args: readonly string[]]
  | readonly ["unblock", error: string | null]
  | readonly ["tracking", keys: readonly string[] | null];

export class MemberClients implements MemberClientsApi {
  readonly #node: Member;
  readonly #calls: Rpc;
  readonly #pause: ClusterPause;
  /** Set by the process that runs the Redis server. */
  served: () => ServedClientsApi | null = () => null;

  constructor(node: PausingMember, calls: Rpc) {
    this.#node = node;
    this.#calls = calls;
    this.#pause = new ClusterPause(node, calls, () => this.served());
    calls.handle(FIND.method, (id) => typeof id === "number" && this.served()?.has(id) === true);
    calls.handle(LIST.method, (params) => {
      const [user, type, ids] = Array.isArray(params) ? params : [];
      const filter = { type: typeof type === "string" ? type : null, ids: Array.isArray(ids) ? ids : null };
      return this.#servedFor(user, "list")?.lines(filter) ?? [];
    });
    calls.handle(COMMAND.method, (params, from) => this.#serve(params, from.node));
    node.links.addCloseListener(({ terms, remote }) => {
      if (terms.incoming) this.served()?.linkLost(remote.node);
    });
  }

  async list(user: string, { type, ids }: ClientFilter): ReturnType<MemberClientsApi["list"]> {
    // An older member would ignore the ids.
    const call = ids === null ? LIST : { ...LIST, needs: SINCE.clusterClientIds };
    const responses = await askMembers(this.#node, this.#calls, call, [user, type, ids]);
    return responses.map(([node, lines]) => [
      node,
      Array.isArray(lines) ? lines.map((line) => foreignLine(node, String(line))) : [],
    ]);
  }

  async kill(user: string, id: number, args: readonly string[]): Promise<number> {
    const owner = await this.#ownerOf(id);
    return owner === null ? 0 : Number(await this.#call(owner, user, id, ["kill", args]));
  }

  async unblock(user: string, id: number, error: string | null): Promise<boolean> {
    const owner = await this.#ownerOf(id);
    return owner !== null && (await this.#call(owner, user, id, ["unblock", error])) === true;
  }

  pause(mode: PauseMode, forMs: number, clientAddress: string): Promise<void> {
    return this.#pause.begin(mode, forMs, clientAddress);
  }

  unpause(): Promise<void> {
    return this.#pause.end();
  }

  mapChanged(): void {
    this.#pause.apply();
  }

  async redirect(user: string, id: number, redirection: Redirection): Promise<Invalidate | null> {
    const owner = await this.#ownerOf(id);
    if (owner === null) return null;
    const { clock, gossip, lifecycle } = this.#node;
    const send = async (keys: readonly string[] | null): Promise<boolean> =>
      (await this.#call(owner, user, id, ["tracking", keys])) === true;
    // The first call tells the owner that its client depends on this member.
    if (!(await send([]))) return null;
    const mayReturn = (): boolean =>
      !lifecycle.isClosed && ["alive", "suspect"].includes(gossip.member(owner)?.state ?? "dead");
    const relay = new InvalidationRelay({ ...redirection, clock, send, mayReturn });
    return (keys) => relay.invalidate(keys);
  }

  async #ownerOf(id: number): Promise<NodeId | null> {
    const responses = await askMembers(this.#node, this.#calls, FIND, id);
    return responses.find(([, isThere]) => isThere === true)?.[0] ?? null;
  }

  #call(owner: NodeId, user: string, id: number, command: ClientCommand): Promise<unknown> {
    const options = { timeoutMs: this.#node.options.requestTimeoutMs, needs: COMMAND.needs };
    return this.#calls.call(owner, COMMAND.method, [user, id, ...command], options);
  }

  #serve(params: unknown, from: NodeId): number | boolean | Promise<boolean> {
    const [user, id, subcommand, argument] = Array.isArray(params) ? params : [];
    const served = this.#servedFor(user, String(subcommand));
    const texts = Array.isArray(argument) ? argument.map(String) : null;
    if (served === null) return false;
    if (subcommand === "kill" && texts !== null) return served.kill(texts);
    if (subcommand === "unblock")
      return served.unblock(Number(id), argument === null ? null : String(argument));
    if (subcommand === "tracking") return served.invalidate(Number(id), texts, from);
    throw new CremaError("CREMA_PROTOCOL", "malformed command for a Redis client");
  }

  #servedFor(user: unknown, subcommand: string): ServedClientsApi | null {
    const served = this.served();
    return typeof user === "string" && served?.permits(user, subcommand) === true ? served : null;
  }
}

/**
 * Adds the node's id to a `CLIENT LIST` line of another member. Client ids of older releases are unique only per node, so they
 * are moved into a range that is derived from the node's id.
 */
function foreignLine(node: NodeId, line: string): string {
  const base = (Number.parseInt(node.slice(0, 4), 16) + 1) * OLD_IDS_PER_NODE;
  const moved = (id: number): number => (id < OLD_IDS_PER_NODE ? base + id : id);
  return `${line.replace(/^id=(\d+)/, (_, id) => `id=${moved(Number(id))}`)} crema-node=${node}`;
}
