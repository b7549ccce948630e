/** CLIENT PAUSE and CLIENT UNPAUSE, and the requests that a pause holds back. */

import type { Subcommand } from "../../../execution/commands/command-spec.ts";
import { replyArray } from "../../../execution/commands/replies/reply-forms.ts";
import { parseInteger } from "../../../execution/commands/shared/number-arguments.ts";
import { findSubcommand } from "../../../execution/commands/subcommands.ts";
import { readHeader } from "../../../execution/scripts/shebang.ts";
import { type ShardId, shardId } from "../../../foundation/base/ids.ts";
import type { Query } from "../../../storage/shard/query.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import { denialOf, isWellFormed } from "../access-check.ts";
import type { ServerCommand } from "../command-table.ts";
import type { Request } from "../request.ts";
import type { RespServices } from "../resp-services.ts";
import { answerWhenDone } from "./cluster-wide.ts";

/** Redis treats these as writes during a pause, because it may send them to its replicas. */
const REPLICATED_COMMANDS: ReadonlySet<string> = new Set(["publish", "spublish", "pfcount"]);

/** For each held request, the scripts and functions that were looked up, and whether they are known to be read-only. */
const lookups = new WeakMap<Request, Map<string, boolean>>();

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
    else {
      client.runningPauses++;
      const paused = client.services.admin.clients
        .pause(mode, Number(forMs), client.connection.remoteAddress)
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
    answerWhenDone(request, request.client.services.admin.clients.unpause(), () => request.ok());
  },
};

/** Whether the pause that is in force holds `request` back. As in Redis, a malformed or forbidden request gets its error at once. */
export function isHeldByPause(request: Request): boolean {
  const { client, entry, spec, sent } = request;
  if (entry.index < 0 || client.replica !== null || !isWellFormed(spec, sent)) return false;
  if (!client.isAuthenticated || denialOf(client.user, spec, sent) !== null) return false;
  // Unlike in Redis, a restart does not end a pause, so an operator must be able to log in and end it.
  if (spec.flags.includes("no_auth") || (spec.name === "client" && sent[1]?.toLowerCase() === "unpause"))
    return false;
  if (client.services.pause.holdsReads) return true;
  if (spec.name !== "exec") return mayWrite(request, spec, sent);
  return (
    client.transaction?.commands.some((queued) => mayWrite(request, queued.entry.spec, queued.args)) === true
  );
}

function mayWrite(request: Request, spec: ServerCommand, [, first = ""]: readonly string[]): boolean {
  const { name, flags, group, subcommands } = spec;
  if (subcommands !== undefined)
    return findSubcommand(subcommands(), first)?.writes ?? flags.includes("write");
  if (group !== "scripting") return flags.includes("write") || REPLICATED_COMMANDS.has(name);
  if (flags.includes("readonly")) return false;
  if (name === "fcall") return !isKnownReadOnly(request, first, true);
  const source = name === "eval" ? first : request.client.services.scripts.sourceOf(first);
  return !(source === undefined ? isKnownReadOnly(request, first, false) : isReadOnlyScript(source));
}

/** Only the shards know functions, and scripts that came through another node. The first call asks them, and `request` is held meanwhile. */
function isKnownReadOnly(request: Request, name: string, isFunction: boolean): boolean {
  const { services, connection } = request.client;
  const known = lookups.get(request) ?? new Map<string, boolean>();
  const key = `${isFunction} ${name}`;
  if (known.has(key)) return known.get(key) === true;
  lookups.set(request, known.set(key, false));
  lookUpReadOnly(services, name, isFunction).then(
    (isReadOnly) => {
      known.set(key, isReadOnly);
      if (isReadOnly && services.pause.waiting.delete(connection)) connection.resume();
    },
    (error: unknown) => services.logger.warn({ error }, "failed to look up the flags of a paused script"),
  );
  return false;
}

/** Finds out whether a script or function has the flag `no-writes`, with which it may run during `CLIENT PAUSE WRITE`. */
function isReadOnlyScript(source: string): boolean {
  const header = readHeader(source);
  return typeof header !== "string" && header.isReadOnly;
}

/** Asks the shards about the function or SHA-1 `name`. If they do not know it or do not respond, it counts as writing. */
async function lookUpReadOnly(
  { shardApi, requestTimeoutMs }: RespServices,
  name: string,
  isFunction: boolean,
): Promise<boolean> {
  const read = (shard: ShardId, query: Query): Promise<Reply> =>
    new Promise((reply) =>
      shardApi.read(shard, query, "linearizable", requestTimeoutMs, { reply, fail: () => reply(null) }),
    );
  const wanted = name.toLowerCase();
  if (!isFunction) {
    const query = { type: "script-source", name: wanted, isFunction } as const;
    const sources = await Promise.all(shardApi.shardMap.ids.map((shard) => read(shard, query)));
    return sources.some((source) => typeof source === "string" && isReadOnlyScript(source));
  }
  const libraries = await read(shardId(0), { type: "libraries" });
  return (Array.isArray(libraries) ? libraries : [])
    .flatMap((library) => replyArray(replyArray(library)[2] ?? []).map(replyArray))
    .some(
      ([called, , flags = []]) =>
        String(called).toLowerCase() === wanted && replyArray(flags).includes("no-writes"),
    );
}
