/** Records a command whose reply was written late: as a latency event, and if it was slow itself, in SLOWLOG and in the node's log. */
import { keyListOf } from "../../execution/commands/command-facts.ts";
import { knownShard } from "../../execution/commands/shared/scatter-gather.ts";
import { arityAllows } from "../../storage/shard/execution/command-metadata.ts";
import type { Client, ClientServices } from "./client.ts";
import type { CommandEntry } from "./command-table.ts";

export interface AnsweredCommand {
  readonly entry: CommandEntry;
  /** The arguments as the client has sent them. They are read only if the command was slow. */
  readonly sent: readonly string[];
  /** @see SlowRequest.lengths */
  readonly sentLengths?: readonly number[] | undefined;
  /** The monotonic time of its result if the reply then had to wait, and otherwise 0. */
  readonly answeredMs: number;
}

/** Returns the duration from which {@link recordLateCommand} must be called. */
export function lateMs({ slowLog, latency }: ClientServices): number {
  return Math.min(slowLog.slowMs, latency.thresholdMs);
}

/** Records a reply that is written at `nowMs`. A command is not slow if it only waited for earlier ones, or for its client to read. */
export function recordLateCommand(
  client: Client,
  command: AnsweredCommand,
  startedMs: number,
  nowMs: number,
): void {
  const { shardApi, requests, slowLog, latency } = client.services;
  const { entry, answeredMs } = command;
  if (nowMs - startedMs >= latency.thresholdMs) latency.note("command", nowMs - startedMs);
  const tookMs = (answeredMs === 0 ? nowMs : answeredMs) - startedMs;
  if (Math.min(tookMs, nowMs - startedMs) < slowLog.slowMs || entry.index < 0) return;
  const { sent } = command;
  requests.slow(
    tookMs,
    () => describeCommand(client, entry),
    () => (arityAllows(entry.arity, sent.length) ? knownShard(shardApi, keyListOf(entry.spec, sent)) : null),
  );
  slowLog.keep({
    atMs: shardApi.wallMs(),
    tookMs,
    args: entry.spec.redact?.(sent) ?? sent,
    lengths: command.sentLengths,
    address: client.connection.remoteAddress,
    name: client.name,
  });
}

/** Names a command and its connection for the log, without any key or value. */
export function describeCommand({ id, connection }: Client, { name }: CommandEntry): string {
  return `${name} from client ${id} at ${connection.remoteAddress}`;
}
