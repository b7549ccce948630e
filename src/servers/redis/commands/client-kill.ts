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
  summary: "Close the connections that match all filters, on all members.",
  isAdmin: true,
  run(request) {
    const { args, client } = request;
    const filter = readFilter(client.services, args, client);
    if (typeof filter === "string") return request.refuse(filter);
    const killed = closeAll(client.services, filter, client);
    const reply = (count: number): void => {
      if (args.length > 3) request.answer(integerForm, count);
      else if (count === 0) request.refuse("ERR No such client");
      else request.ok();
    };
    if (filter.namesOne && killed > 0) return reply(killed);
    const elsewhere = client.services.admin.clients.kill(client.user.name, filter.id, args);
    answerWhenDone(request, elsewhere, (count) => reply(killed + count));
  },
};

/** Runs the command `args` of another member. That node has checked it, but may know a user that this one does not. */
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

interface Filter {
  readonly id: number | null;
  /** Whether an id or an address selects one connection. */
  readonly namesOne: boolean;
  readonly conditions: readonly Condition[];
}

/** Returns an error text for invalid options. */
function readFilter(
  services: ClientServices,
  args: readonly string[],
  client: Client | null,
): Filter | string {
  if (args.length === 3)
    return { id: null, namesOne: true, conditions: [(other) => other.connection.remoteAddress === args[2]] };
  let wantedId: number | null = null;
  let hasAddress = false;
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
        hasAddress = true;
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
  return { id: wantedId, namesOne: hasAddress || wantedId !== null, conditions };
}
