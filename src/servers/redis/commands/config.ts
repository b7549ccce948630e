/** CONFIG: the settings of this door under the names Redis gives them. */

import { REDACTED } from "../../../execution/commands/command-facts.ts";
import type { Subcommands } from "../../../execution/commands/command-spec.ts";
import { defineCommand, NO_KEYS } from "../../../execution/commands/define-command.ts";
import { SYNTAX_ERROR } from "../../../execution/commands/replies/error-text.ts";
import { mapForm } from "../../../execution/commands/replies/reply-forms.ts";
import { runSubcommand } from "../../../execution/commands/subcommands.ts";
import { currentName } from "../encoding-settings.ts";
import type { Request } from "../request.ts";
import { shareChange } from "../workers/share-change.ts";
import { changeCluster } from "./cluster-wide.ts";

const SECRETS = /^(?:requirepass|masterauth)$/i;

export const CONFIG = defineCommand<Request>({
  name: "config",
  executes: "node",
  arity: -2,
  flags: ["admin", "noscript", "loading", "stale"],
  keys: NO_KEYS,
  family: "server",
  // A change of the cluster takes time, and later requests must see it.
  order: "alone",
  group: "server",
  syntax: "",
  summary: "A container for server configuration commands.",
  differences:
    "SET changes `maxclients`, `max-entries` and [`maxmemory`](#memory) on one node until it restarts. It changes these [for the whole cluster](../guides/cluster-settings.md#redis-commands): [`cluster-enabled`](#cluster-clients), [encoding settings](#hashes-lists-sets-and-sorted-sets), `client-query-buffer-limit`, `latency-monitor-threshold`, `maxmemory-policy`, `notify-keyspace-events`, `proto-max-bulk-len`, [replica settings](redis-data.md#limits-and-settings), `slowlog-log-slower-than`, `slowlog-max-len` and `tracking-table-max-keys`. Other known settings accept only their current value.",
  subcommands: () => SUBCOMMANDS,
  redact: (args) => args.map((arg, at) => (at > 2 && SECRETS.test(args[at - 1] ?? "") ? REDACTED : arg)),
  run: (request) => runSubcommand(request, SUBCOMMANDS),
});

const SUBCOMMANDS: Subcommands<Request> = {
  get: {
    arity: -3,
    usage: "GET <pattern> [<pattern> ...]",
    summary: "Return parameters matching the glob-like <pattern>s and their values.",
    run: (request) =>
      request.answer(mapForm, request.client.services.settings.matching(request.args.slice(2)).flat()),
  },
  set: {
    arity: -4,
    usage: "SET <parameter> <value> [<parameter> <value> ...]",
    summary: "Set the configuration <parameter> to <value>.",
    run: setParameters,
  },
  resetstat: {
    arity: 2,
    usage: "RESETSTAT",
    summary: "Reset statistics reported by the INFO command.",
    run(request) {
      const { stats, times } = request.client.services;
      stats.reset();
      times.reset();
      shareChange(request, { type: "reset-stats" }, () => request.ok());
    },
  },
  rewrite: {
    arity: 2,
    usage: "REWRITE",
    summary: "Refused: settings come from flags, the environment or the configuration file.",
    run: (request) => request.refuse("ERR The server is running without a config file"),
  },
};

function setParameters(request: Request): void {
  const { args } = request;
  if (args.length % 2 !== 0) {
    request.refuse(SYNTAX_ERROR);
    return;
  }
  const wanted = new Map<string, string>();
  for (let at = 2; at < args.length; at += 2) {
    const name = request.arg(at).toLowerCase();
    if (wanted.has(name)) {
      request.refuse(`ERR CONFIG SET failed (possibly related to argument '${name}') - duplicate parameter`);
      return;
    }
    wanted.set(name, request.arg(at + 1));
  }
  const { admin, settings, tuning } = request.client.services;
  const reply = (): void => shareChange(request, { type: "config", values: [...wanted] }, () => request.ok());
  // A fixed parameter is accepted with the value that it has, and is not stored.
  const changes = new Map(
    [...wanted].filter(
      ([name]) =>
        settings.changeableNames.includes(currentName(name)) && admin.settings.sharesParameter(name),
    ),
  );
  const isShared = changes.size > 0;
  // The later commands of a transaction do not wait for the cluster, so this node changes at once.
  const isInTransaction = request.shardApi.transact === null;
  const refusal = isShared && !isInTransaction ? settings.check(wanted) : settings.apply(wanted);
  if (refusal !== null) request.refuse(refusal);
  else if (isShared) {
    changeCluster(
      request,
      async (cluster, by) => {
        await cluster.setConfig(changes, by);
        // The cluster may have had these values already, and this node others.
        settings.apply(wanted);
        await tuning.limitKnown;
      },
      reply,
    );
  } else if (wanted.has("maxmemory") || wanted.has("maxmemory-policy") || wanted.has("max-entries"))
    void tuning.limitKnown.then(reply);
  else reply();
}
