/** CLIENT PAUSE and CLIENT UNPAUSE, and the requests that a pause holds back. */
import { SINCE } from "../../base/cluster-version.ts";
import type { Subcommand } from "../../commands/command-spec.ts";
import { needsRelease } from "../../commands/replies/error-text.ts";
import { parseInteger } from "../../commands/shared/number-arguments.ts";
import { findSubcommand } from "../../commands/subcommands.ts";
import { readHeader } from "../../scripts/shebang.ts";
import { denialOf, isWellFormed } from "../access-check.ts";
import type { Client } from "../client.ts";
import type { ServerCommand } from "../command-table.ts";
import type { Request } from "../request.ts";
import { answerWhenDone } from "./cluster-wide.ts";

/** Redis treats these as writes during a pause, because it may send them to its replicas. */
const REPLICATED_COMMANDS: ReadonlySet<string> = new Set(["publish", "spublish", "pfcount"]);

export const PAUSE: Subcommand<Request> = {
  arity: -3,
  usage: "PAUSE <timeout> [WRITE|ALL]",
  summary: "Hold back all commands, or only writes, on every node for <timeout> milliseconds.",
  isAdmin: true,
  run(request) {
    const { client, args } = request;
    const mode = args[3]?.toLowerCase() ?? "all";
    const forMs = parseInteger(request.arg(2));
    if (args.length > 4)
      request.refuse(
        `ERR unknown subcommand or wrong number of arguments for '${args[1]}'. Try CLIENT HELP.`,
      );
    else if (mode !== "all" && mode !== "write") request.refuse("ERR CLIENT PAUSE mode must be WRITE or ALL");
    else if (forMs === null) request.refuse("ERR timeout is not an integer or out of range");
    else if (forMs < 0) request.refuse("ERR timeout is negative");
    else if (forMs > Number.MAX_SAFE_INTEGER) request.refuse("ERR timeout is out of range");
    else if (!client.shardApi.allows(SINCE.clientPause))
      request.refuse(needsRelease("this command needs", SINCE.clientPause));
    else {
      client.runningPauses++;
      const paused = client.services.admin.clients
        .pause(mode, Number(forMs))
        .finally(() => client.runningPauses--);
      answerWhenDone(request, paused, () => request.ok());
    }
  },
};

export const UNPAUSE: Subcommand<Request> = {
  arity: 2,
  usage: "UNPAUSE",
  summary: "End the pause on every node.",
  isAdmin: true,
  run(request) {
    const { shardApi, admin } = request.client.services;
    if (shardApi.allows(SINCE.clientPause))
      answerWhenDone(request, admin.clients.unpause(), () => request.ok());
    else request.refuse(needsRelease("this command needs", SINCE.clientPause));
  },
};

/** Whether the pause that is in force holds `request` back. As in Redis, a malformed or forbidden request gets its error at once. */
export function isHeldByPause({ client, entry, spec, sent }: Request): boolean {
  if (entry.index < 0 || client.replica !== null || !isWellFormed(spec, sent)) return false;
  if (!client.isAuthenticated || denialOf(client.user, spec, sent) !== null) return false;
  // Unlike in Redis, a restart does not end a pause, so an operator must be able to log in and end it.
  if (spec.flags.includes("no_auth") || (spec.name === "client" && sent[1]?.toLowerCase() === "unpause"))
    return false;
  if (client.services.pause.holdsReads) return true;
  if (spec.name !== "exec") return mayWrite(client, spec, sent);
  return (
    client.transaction?.commands.some((queued) => mayWrite(client, queued.entry.spec, queued.args)) === true
  );
}

function mayWrite({ services }: Client, spec: ServerCommand, [, first = ""]: readonly string[]): boolean {
  const { name, flags, group, subcommands } = spec;
  if (subcommands !== undefined)
    return findSubcommand(subcommands(), first)?.writes ?? flags.includes("write");
  if (group !== "scripting") return flags.includes("write") || REPLICATED_COMMANDS.has(name);
  if (flags.includes("readonly")) return false;
  // Only the shards know the flags of a function, and those of a script that came through another node.
  const source = name === "eval" ? first : name === "evalsha" ? services.scripts.sourceOf(first) : undefined;
  const header = readHeader(source ?? "");
  return typeof header === "string" || !header.isReadOnly;
}
