/**
 * EXEC: what the queued commands want of the shards is asked at one moment. What is about the connection or the node follows once that is decided, for
 * nothing may happen if a watched key has changed.
 */

import { hash } from "node:crypto";
import { isSizeLimit } from "../../../execution/commands/replies/error-text.ts";
import { type ReplyForm, replyArray } from "../../../execution/commands/replies/reply-forms.ts";
import { scriptForm } from "../../../execution/commands/replies/script-reply.ts";
import type { CremaError } from "../../../foundation/base/errors.ts";
import { ANY_SHARD } from "../../../foundation/base/ids.ts";
import { isFurtherLimit, rolledBack } from "../../../storage/shard/metering/limit-replies.ts";
import { ErrorReply, type Reply } from "../../../storage/shard/reply.ts";
import type { ReplySink, TransactionCondition } from "../../../storage/shard/shard-api.ts";
import { extraTimeMs } from "../../../storage/shard/transactions/extra-time.ts";
import { refusalInExec } from "../access-check.ts";
import { commandRoute } from "../pipeline/request-route.ts";
import { Request, type RequestOwner } from "../request.ts";
import { orderOf } from "../scripts/script-orders.ts";
import { isPublish, Publications } from "./publications.ts";
import { RecordedSteps } from "./recorded-steps.ts";
import type { QueuedCommand } from "./transaction.ts";

const COMMANDS_PER_REPORT = 1_024;

const changedForm: ReplyForm = (writer) => writer.nullArray();

export class Execution implements RequestOwner, ReplySink {
  readonly #exec: Request;
  readonly #steps: RecordedSteps;
  readonly #requests: readonly Request[];
  #publications: Publications | null = null;
  #unsettled: number;
  #isDecided = false;
  #work = 0;

  constructor(exec: Request, commands: readonly QueuedCommand[]) {
    this.#exec = exec;
    const steps = new RecordedSteps(exec.shardApi);
    this.#steps = steps;
    const nowMs = exec.client.services.clock.nowMs();
    this.#requests = commands.map(({ entry, args, longArguments, database }) => {
      this.#countWork();
      const request = new Request(exec.client, entry, args, nowMs, this, longArguments);
      request.steps = steps;
      request.enter(database);
      if (entry.spec.group === "scripting") request.path = commandRoute(exec.client, entry, args, true).path;
      return request;
    });
    this.#unsettled = commands.length;
  }

  get origin(): object | undefined {
    return this.#exec.origin;
  }

  /** Answers EXEC, if all `conditions` hold when the shards decide. Throws when nothing can be asked now. */
  begin(conditions: readonly TransactionCondition[]): void {
    const { client, timeoutMs } = this.#exec;
    let bytes = 0;
    for (const request of this.#requests) {
      this.#countWork();
      if (isPublish(request)) {
        this.#addPublication(request);
        bytes += request.argumentBytes;
      }
      if (!asksShards(request)) continue;
      client.tracking?.starts(request, this.#exec);
      run(request);
      bytes += request.argumentBytes;
      const text = request.errorText;
      if (text !== null && (isSizeLimit(text) || isFurtherLimit(text))) {
        this.#exec.reply(rolledBack(text));
        return;
      }
    }
    const steps = this.#publications?.insertInto(this.#steps.steps) ?? this.#steps.steps;
    const send = (): void =>
      client.shardApi.transact(steps, conditions, timeoutMs + extraTimeMs(steps.length, bytes), this);
    const { inRun, owner } = this.#exec;
    if (steps.length + conditions.length === 0) this.reply([]);
    else if (inRun === null) send();
    else if (!inRun.addTransaction(steps, this)) {
      owner.reroute?.(this.#exec);
      owner.resendInTurn?.(this.#exec, send);
    }
  }

  /** Takes the place of {@link begin} if the byte path has already sent one step for each command. `forms` write their replies. */
  awaitSent(forms: readonly ReplyForm[]): void {
    for (const [at, request] of this.#requests.entries()) {
      request.form = forms[at] as ReplyForm;
      this.#steps.expect(request);
    }
  }

  reply(value: Reply): void {
    if (value === null) {
      this.#exec.answer(changedForm, null);
      return;
    }
    if (value instanceof ErrorReply) {
      this.#exec.reply(value);
      return;
    }
    // What the client publishes to itself comes behind the answer.
    this.#exec.client.subscriber?.line.hold();
    this.#steps.answer(this.#publications?.answer(replyArray(value)) ?? replyArray(value));
    for (const request of this.#requests)
      if (!asksShards(request) && !request.settled && this.#publications?.isLogged(request) !== true)
        request.attempt(run);
    this.#isDecided = true;
    if (this.#unsettled === 0) this.#answer();
  }

  fail(error: CremaError): void {
    this.#exec.fail(error);
  }

  settled(request: Request): void {
    this.#countWork();
    const { stats, clock } = this.#exec.client.services;
    stats.record(request, clock.nowMs() - request.startedMs);
    if (--this.#unsettled === 0 && this.#isDecided) this.#answer();
  }

  #addPublication(request: Request): void {
    const refusal = refusalInExec(request);
    if (refusal !== null) {
      request.refuse(refusal);
      return;
    }
    this.#publications ??= new Publications(request.client);
    this.#publications.add(request, this.#steps.steps.length);
  }

  #countWork(): void {
    if (++this.#work % COMMANDS_PER_REPORT === 0) this.#exec.client.services.turns.progress();
  }

  #answer(): void {
    const requests = this.#requests;
    this.#exec.answer(
      (writer) => {
        writer.array(requests.length);
        for (const { errorText, form, value } of requests)
          if (errorText === null) form(writer, value);
          else writer.error(errorText);
      },
      requests.map(({ value }) => value),
    );
    this.#exec.client.subscriber?.line.releaseBehindAnswer();
  }
}

/** Whether its effect is on keys alone. */
function asksShards({ spec }: Request): boolean {
  return spec.family === "read" || spec.family === "write" || spec.family === "keyspace";
}

function run(request: Request): void {
  const refusal = refusalInExec(request);
  if (refusal !== null) request.refuse(refusal);
  else if (request.spec.listsKeys === true) recordListing(request);
  else request.run();
}

// KEYS, SCAN and RANDOMKEY in a transaction. Its steps are fixed before any is answered, but these commands ask until they have enough. So each
// becomes one step that is a script, which sees the earlier writes of the transaction while all shards are locked.

const source = "return redis.pcall(unpack(ARGV))";
const NAME = hash("sha1", source);

/** Adds the step for `request` to its transaction. */
function recordListing(request: Request): void {
  const order = orderOf(request, NAME, true, ["eval", source, "0", ...request.sent]);
  request.writeOn(
    ANY_SHARD,
    { type: "run-script", source, order: { ...order, tells: undefined } },
    scriptForm,
  );
}
