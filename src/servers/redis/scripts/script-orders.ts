/** What EVAL and FCALL have in common: how a script is ordered, and what becomes of its answer. */

import type { CommandSpec } from "../../../execution/commands/command-spec.ts";
import { defineCommand } from "../../../execution/commands/define-command.ts";
import { newsOf, type ScriptNews, scriptForm } from "../../../execution/commands/replies/script-reply.ts";
import { parseInteger } from "../../../execution/commands/shared/number-arguments.ts";
import { commonShard, targetShard } from "../../../execution/commands/shared/scatter-gather.ts";
import { withDebug } from "../../../execution/scripts/script-rights.ts";
import { ANY_SHARD, NO_SHARD, type ShardId, shardId } from "../../../foundation/base/ids.ts";
import { someRules } from "../../../foundation/base/selectors.ts";
import { listFor } from "../../../foundation/base/short-list.ts";
import type { LogOp } from "../../../storage/shard/log-op.ts";
import {
  ErrorReply,
  isOutOfTurn,
  needsOtherShards,
  type Reply,
  refusal,
} from "../../../storage/shard/reply.ts";
import type { RunOptions } from "../../../storage/shard/scripts/invocation-codec.ts";
import type { CommandNumber, ReplySink, ShardApi } from "../../../storage/shard/shard-api.ts";
import type { Client } from "../client.ts";
import type { CommandEntry } from "../command-table.ts";
import { infoText, wantedSections } from "../info-text.ts";
import { inPublishingOrder } from "../messages/publishing-order.ts";
import { Request } from "../request.ts";
import { keysReadBy } from "../tracking/script-reads.ts";
import { rightsInScripts } from "./script-rights.ts";

type Order = Extract<LogOp, { readonly type: "call-function" }>["order"];
type PlacedOrder = Order & { readonly shard: ShardId };

/** Behind the script or function, and the number of keys. */
export const FIRST_KEY = 3;

/** Of most scripts. Not frozen: V8 walks frozen lists slowly. */
const ONE_KEY: readonly number[] = [FIRST_KEY];

/** Where the keys stand; none when their number is wrong, which the command itself will say. */
function scriptKeyPositions(args: readonly string[]): readonly number[] {
  const count = parseInteger(args[2] ?? "");
  if (count === null || count < 1 || count > args.length - FIRST_KEY) return [];
  if (count === 1) return ONE_KEY;
  const positions = listFor<number>(Number(count));
  for (let at = 0; at < count; at++) positions[at] = FIRST_KEY + at;
  return positions;
}

/** What is wrong with the number of keys, in Redis' words; null: nothing. */
export function refusalOfKeyCount({ args }: Request, notANumber: string): string | null {
  const count = parseInteger(args[2] ?? "");
  if (count === null) return notANumber;
  if (count > args.length - FIRST_KEY) return "ERR Number of keys can't be greater than number of args";
  return count < 0 ? "ERR Number of keys can't be negative" : null;
}

/** An order to run what is called `name`, on the shard of its first key; without keys on that of the name. `args`: in the form of EVAL. */
export function orderOf(
  request: Request,
  name: string,
  isReadOnly: boolean,
  args = request.args,
): PlacedOrder {
  const { shardApi } = request;
  const keys = args.slice(FIRST_KEY, FIRST_KEY + Number(args[2]));
  // A name is no key: whatever the shardApi says of keys that begin like it does not concern it.
  const target =
    keys.length === 0 ? shardApi.shardMap.shardOfKeylessScript(name) : targetShard(shardApi, keys);
  const shard = target === ANY_SHARD ? shardApi.shardOf(keys[0] as string) : target;
  return orderOn(request, shard, name, isReadOnly, args);
}

function orderOn(
  request: Request,
  shard: ShardId,
  name: string,
  isReadOnly: boolean,
  args: readonly string[],
): PlacedOrder {
  const { database, shardApi, client } = request;
  const firstArgument = FIRST_KEY + Number(args[2]);
  const { seed, atMs, rights, isShortOfMemory, usesOnlyKeys } = runOptionsOf(
    client,
    shardApi,
    shard,
    database,
    request.path === "log",
  );
  return {
    database,
    seed,
    atMs,
    rights,
    isShortOfMemory,
    after: undefined,
    usesOnlyKeys,
    shard,
    name,
    keys: args.slice(FIRST_KEY, firstArgument),
    args: args.slice(firstArgument),
    isReadOnly,
    inspect: inspectorFor(client),
    tells: client.services.monitors.size > 0 || client.tracking?.follows(request) ? "calls" : "counts",
    ...shardApi.shardMap.layout,
  };
}

/** Returns the options of a script that may write, and of whose commands only the counts are wanted. */
export function runOptionsOf(
  { user, services }: Client,
  shardApi: ShardApi,
  shard: ShardId,
  database: number,
  usesOnlyKeys: boolean,
): RunOptions {
  const rights = rightsInScripts(user);
  const mayDebug = services.scripts.mayDebug && someRules(user, (rules) => rules.mayRun("debug"));
  const { shardCount, keyHash } = shardApi.shardMap.layout;
  return {
    database,
    isReadOnly: false,
    seed: shardApi.randomU32(),
    atMs: Math.floor(shardApi.wallMs()),
    shard,
    shardCount,
    keyHash,
    rights: mayDebug ? withDebug(rights) : rights,
    isShortOfMemory: services.tuning.isFull ? true : undefined,
    usesOnlyKeys: usesOnlyKeys && services.shardApi.pipelines?.isAvailable === true ? true : undefined,
    tells: "counts",
  };
}

export interface ScriptSending {
  readonly order: PlacedOrder;
  /** What is sent to `shard`, which is that of the order or `ANY_SHARD`. */
  readonly commandOf: (order: PlacedOrder, shard: ShardId) => LogOp;
  /** Hears what each shard has answered. */
  readonly heard?: (shard: ShardId, value: Reply) => void;
}

/** Returns how EVAL sends its `source`, or with null how EVALSHA sends the name in `order`. */
export function scriptSending(
  { services: { scripts } }: Client,
  order: PlacedOrder,
  source: string | null,
): ScriptSending {
  const { name } = order;
  return {
    order,
    commandOf: (placed, shard) => ({
      type: "run-script",
      source: source ?? scripts.textFor(name, shard),
      order: placed,
    }),
    heard: (shard, value) =>
      scripts.note(name, shard, !(value instanceof ErrorReply && value.text.startsWith("NOSCRIPT "))),
  };
}

/** Returns the sink for an EVALSHA that the byte path has sent to `shard`. */
export function awaitSentScript(request: Request, shard: ShardId): ReplySink {
  const sending = (): ScriptSending =>
    scriptSending(request.client, orderOn(request, shard, request.arg(1), false, request.args), null);
  return {
    reply: (value) => request.attempt(() => onReply(request, sending(), shard, true, value)),
    fail: (error) => request.fail(error),
  };
}

/**
 * Has the script run, and answers. One that declares no key follows the first that it uses to its shard, once. One that needs a further shard is
 * undone there and runs again across shards.
 */
export function sendScript(request: Request, sending: ScriptSending): void {
  const { order } = sending;
  const areApart = order.keys.length > 1 && commonShard(request.shardApi, order.keys) === null;
  const { path } = request;
  const isSpread = order.shard !== NO_SHARD && (areApart || path === "executor");
  const number = send(
    request,
    sending,
    isSpread ? ANY_SHARD : order.shard,
    true,
    request.chainNumber ?? undefined,
  );
  if (number !== null) request.chainNumber = number;
  else leaveChain(request);
}

/**
 * No further script may run on condition that this one has: it is not on its way to the shard, or the shard has responded and may forget the
 * outcome. @see docs/decisions/0033-transactions.md
 */
function leaveChain(request: Request): void {
  if (request.path === "script" && !request.settled) request.owner.reroute?.(request);
}

/** Returns the number of the command if it is on its way to the shard now. `mayMove`: it may follow its first key to another shard. */
function send(
  request: Request,
  sending: ScriptSending,
  shard: ShardId,
  mayMove: boolean,
  after?: CommandNumber,
): CommandNumber | null {
  const { order, commandOf } = sending;
  let inFlight: CommandNumber | null = null;
  const onAttempt = (number: CommandNumber): void => {
    inFlight = number;
  };
  const command = commandOf(after === undefined ? order : { ...order, after }, shard);
  request.shardApi.write(shard, command, request.timeoutMs, {
    origin: request.origin,
    onAttempt: request.path === "log" ? undefined : onAttempt,
    reply(value) {
      inFlight = null;
      leaveChain(request);
      if (after !== undefined && isOutOfTurn(value)) retry(request, () => sendAgain(request, sending));
      else request.attempt(() => onReply(request, sending, shard, mayMove, value));
    },
    fail(error) {
      inFlight = null;
      leaveChain(request);
      request.fail(error);
    },
  });
  return inFlight;
}

function onReply(
  request: Request,
  sending: ScriptSending,
  shard: ShardId,
  mayMove: boolean,
  value: Reply,
): void {
  const { shardApi, client } = request;
  const news = newsOf(value);
  const hasLeft = needsOtherShards(value);
  // A transaction is over when its steps are answered, and may have run elsewhere.
  const isOver = shardApi.transact === null || shard === ANY_SHARD;
  if (shard !== ANY_SHARD) sending.heard?.(shard, value);
  if (!isOver && (hasLeft || !(value instanceof ErrorReply)))
    client.services.scripts.routes.note(request.args, hasLeft);
  if (!isOver && hasLeft) retry(request, () => send(request, sending, ANY_SHARD, false));
  else if (isOver || news.movesTo === null) answerScript(request, value, news);
  else if (mayMove) {
    const order = { ...sending.order, ...shardApi.shardMap.layout, shard: shardId(news.movesTo) };
    send(request, { ...sending, order }, order.shard, false);
    // Otherwise a split has moved its first key on.
  } else send(request, sending, ANY_SHARD, false);
}

/** Sends a script with declared keys to where these are now. */
function sendAgain(request: Request, sending: ScriptSending): void {
  const { shardApi } = request;
  const { keys } = sending.order;
  const order = { ...sending.order, ...shardApi.shardMap.layout, shard: shardApi.shardOf(keys[0] as string) };
  send(request, { ...sending, order }, commonShard(shardApi, keys) ?? ANY_SHARD, false);
}

/** Calls `resend` when it can overtake no earlier request of the connection. */
function retry(request: Request, resend: () => void): void {
  if (request.owner.resendInTurn === undefined) request.attempt(resend);
  else request.owner.resendInTurn(request, resend);
}

/** Answers what the shard has said, when the script has slept as long as it wanted. */
function answerScript(request: Request, value: Reply, news: ScriptNews): void {
  noteCommands(request, news);
  const { tracking } = request.client;
  if (tracking?.follows(request)) tracking.scriptHasRead(keysReadBy(news.calls, request.database));
  if (news.waitMs === 0) tell(request, value, news);
  else setTimeout(() => tell(request, value, news), news.waitMs);
}

/** Its commands were carried out by all replicas, and count at the node that was asked. */
function noteCommands({ client, database }: Request, { counts, errors, calls }: ScriptNews): void {
  const { stats, monitors, shardApi } = client.services;
  countCommands(client, counts);
  for (const word of errors) stats.recordError(word);
  for (const args of calls) monitors.tellScripted(args, database, shardApi.wallMs());
}

/** Adds the commands that a script has run to the statistics. @see ScriptNews.counts */
export function countCommands({ services: { commands, stats, scripts } }: Client, counts: string): void {
  for (const count of scripts.countsIn(counts)) {
    const entry = commands.find(count.name);
    if (entry !== undefined) stats.recordScripted(entry, count);
  }
}

/** Replies when the script's logged messages are delivered. Publishes its messages if no shard has logged them. */
function tell(request: Request, value: Reply, { messages, error }: ScriptNews): void {
  const { client } = request;
  const answer = (): void => (error === null ? request.answer(scriptForm, value) : request.refuse(error));
  const loggedOn = messages[0]?.loggedOn ?? null;
  if (loggedOn !== null) {
    client.services.messages.whenDelivered(shardId(loggedOn), messages, answer);
    return;
  }
  const line = messages.length === 0 ? undefined : client.subscriber?.line;
  line?.hold();
  for (const message of messages) client.publish(message);
  answer();
  line?.releaseBehindAnswer();
}

type ScriptFacts = Required<Pick<CommandSpec<Request>, "name" | "syntax" | "summary" | "run">>;

/** A command that runs a script or a function on the shard of the keys that it counts. */
export function scriptSpec({
  isReadOnly,
  ...facts
}: ScriptFacts & { readonly isReadOnly: boolean }): CommandSpec<Request> {
  return defineCommand<Request>({
    ...facts,
    run: (request) => inPublishingOrder(request, () => facts.run(request)),
    arity: -3,
    needsCluster: true,
    executes: "node",
    flags: isReadOnly ? ["noscript", "readonly"] : ["noscript"],
    keys: { find: scriptKeyPositions, flags: isReadOnly ? "RO access" : "RW access update" },
    family: "write",
    differences: facts.name.startsWith("fcall") ? "See [functions](#functions)." : "See [scripts](#scripts).",
    order: "cross-shard",
    group: "scripting",
  });
}

// This node's replies to the commands of a script that ask about the server. @see ScriptOrder.inspect

/** A step takes about 20 ns. */
const INFO_STEPS = 50_000;
const STEPS_PER_ITEM = 10;

interface Inspection {
  readonly reply: Reply;
  readonly steps: number;
}

/** A script may run several times before it commits, and must take the same path each time. So the results are kept. */
function inspectorFor(client: Client): (args: readonly string[]) => Inspection {
  let results: Map<string, Inspection> | undefined;
  return (args) => {
    const id = JSON.stringify(args);
    results ??= new Map();
    const result = results.get(id) ?? inspect(client, args);
    results.set(id, result);
    return result;
  };
}

function inspect(client: Client, args: readonly string[]): Inspection {
  const { services } = client;
  const { messages, commands, clients, clock } = services;
  const [name, first = ""] = args;
  const stepsOf = (...kinds: readonly Parameters<typeof messages.names>[0][]): number =>
    kinds.reduce((steps, kind) => steps + STEPS_PER_ITEM * messages.names(kind, null).size, 0);
  if (name === "publish") return { reply: messages.receivers("channel", first), steps: stepsOf("pattern") };
  if (name === "spublish") return { reply: messages.receivers("shard-channel", first), steps: 0 };
  const steps =
    /numsub$/i.test(first) && name === "pubsub" ? 0 : stepsOf("channel", "pattern", "shard-channel");
  if (name === "info") {
    // Counting the keys would lock every shard.
    const reply = infoText(services, wantedSections(args.slice(1)), "unknown");
    return { reply, steps: steps + INFO_STEPS + STEPS_PER_ITEM * clients.size };
  }
  const request = new Request(client, commands.find("pubsub") as CommandEntry, args, clock.nowMs(), {
    settled: () => {},
  });
  request.run();
  return { reply: request.errorText === null ? request.value : refusal(request.errorText), steps };
}
