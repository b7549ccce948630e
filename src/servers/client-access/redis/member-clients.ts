/**
 * Runs `CLIENT` subcommands on the Redis connections of other members, which include the other workers of this machine. A client
 * id does not say where its connection is, so a command with an id first asks all members.
 *
 * @see docs/decisions/0067-sentinel.md
 */

import { askMembers } from "../../../fleet/member/ask-members.ts";
import type { Member } from "../../../fleet/member/member.ts";
import type { NodeId } from "../../../foundation/base/ids.ts";
import * as wire from "../../../foundation/encoding/wire.ts";
import { defineCall, defineQuery } from "../../../network/transport/call.ts";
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

const LIST = defineQuery("node.named-clients", {
  request: wire.row({
    user: wire.string,
    type: wire.nullable(wire.string),
    ids: wire.nullable(wire.list(wire.number)),
  }),
  response: wire.strings,
});
const FIND = defineQuery("node.find-client", {
  request: wire.number,
  response: wire.flag,
});
const MONITOR = defineCall("node.monitor", {
  request: wire.tuple(wire.string, wire.number),
  response: wire.nullable(wire.row({ from: wire.natural, lines: wire.strings })),
});
/** The request is the user, the id of the client, and a {@link ClientCommand}. */
const COMMAND = defineCall("node.client-command", {
  request: wire.tuple(
    wire.string,
    wire.number,
    wire.oneOf(["kill", "unblock", "tracking"]),
    wire.unchecked(),
  ),
  response: wire.unchecked<number | boolean>(),
});

/** A subcommand of `CLIENT`, and its argument. */
type ClientCommand =
  | readonly ["kill", args: readonly string[]]
  | readonly ["unblock", error: string | null]
  | readonly ["tracking", keys: readonly string[] | null];

export class MemberClients implements MemberClientsApi {
  readonly #node: Member;
  readonly #pause: ClusterPause;
  /** Set by the process that runs the Redis server. */
  served: () => ServedClientsApi | null = () => null;

  constructor(node: PausingMember) {
    this.#node = node;
    this.#pause = new ClusterPause(node, () => this.served());
    node.calls.handle(FIND, (id) => this.served()?.has(id) === true);
    node.calls.handle(LIST, ({ user, ...filter }) => this.#servedFor(user, "list")?.lines(filter) ?? []);
    node.calls.handle(MONITOR, ([user, id]) => {
      const served = this.served();
      return served === null ? { from: 1, lines: [] } : served.monitor(user, id);
    });
    node.calls.handle(COMMAND, (params, from) => this.#serve(params, from.node));
    node.links.addCloseListener(({ terms, remote }) => {
      if (terms.incoming) this.served()?.linkLost(remote.node);
    });
  }

  async list(user: string, { type, ids }: ClientFilter): ReturnType<MemberClientsApi["list"]> {
    const responses = await askMembers(this.#node, LIST, { user, type, ids });
    return responses.map(([node, lines]) => [node, lines.map((line) => `${line} crema-node=${node}`)]);
  }

  async kill(user: string, id: number | null, args: readonly string[]): Promise<number> {
    const { control, gossip, nodeId: self } = this.#node;
    const isRunning = (node: NodeId): boolean =>
      ["alive", "suspect"].includes(gossip.member(node)?.state ?? "");
    const members =
      id === null
        ? (control.map?.members ?? [])
            .map(({ nodeId }) => nodeId)
            .filter((node) => node !== self && isRunning(node))
        : [(await this.#ownerOf(id)) ?? []].flat();
    const counts = await Promise.all(members.map((node) => this.#call(node, user, id ?? 0, ["kill", args])));
    return counts.reduce((sum: number, count) => sum + Number(count), 0);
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

  monitor(user: string, id: number): ReturnType<MemberClientsApi["monitor"]> {
    return askMembers(this.#node, MONITOR, [user, id]);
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
    const responses = await askMembers(this.#node, FIND, id);
    return responses.find(([, isThere]) => isThere)?.[0] ?? null;
  }

  #call(owner: NodeId, user: string, id: number, command: ClientCommand): Promise<unknown> {
    const options = { timeoutMs: this.#node.options.requestTimeoutMs };
    return this.#node.calls.call(owner, COMMAND, [user, id, ...command], options);
  }

  #serve(
    [user, id, subcommand, argument]: wire.ValueOf<typeof COMMAND.request>,
    from: NodeId,
  ): number | boolean | Promise<boolean> {
    const served = this.#servedFor(user, subcommand);
    if (served === null) return false;
    if (subcommand === "kill") return served.kill(wire.strings.decode(argument));
    if (subcommand === "unblock") return served.unblock(id, wire.nullable(wire.string).decode(argument));
    return served.invalidate(id, wire.nullable(wire.strings).decode(argument), from);
  }

  #servedFor(user: string, subcommand: string): ServedClientsApi | null {
    const served = this.served();
    return served?.permits(user, subcommand) === true ? served : null;
  }
}
