/** Turns a request that the byte path has started into the running requests that the general path would have made of it. */
import { keyListOf } from "../../../execution/commands/command-facts.ts";
import { argumentsAt } from "../../../execution/resp/request-scan.ts";
import type { ByteRequests } from "../../../requests/contracts/request-api.ts";
import { hasReference } from "../../../storage/shard/long-strings/references.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import type { ReplySink } from "../../../storage/shard/shard-api.ts";
import type { Client } from "../client.ts";
import type { CommandEntry } from "../command-table.ts";
import { type Footprint, NO_FOOTPRINT } from "../pipeline/footprint.ts";
import { loggedReadSink } from "../pipeline/logged-read.ts";
import { commandFootprint } from "../pipeline/request-footprint.ts";
import type { RequestQueue } from "../pipeline/request-queue.ts";
import { Request } from "../request.ts";
import { awaitSentScript } from "../scripts/script-orders.ts";
import { Execution } from "../transactions/execution.ts";
import { queuedForm } from "../transactions/transaction.ts";
import { queuedCommands } from "./byte-transaction.ts";
import type { RingSlot } from "./request-ring.ts";

export interface Adopter {
  /** Adds a running request, which has its footprint, to the queue. */
  adopt(request: Request): void;
}

/** Adds the requests of `slot` to `queue` through `adopter`, and returns the sink for the outcome of the slot. */
export function adoptSlot(client: Client, queue: RequestQueue, adopter: Adopter, slot: RingSlot): ReplySink {
  const { entry, source, offset, startedMs, transaction } = slot;
  const add = (
    own: CommandEntry,
    args: readonly string[],
    footprint: Footprint,
    sinceMs: number,
  ): Request => {
    const request = new Request(client, own, args, sinceMs, queue);
    request.footprint = footprint;
    if (slot.isSettled) request.answeredMs = slot.answeredMs;
    adopter.adopt(request);
    return request;
  };
  const args = slot.outline ?? argumentsAt(source, offset);
  if (transaction !== null) {
    // MULTI and the queued commands have not waited for the shard, so they must not count as slow.
    const nowMs = client.services.clock.nowMs();
    const commands = queuedCommands(transaction, source, offset, client.database);
    add(transaction.multi, args, NO_FOOTPRINT, nowMs).ok();
    for (const each of commands) add(each.entry, each.args, NO_FOOTPRINT, nowMs).answer(queuedForm, null);
    const keys = commands.flatMap((each) => keyListOf(each.entry.spec, each.args));
    const execution = new Execution(
      add(entry, slot.sent, { path: "log", sequence: null, keys }, startedMs),
      commands,
    );
    execution.awaitSent(transaction.steps.map(({ form }) => form));
    return withLongStrings(client, execution, null);
  }
  const { kind } = slot;
  const footprint: Footprint =
    kind === "read"
      ? commandFootprint(client, entry, args, false)
      : {
          path: kind === "following-read" ? "read" : "log",
          sequence: null,
          keys: keyListOf(entry.spec, args),
        };
  const request = add(entry, args, footprint, startedMs);
  request.enter(client.database);
  request.followsWrite = kind === "following-read";
  request.form = slot.form;
  if (kind === "script") return withLongStrings(client, awaitSentScript(request, slot.shard), null);
  const isLogged = kind === "logged-read";
  const completing = withLongStrings(
    client,
    request,
    isLogged || kind === "write" ? null : () => request.repeat(),
  );
  const reply = (value: Reply): void => {
    const refusal = entry.bytes?.refusalOf?.(value) ?? null;
    if (refusal === null) completing.reply(value);
    else request.refuse(refusal);
  };
  return isLogged ? loggedReadSink(request, ([value = null]) => reply(value)) : { ...completing, reply };
}

/** Returns a sink that fetches the long strings to which a reply refers before it passes the reply to `sink`. */
function withLongStrings({ services }: Client, sink: ReplySink, repeat: (() => void) | null): ReplySink {
  return {
    reply(value) {
      if (!hasReference(value)) sink.reply(value);
      else
        (services.shardApi.byBytes as ByteRequests).complete(value, services.requestTimeoutMs, sink, repeat);
    },
    fail: (error) => sink.fail(error),
    isAbandoned: () => sink.isAbandoned?.() === true,
    onLateRead: () => sink.onLateRead?.(),
  };
}
