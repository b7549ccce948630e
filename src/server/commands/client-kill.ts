/** CLIENT KILL: closes connections, by address or by what they have in common. */
import type { Subcommand } from "../../commands/command-spec.ts";
import { SYNTAX_ERROR } from "../../commands/replies/error-text.ts";
import { integerForm } from "../../commands/replies/reply-forms.ts";
import { parseInteger } from "../../commands/shared/number-arguments.ts";
import type { Client } from "../client.ts";
import type { Request } from "../request.ts";
import type { RespServices } from "../resp-services.ts";

const TYPES = ["normal", "master", "replica", "slave", "pubsub"];

export const KILL: Subcommand<Request> = {
  arity: -3,
  usage:
    "KILL (<ip:port>|[ID <client-id>] [TYPE <type>] [USER <name>] [ADDR <ip:port>] [LADDR <ip:port>] [SKIPME (YES|NO)])",
  summary: "Close the connections of this node that match all filters.",
  isAdmin: true,
  run(request) {
    const { args, client } = request;
    const { workers } = client.services;
    const killed = killMatching(client.services, args, client);
    const reply = (count: number): void => {
      if (args.length > 3) request.answer(integerForm, count);
      else if (count === 0) request.refuse("ERR No such client");
      else request.ok();
    };
    if (typeof killed === "string") request.refuse(killed);
    else if (workers === null) reply(killed);
    else
      void workers
        .ask("kill-clients", args)
        .then((others) => reply(others.reduce((sum, [, count]) => sum + count, killed)));
  },
};

/** Closes the clients of this process that the command `args` names. Returns how many, or what is wrong. `asking`: null on another worker. */
export function killMatching(
  services: RespServices,
  args: readonly string[],
  asking: Client | null,
): number | string {
  const byAddress: Condition = ({ connection }) => connection.remoteAddress === args[2];
  const wanted = args.length === 3 ? [byAddress] : readOptions(services, args, asking);
  if (typeof wanted === "string") return wanted;
  const found = [...services.clients.values()].filter((other) => wanted.every((fits) => fits(other)));
  for (const other of found) close(other, asking);
  return found.length;
}

/** Who asks gets its answer first. */
function close(client: Client, asking: Client | null): void {
  if (client === asking) client.connection.closeAfterReplies();
  else client.connection.destroy();
}

type Condition = (client: Client) => boolean;

/** What has to hold of whoever is closed, or what is wrong with the options. */
function readOptions(
  services: RespServices,
  args: readonly string[],
  client: Client | null,
): readonly Condition[] | string {
  const conditions: Condition[] = [];
  let skipsMe = true;
  for (let at = 2; at < args.length; at += 2) {
    const value = args[at + 1];
    if (value === undefined) return SYNTAX_ERROR;
    switch (args[at]?.toLowerCase()) {
      case "id": {
        const id = parseInteger(value);
        if (id === null || id < 1) return "ERR client-id should be greater than 0";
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
  return skipsMe ? [...conditions, (other) => other !== client] : conditions;
}
