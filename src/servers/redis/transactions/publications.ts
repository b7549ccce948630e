/**
 * The `PUBLISH` commands of a transaction. They become steps on the shard of its first key, so that their messages follow that shard's log.
 * A transaction without keys has no place in a log, and publishes directly.
 */

import { SHARD_COMMANDS } from "../../../execution/commands/command-table.ts";
import { integerForm } from "../../../execution/commands/replies/reply-forms.ts";
import type { Message } from "../../../foundation/base/message.ts";
import { firstKeyOf } from "../../../storage/shard/log-op.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import type { TransactionStep } from "../../../storage/shard/shard-api.ts";
import type { Client } from "../client.ts";
import type { Request } from "../request.ts";

export function isPublish({ spec }: Request): boolean {
  return spec.name === "publish" || spec.name === "spublish";
}

export class Publications {
  readonly #client: Client;
  /** The position of each request among all steps. */
  readonly #positions = new Map<Request, number>();
  #key: string | undefined;

  constructor(client: Client) {
    this.#client = client;
  }

  /** Adds a `PUBLISH` that follows `stepsBefore` steps of other commands. */
  add(request: Request, stepsBefore: number): void {
    this.#positions.set(request, stepsBefore + this.#positions.size);
  }

  isLogged(request: Request): boolean {
    return this.#key !== undefined && this.#positions.has(request);
  }

  /** Returns `steps` with a step for each message, if the messages can be logged. */
  insertInto(steps: readonly TransactionStep[]): readonly TransactionStep[] {
    const { shardApi } = this.#client;
    const key = firstKeyOf(steps, SHARD_COMMANDS);
    if (key === undefined) return steps;
    this.#key = key;
    const shard = shardApi.shardOf(key);
    const all: TransactionStep[] = [];
    let taken = 0;
    for (const [request, position] of this.#positions) {
      while (all.length < position) all.push(steps[taken++] as TransactionStep);
      all.push({
        shard,
        command: { type: "publish", key, ...messageOf(request) },
        query: null,
        ignoresVersion: true,
      });
    }
    return all.concat(steps.slice(taken));
  }

  /** Answers the logged commands once their messages are delivered. Returns the replies of the other steps. */
  answer(replies: readonly Reply[]): readonly Reply[] {
    if (this.#key === undefined) return replies;
    const { shardApi, messages } = this.#client.services;
    const requests = [...this.#positions.keys()];
    const published = requests.map(messageOf);
    const counts = published.map(({ kind, channel }) => messages.receivers(kind, channel));
    messages.whenDelivered(shardApi.shardOf(this.#key), published, () => {
      for (const [at, request] of requests.entries()) request.answer(integerForm, counts[at] ?? 0);
    });
    const own = new Set(this.#positions.values());
    return replies.filter((_, position) => !own.has(position));
  }
}

function messageOf(request: Request): Message {
  const kind = request.spec.name === "publish" ? "channel" : "shard-channel";
  return { kind, channel: request.arg(1), text: request.arg(2) };
}
