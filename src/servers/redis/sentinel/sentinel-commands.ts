/** The commands of the Sentinel port. @see https://redis.io/docs/latest/develop/reference/sentinel-clients/ */

import type { CommandSpec, Subcommand, Subcommands } from "../../../execution/commands/command-spec.ts";
import { defineCommand, NO_KEYS } from "../../../execution/commands/define-command.ts";
import {
  bulkForm,
  infosForm,
  listForm,
  mapForm,
  plainForm,
  statusForm,
  verbatimForm,
} from "../../../execution/commands/replies/reply-forms.ts";
import { REDIS_VERSION } from "../../../execution/commands/server/redis-version.ts";
import { runSubcommand } from "../../../execution/commands/subcommands.ts";
import type { KnownSentinel } from "../../admin/sentinel-api.ts";
import {
  AUTH,
  CLIENT,
  COMMAND,
  HELLO,
  INFO,
  PING,
  PSUBSCRIBE,
  PUNSUBSCRIBE,
  QUIT,
  RESET,
  ROLE,
  SUBSCRIBE,
  UNSUBSCRIBE,
} from "../commands/all-commands.ts";
import type { Request } from "../request.ts";
import { choosePrimary } from "./primary-choice.ts";
import {
  primaryFields,
  quorumOf,
  replicaFields,
  type SentinelState,
  seesReplicas,
  sentinelFields,
  sentinelId,
} from "./sentinel-replies.ts";

const NO_SUCH_NAME = "ERR No such master with that name";
const NO_QUORUM =
  "Not enough available Sentinels to reach the specified quorum for this master. Not enough available Sentinels to reach the majority and authorize a failover";
/** The CLIENT subcommands of the Sentinel port. They concern only the caller's connection. */
const CLIENT_SUBCOMMANDS = ["getname", "id", "info", "setinfo", "setname"];

export function sentinelCommands(state: SentinelState): readonly CommandSpec<Request>[] {
  const subcommands = sentinelSubcommands(state);
  const ofClient = Object.fromEntries(
    Object.entries(CLIENT.subcommands?.() ?? {}).filter(([name]) => CLIENT_SUBCOMMANDS.includes(name)),
  );
  return [
    AUTH,
    COMMAND,
    HELLO,
    PING,
    QUIT,
    RESET,
    // Events are local, so they need no cluster.
    ...[SUBSCRIBE, PSUBSCRIBE, UNSUBSCRIBE, PUNSUBSCRIBE].map((spec) => ({
      ...spec,
      needsCluster: undefined,
    })),
    { ...CLIENT, subcommands: () => ofClient, run: (request) => runSubcommand(request, ofClient) },
    { ...ROLE, run: (request) => request.answer(plainForm, ["sentinel", [state.name]]) },
    { ...INFO, run: (request) => request.answer(verbatimForm, infoText(state, request)) },
    defineCommand<Request>({
      name: "sentinel",
      executes: "node",
      arity: -2,
      flags: ["noscript", "loading", "stale"],
      keys: NO_KEYS,
      family: "server",
      order: "free",
      group: "server",
      syntax: "",
      summary: "A container for Sentinel commands.",
      subcommands: () => subcommands,
      run: (request) => runSubcommand(request, subcommands),
    }),
  ];
}

function sentinelSubcommands(state: SentinelState): Subcommands<Request> {
  const named = (word: string, summary: string, run: (request: Request) => void): Subcommand<Request> => ({
    arity: 3,
    usage: `${word} <name>`,
    summary,
    run: (request) => (request.arg(2) === state.name ? run(request) : request.refuse(NO_SUCH_NAME)),
  });
  const replicas = (word: string): Subcommand<Request> =>
    named(word, "Describe the members other than the primary.", (request) => {
      const primary = primaryFor(state, request);
      const others = state.view.known.filter(({ id }) => id !== primary?.id);
      request.answer(
        infosForm,
        primary === null || !seesReplicas(request.client.libraryName)
          ? []
          : others.map((each) => replicaFields(state, each, primary)),
      );
    });
  return {
    ckquorum: named("CKQUORUM", "Check that this node is ready, and reaches most sentinels.", (request) => {
      const usable = state.view.known.filter(({ isDown }) => !isDown).length;
      const reason = usable < quorumOf(state) ? NO_QUORUM : request.client.services.admin.notReadyReason();
      if (reason !== null) request.refuse(`NOQUORUM ${usable} usable Sentinels. ${reason}`);
      else request.answer(statusForm, `OK ${usable} usable Sentinels`);
    }),
    "get-master-addr-by-name": {
      arity: 3,
      usage: "GET-MASTER-ADDR-BY-NAME <name>",
      summary: "Return the host and Redis port of a ready node.",
      run(request) {
        const primary =
          request.arg(2) === state.name ? primaryFor(state, request, request.client.libraryName) : null;
        request.answer(listForm, primary && [primary.host, String(primary.respPort)]);
      },
    },
    master: named("MASTER", "Describe a ready node.", (request) => {
      const primary = primaryFor(state, request);
      if (primary === null) request.refuse("MASTERDOWN this sentinel knows no ready node");
      else request.answer(mapForm, primaryFields(state, primary, request.client.libraryName));
    }),
    masters: {
      arity: 2,
      usage: "MASTERS",
      summary: "Return a list with the description of a ready node.",
      run(request) {
        const primary = primaryFor(state, request);
        request.answer(
          infosForm,
          primary === null ? [] : [primaryFields(state, primary, request.client.libraryName)],
        );
      },
    },
    myid: {
      arity: 2,
      usage: "MYID",
      summary: "Return the id of this sentinel.",
      run(request) {
        const { admin } = request.client.services;
        request.answer(
          bulkForm,
          sentinelId(admin.members().find(({ self }) => self)?.worker?.machine ?? admin.nodeId),
        );
      },
    },
    replicas: replicas("REPLICAS"),
    sentinels: named("SENTINELS", "Describe the other members that have a Sentinel port.", (request) =>
      request.answer(infosForm, state.view.known.filter(({ isSelf }) => !isSelf).map(sentinelFields)),
    ),
    slaves: replicas("SLAVES"),
  };
}

function primaryFor({ view }: SentinelState, { client }: Request, library?: string): KnownSentinel | null {
  return choosePrimary(view.primaries, client.connection.remoteAddress, library);
}

function infoText(state: SentinelState, request: Request): string {
  const { services } = request.client;
  const primary = primaryFor(state, request);
  const status = primary === null ? "sdown" : `ok,address=${primary.host}:${primary.respPort}`;
  const known = state.view.known.length;
  const replicas = seesReplicas(request.client.libraryName) ? Math.max(0, known - 1) : 0;
  const sections = {
    Server: [`redis_version:${REDIS_VERSION.text}`, "redis_mode:sentinel", `tcp_port:${services.port()}`],
    Clients: [`connected_clients:${services.stats.connectionsOpen}`],
    Sentinel: [
      "sentinel_masters:1",
      "sentinel_tilt:0",
      "sentinel_tilt_since_seconds:-1",
      ...["running_scripts", "scripts_queue_length", "simulate_failure_flags"].map(
        (name) => `sentinel_${name}:0`,
      ),
      `master0:name=${state.name},status=${status},slaves=${replicas},sentinels=${known}`,
    ],
  };
  const words = request.args.slice(1).map((word) => word.toLowerCase());
  const wantsAll =
    words.length === 0 || ["all", "default", "everything"].some((word) => words.includes(word));
  return Object.entries(sections)
    .filter(([title]) => wantsAll || words.includes(title.toLowerCase()))
    .map(([title, lines]) => `# ${title}\r\n${lines.join("\r\n")}\r\n`)
    .join("\r\n");
}
