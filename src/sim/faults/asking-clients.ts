/** Clients of one node that ask for one thing after the other, as the books that check their answers draw it. */
import { CremaError } from "../../foundation/base/errors.ts";
import type { Random } from "../../foundation/base/random.ts";
import type { CommandInvocation } from "../../storage/shard/execution/shard-context.ts";
import { ErrorReply as Refusal, type Reply } from "../../storage/shard/reply.ts";
import type { FaultKind } from "../fault-kind.ts";
import type { FleetLife } from "../machine.ts";
import { ENTRY } from "../virtual-process.ts";
import { drawDurationMs, drawLife, type Fault, type FaultTools, isUp } from "./fault.ts";

export type Work = (life: FleetLife) => Promise<void>;

export interface ClientBooks {
  /** What a client does next. */
  draw(random: Random): Work;
}

export interface ClientsOptions {
  readonly kind: FaultKind;
  /** What they do, for the trace. */
  readonly does: string;
  readonly clientsMax: number;
  readonly requestsMax: number;
  /** Between two requests, at least. */
  readonly thinkMs: number;
}

export function clientsFault(books: ClientBooks, options: ClientsOptions): Fault {
  const { kind, does, clientsMax, requestsMax } = options;
  return {
    kind,
    inject(tools) {
      const { fleet, random } = tools;
      const fits = (each: FleetLife): boolean =>
        isUp(each) && !fleet.isStray(each) && each.node.control.isListed;
      const life = drawLife(tools, fits);
      if (life === null) return null;
      const clients = random.nextBetween(1, clientsMax);
      for (let client = 0; client < clients; client++)
        askNext(tools, life, books, options, random.nextBetween(1, requestsMax));
      return `${clients} clients of ${life.name} ${does}`;
    },
  };
}

/** One client asks `left` times, and thinks in between. When its node dies it never asks again. */
function askNext(
  tools: FaultTools,
  life: FleetLife,
  books: ClientBooks,
  options: ClientsOptions,
  left: number,
): void {
  if (left === 0) return;
  const work = books.draw(tools.random);
  const next = (): void => askNext(tools, life, books, options, left - 1);
  tools.later(drawDurationMs(tools.random, options.thinkMs, options.thinkMs * 8), () =>
    life.process.enter(ENTRY.client, left, () => void work(life).then(next)),
  );
}

/** "refused": nothing was done. "unknown": nobody can say. */
export type Answer = Reply | "refused" | "unknown";

/** Does a call whose key is its second argument, or where `keyAt` says. */
export async function ask(
  { node: { router } }: FleetLife,
  call: CommandInvocation,
  how: "read" | "write",
  timeoutMs: number,
  keyAt = 1,
): Promise<Answer> {
  const shard = router.shardOf(call.args[keyAt] ?? "");
  return await answered((sink) => {
    if (how === "write") router.write(shard, { type: "call", ...call }, timeoutMs, sink);
    else router.read(shard, { type: "call", ...call }, "linearizable", timeoutMs, sink);
  });
}

interface Sink {
  reply(value: Reply): void;
  fail(error: CremaError): void;
}

/** What `start` tells its sink. */
export async function answered(start: (sink: Sink) => void): Promise<Answer> {
  try {
    const reply = await new Promise<Reply>((resolve, reject) => start({ reply: resolve, fail: reject }));
    return reply instanceof Refusal ? "refused" : reply;
  } catch (error) {
    if (!(error instanceof CremaError)) throw error;
    return error.ambiguous ? "unknown" : "refused";
  }
}
