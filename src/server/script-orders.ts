/** What EVAL and FCALL have in common: how a script is ordered, and what becomes of its answer. */

import { type ShardId, shardId } from "../base/ids.ts";
import type { CommandSpec } from "../commands/command-spec.ts";
import { defineCommand } from "../commands/define-command.ts";
import { newsOf, type ScriptNews, scriptForm } from "../commands/replies/script-reply.ts";
import { parseInteger } from "../commands/shared/number-arguments.ts";
import { commonShard } from "../commands/shared/scatter-gather.ts";
import { withDebug } from "../scripts/script-rights.ts";
import type { LogOp } from "../shard/log-op.ts";
import type { Reply } from "../shard/reply.ts";
import type { Request } from "./request.ts";
import { rightsInScripts } from "./script-rights.ts";
import { keysReadBy } from "./tracking/script-reads.ts";

type Order = Extract<LogOp, { readonly type: "call-function" }>["order"];
type PlacedOrder = Order & { readonly shard: ShardId };

/** Behind the script or function, and the number of keys. */
const KEYS_AT = 3;

/** Of most scripts. Not frozen: V8 walks frozen lists slowly. */
const ONE_KEY: readonly number[] = [KEYS_AT];

/** Where the keys stand; none when their number is wrong, which the command itself will say. */
function scriptKeyPositions(args: readonly string[]): readonly number[] {
  const count = parseInteger(args[2] ?? "");
  if (count === null || count < 1 || count > args.length - KEYS_AT) return [];
  if (count === 1) return ONE_KEY;
  return Array.from({ length: Number(count) }, (_, at) => KEYS_AT + at);
}

/** What is wrong with the number of keys, in Redis' words; null: nothing. */
export function refusalOfKeyCount({ args }: Request, notANumber: string): string | null {
  const count = parseInteger(args[2] ?? "");
  if (count === null) return notANumber;
  if (count > args.length - KEYS_AT) return "ERR Number of keys can't be greater than number of args";
  return count < 0 ? "ERR Number of keys can't be negative" : null;
}

/** An order to run what is called `name`, on the shard of its keys; without keys on that of the name. null: they are on several. */
export function orderOf(request: Request, name: string, isReadOnly: boolean): PlacedOrder | null {
  const { args, database, shardApi, client } = request;
  const keys = args.slice(KEYS_AT, KEYS_AT + Number(args[2]));
  // A name is no key: whatever the shardApi says of keys that begin like it does not concern it.
  const shard =
    keys.length === 0 ? shardApi.shardMap.shardOfKeylessScript(name) : commonShard(shardApi, keys);
  if (shard === null) return null;
  const rights = rightsInScripts(client.user, shardApi);
  return {
    name,
    keys,
    args: args.slice(KEYS_AT + keys.length),
    database,
    isReadOnly,
    seed: shardApi.randomU32(),
    atMs: Math.floor(shardApi.wallMs()),
    shard,
    ...shardApi.shardMap.layout,
    rights: client.services.scripts.mayDebug && client.user.mayRun("debug") ? withDebug(rights) : rights,
    isShortOfMemory: client.services.tuning.isFull ? true : undefined,
    tells: client.services.monitors.size > 0 || client.tracking?.follows(request) ? "calls" : "counts",
  };
}

export interface ScriptSending {
  readonly order: PlacedOrder;
  /** What is sent to the shard of an order. */
  readonly commandOf: (order: PlacedOrder) => LogOp;
  /** Hears what each shard has answered. */
  readonly heard?: (shard: ShardId, value: Reply) => void;
}

/** Has the script run, and answers. One that declares no key follows the first that it uses to its shard, once; it has done nothing until then. */
export function sendScript(request: Request, sending: ScriptSending, mayMove = true): void {
  const { order, commandOf, heard } = sending;
  const { shardApi } = request;
  shardApi.write(order.shard, commandOf(order), request.timeoutMs, {
    reply(value) {
      heard?.(order.shard, value);
      const news = newsOf(value);
      // A transaction is over when its steps are answered.
      if (news.movesTo === null || !mayMove || shardApi.transact === null) {
        answerScript(request, value, news);
        return;
      }
      try {
        sendScript(request, { ...sending, order: { ...order, shard: shardId(news.movesTo) } }, false);
      } catch (error) {
        request.threw(error);
      }
    },
    fail: (error) => request.fail(error),
  });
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
  const { commands, stats, monitors, scripts, shardApi } = client.services;
  for (const count of scripts.countsIn(counts)) {
    const entry = commands.find(count.name);
    if (entry !== undefined) stats.recordScripted(entry, count);
  }
  for (const word of errors) stats.recordError(word);
  for (const args of calls) monitors.tellScripted(args, database, shardApi.wallMs());
}

/** What the script published goes out now: it is carried out, and only this node was told. */
function tell(request: Request, value: Reply, { messages, error }: ScriptNews): void {
  const { client } = request;
  const line = messages.length === 0 ? undefined : client.subscriber?.line;
  line?.hold();
  for (const { command, channel, text } of messages)
    client.services.messages.publish({
      kind: command === "publish" ? "channel" : "shard-channel",
      channel,
      text,
    });
  if (error === null) request.answer(scriptForm, value);
  else request.refuse(error);
  line?.releaseBehindAnswer();
}

type ScriptFacts = Required<Pick<CommandSpec<Request>, "name" | "syntax" | "summary" | "since" | "run">>;

/** A command that runs a script or a function on the shard of the keys that it counts. */
export function scriptSpec({
  isReadOnly,
  ...facts
}: ScriptFacts & { readonly isReadOnly: boolean }): CommandSpec<Request> {
  return defineCommand<Request>({
    ...facts,
    arity: -3,
    executes: "node",
    flags: isReadOnly ? ["noscript", "readonly"] : ["noscript"],
    keys: { find: scriptKeyPositions, flags: isReadOnly ? "RO access" : "RW access update" },
    mayMove: (args) => args[2] === "0",
    family: "write",
    differences: facts.name.startsWith("fcall") ? "See [functions](#functions)." : "See [scripts](#scripts).",
    order: "keys",
    group: "scripting",
  });
}
