/** SYNC, PSYNC and REPLCONF: how a redis-server becomes a replica of the cluster, and `redis-cli --rdb` gets a file. */

import type { CommandSpec } from "../../../execution/commands/command-spec.ts";
import { defineCommand, NO_KEYS } from "../../../execution/commands/define-command.ts";
import { failureText, NOT_AN_INTEGER, SYNTAX_ERROR } from "../../../execution/commands/replies/error-text.ts";
import { SEE_REPLICAS } from "../../../execution/commands/shared/differences.ts";
import { parseInteger } from "../../../execution/commands/shared/number-arguments.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import { someRules } from "../../../foundation/base/selectors.ts";
import { RedisReplica, type ReplicaWishes } from "../replicas/redis-replica.ts";
import type { Request } from "../request.ts";

const NOT_IN_MULTI = "ERR Command not allowed inside a transaction";
const HOST = /^[\w.:%-]{1,255}$/;

export const SYNC = syncSpec("sync", 1, "");
export const PSYNC = syncSpec("psync", -3, "replicationid offset:integer");

export const REPLCONF = defineCommand<Request>({
  name: "replconf",
  executes: "node",
  arity: -1,
  flags: ["admin", "noscript", "loading", "stale"],
  keys: NO_KEYS,
  family: "connection",
  order: "free",
  group: "server",
  syntax: "[option value [option value ...]]",
  summary: "An internal command for configuring the replication stream.",
  differences: `Takes ACK, capa, ip-address, listening-port, rdb-only and an empty rdb-filter-only. ${SEE_REPLICAS}`,
  refusedInMulti: () => NOT_IN_MULTI,
  run(request) {
    const { args, client } = request;
    if (args[1]?.toLowerCase() === "ack") {
      client.replica?.acknowledged(Number(parseInteger(args[2] ?? "") ?? 0));
      request.silent = true;
      request.ok();
      return;
    }
    let refusal = args.length % 2 === 0 ? SYNTAX_ERROR : null;
    for (let at = 1; at < args.length; at += 2)
      refusal ??= takeWish(client.replicaWishes, request.arg(at), request.arg(at + 1));
    if (refusal === null) request.ok();
    else request.refuse(refusal);
  },
});

/** Answers why not; null: it is taken. */
function takeWish(wishes: ReplicaWishes, option: string, value: string): string | null {
  switch (option.toLowerCase()) {
    case "capa":
      wishes.knowsMarks ||= value.toLowerCase() === "eof";
      return null;
    case "listening-port": {
      const port = parseInteger(value);
      if (port === null || port < 0 || port > 65_535) return NOT_AN_INTEGER;
      wishes.port = Number(port);
      return null;
    }
    case "ip-address":
      if (!HOST.test(value)) return "ERR REPLCONF ip-address is not a valid host name";
      wishes.host = value;
      return null;
    case "rdb-only":
      if (value !== "0" && value !== "1") return NOT_AN_INTEGER;
      wishes.wantsFileOnly = value === "1";
      return null;
    case "rdb-filter-only":
      if (value !== "") return "ERR Unsupported rdb-filter-only option: only the empty filter is supported";
      wishes.wantsNoKeys = true;
      return null;
    default:
      return `ERR Unrecognized REPLCONF option: ${option.slice(0, 64)}`;
  }
}

function syncSpec(name: string, arity: number, syntax: string): CommandSpec<Request> {
  return defineCommand<Request>({
    name,
    executes: "node",
    arity,
    flags: ["admin", "noscript"],
    keys: NO_KEYS,
    family: "server",
    order: "alone",
    group: "server",
    syntax,
    summary: "Sends all keys of the cluster, and then every change, as Redis does to a replica.",
    differences: `Sends all keys of the cluster, so the user must be allowed to read them. ${SEE_REPLICAS}`,
    needsCluster: true,
    refusedInMulti: () => NOT_IN_MULTI,
    run(request) {
      const refusal = refusalOf(request);
      if (refusal !== null) return request.refuse(refusal);
      try {
        attach(request);
      } catch (error) {
        if (!(error instanceof CremaError)) throw error;
        request.refuse(failureText(error));
      }
    },
  });
}

function refusalOf({ client, spec, args }: Request): string | null {
  const { user, connection, replica } = client;
  if (!someRules(user, (rules) => rules.mayRun(spec.name, args[1]) && rules.mayReadAll)) {
    client.noteDenial({ reason: "key", object: "*", username: user.name });
    return "NOPERM No permissions to access a key: a replica needs read access to all keys";
  }
  if (replica !== null) return "ERR this client is already a replica";
  if (client.subscriber !== null || client.tracking !== null || client.services.monitors.has(client))
    return "ERR SYNC and PSYNC are invalid for a client that receives other messages";
  return connection.outputBytes > 0 ? "ERR SYNC and PSYNC are invalid with pending output" : null;
}

function attach(request: Request): void {
  const { client } = request;
  const { admin, settings, logger, replicationStreams } = client.services;
  const isPartial = request.spec.name === "psync";
  // PSYNC names the first byte that it lacks, counted from 1.
  const next = isPartial ? parseInteger(request.arg(2)) : null;
  client.replica = new RedisReplica({
    connection: client.connection,
    traffic: client.traffic,
    admin,
    streams: replicationStreams,
    settings: settings.replicas,
    logger,
    wishes: { ...client.replicaWishes },
    request: {
      isPartial,
      previous: next === null ? null : { id: request.arg(1), offset: Number(next) - 1 },
      accept() {
        // It would take answers for commands.
        client.replyMode = "off";
        request.silent = true;
        request.ok();
      },
      refuse(text) {
        client.replica = null;
        request.refuse(text);
      },
    },
  });
}
