/** CLIENT KILL: closes connections, by address or by what they have in common. */
import type { Subcommand } from "../../../execution/commands/command-spec.ts";
import { SYNTAX_ERROR } from "../../../execution/commands/replies/error-text.ts";
import { integerForm } from "../../../execution/commands/replies/reply-forms.ts";
import { parseInteger } from "../../../execution/commands/shared/number-arguments.ts";
import type { Client, ClientServices } from "../client.ts";
import type { Request } from "../request.ts";
import { answerWhenDone } from "./cluster-wide.ts";

const TYPES = ["normal", "master", "replica", "slave", "pubsub"];

export const KILL: Subcommand<Request> = {
  arity: -3,
  usage:
    "KILL (<ip:port>|[ID <client-id>] [TYPE <type>] [USER <name>] [ADDR <ip:port>] [LADDR <ip:port>] [SKIPME (YES|NO)])",
  summary: "Close the connections that match all filters: those of this node or, with ID, of any member.",
  isAdmin: true,
  run(request) {
    const { args, client } = request;
    const { workers, admin, clients } = client.services;
    const filter = readFilter(client.services, args, client);
    if (typeof filter === "string") return request.refuse(filter);
    const { id } = filter;
    const isElsewhere = id !== null && !clients.has(id);
    const killed = closeAll(client.services, filter, client);
    const reply = (count: number): void => {
      if (args.length > 3) request.answer(integerForm, count);
      else if (count === 0) request.refuse("ERR No such client");
      else request.ok();
    };
    if (isElsewhere) answerWhenDone(request, admin.clients.kill(client.user.name, id, args), reply);
    else if (workers === null || id !== null) reply(killed);
    else
      void workers
        .ask("kill-clients", args)
        .then((others) => reply(others.reduce((sum, [, count]) => sum + count, killed)));
  },
};

/** Runs the command `args` of another worker or member. That process has checked it, but may know a user that this one does not. */
export function killMatching(services: ClientServices, args: readonly string[]): number {
  const filter = readFilter(services, args, null);
  return typeof filter === "string" ? 0 : closeAll(services, filter, null);
}

/** The caller gets its reply before its own connection closes. */
function closeAll({ clients }: ClientServices, { conditions }: Filter, caller: Client | null): number {
  const found = [...clients.values()].filter((other) => conditions.every((fits) => fits(other)));
  for (const client of found) {
    if (client === caller) client.connection.closeAfterReplies();
    else client.connection.destroy();
  }
  return found.length;
}

type Condition = (client: Client) => boolean;
type Filter = { readonly id: number | null; readonly conditions: readonly Condition[] };

/** Returns an error text for invalid options. */
function readFilter(
  services: ClientServices,
  args: readonly string[],
  client: Client | null,
): Filter | string {
  if (args.length === 3)
    return { id: null, conditions: [(other) => other.connection.remoteAddress === args[2]] };
  let wantedId: number | null = null;
  const conditions: Condition[] = [];
  let skipsMe = true;
  for (let at = 2; at < args.length; at += 2) {
    const value = args[at + 1];
    if (value === undefined) return SYNTAX_ERROR;
    switch (args[at]?.toLowerCase()) {
      case "id": {
        const id = parseInteger(value);
        if (id === null || id < 1) return "ERR client-id should be greater than 0";
        wantedId = Number(id);
        conditions.push((other) => other.id === Number(id));
        break;
      }
      case "type": {
        const type = value.toLowerCase();
        if (!TYPES.includes(type)) return `ERR Unknown client type '${value}'`;
        conditions.push((other) => other.type === (type === "slave" ? "replica" : type));
        break;
      }
      case "user":
        if (services.users.find(value) === undefined) return `ERR No such user '${value}'`;
        conditions.push(({ user }) => user.name === value);
        break;
      case "addr":
        conditions.push(({ connection }) => connection.remoteAddress === value);
        break;
      case "laddr":
        conditions.push(({ connection }) => connection.localAddress === value);
        break;
      case "skipme":
        if (!/^(?:yes|no)$/i.test(value)) return SYNTAX_ERROR;
        skipsMe = value.toLowerCase() === "yes";
        break;
      default:
        return SYNTAX_ERROR;
    }
  }
  if (skipsMe) conditions.push((other) => other !== client);
  return { id: wantedId, conditions };
}
