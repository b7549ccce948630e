/**
 * Redis' commands on hashes, lists, sets, sorted sets and streams, for programs: arguments in, a promise of the shard's reply out. What they mean
 * stands in `src/execution/commands`.
 */

import { SHARD_COMMANDS } from "../../../execution/commands/command-table.ts";
import { addAbortListener, removeAbortListener } from "../../../foundation/base/abort-signal.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import type { ReadPace } from "../../../foundation/scheduler/read-pace.ts";
import {
  CALL_OPTIONS,
  type CallOptions,
  checkOptions,
  NO_OPTIONS,
} from "../../../requests/contracts/call-options.ts";
import { faultError, promisedReply, throwFaults } from "../../../requests/contracts/promised-reply.ts";
import type { RequestApi } from "../../../requests/contracts/request-api.ts";
import { keyError } from "../../../requests/replica/request-limits.ts";
import { keyPositions } from "../../../storage/shard/execution/command-metadata.ts";
import { checkedCommand } from "../../../storage/shard/execution/command-table.ts";
import type { CommandInvocation } from "../../../storage/shard/execution/shard-context.ts";
import { ErrorReply, type Reply } from "../../../storage/shard/reply.ts";
import type { ReplySink, TransactionStep } from "../../../storage/shard/shard-api.ts";
import { NO_WAIT, readUnordered } from "../../../storage/shard/shard-api.ts";
import { binaryOf, type CacheValue } from "../cache-values.ts";
import type { Connecting } from "../connecting.ts";

export type { Reply };

export class CollectionCommands {
  readonly #shardApi: RequestApi;
  readonly #defaultTimeoutMs: number;
  readonly #connecting: () => Connecting | null;
  readonly #pace: ReadPace;

  constructor(
    shardApi: RequestApi,
    defaultTimeoutMs: number,
    connecting: () => Connecting | null,
    pace: ReadPace,
  ) {
    this.#pace = pace;
    this.#connecting = connecting;
    this.#shardApi = shardApi;
    this.#defaultTimeoutMs = defaultTimeoutMs;
  }

  /**
   * Does the command that `words` tell, name first, on the shard of its key. Texts in the reply are binary. Linearizable; what it writes is applied exactly
   * once. When `signal` aborts one that waits, such as BLPOP, what it took is put back. With `mayWait` false such a command answers null at once if it finds nothing.
   */
  async ask(words: readonly CacheValue[], given?: CallOptions, mayWait?: boolean): Promise<Reply> {
    return this.askBinary(words.map(binaryOf), given, mayWait);
  }

  /** As {@link ask}, for arguments that are binary strings already. Throws what is wrong with them. */
  askBinary(args: readonly string[], given: CallOptions = NO_OPTIONS, mayWait = true): Promise<Reply> {
    const options = checkOptions(given, CALL_OPTIONS);
    const connecting = this.#connecting();
    if (connecting !== null)
      return connecting.run(options, (timeoutMs) => this.askBinary(args, { ...options, timeoutMs }, mayWait));
    const { spec, shard, call } = this.#prepare(args);
    const { timeoutMs = this.#defaultTimeoutMs, signal } = options;
    const waitsMs = spec.waits?.forMs(call.args) ?? null;
    if (waitsMs !== null) return this.#wait(shard, call, mayWait ? waitsMs : NO_WAIT, { timeoutMs, signal });
    const writes = spec.flags.includes("write");
    const reply = promisedReply((sink) => {
      if (writes) this.#shardApi.write(shard, { type: "call", ...call }, timeoutMs, sink);
      else readUnordered(this.#shardApi, shard, { type: "call", ...call }, "linearizable", timeoutMs, sink);
    }, signal);
    return writes ? reply : this.#pace.after(reply);
  }

  /** Returns a command with binary arguments as a step of a transaction. */
  stepOf(args: readonly string[]): TransactionStep {
    const { spec, shard, call } = this.#prepare(args);
    const step = { type: "call", ...call } as const;
    return spec.flags.includes("write")
      ? { shard, command: step, query: null }
      : { shard, command: null, query: step };
  }

  /** Applies write commands with binary arguments as one transaction. Rejects with the first error reply. */
  async writeAll(
    commands: readonly (readonly string[])[],
    given: CallOptions = NO_OPTIONS,
  ): Promise<readonly Reply[]> {
    const options = checkOptions(given, CALL_OPTIONS);
    const connecting = this.#connecting();
    if (connecting !== null)
      return connecting.run(options, (timeoutMs) => this.writeAll(commands, { ...options, timeoutMs }));
    const { timeoutMs = this.#defaultTimeoutMs, signal } = options;
    const steps = commands.map((args) => this.stepOf(args));
    const replies = (await promisedReply(
      (sink) => this.#shardApi.transact(steps, [], timeoutMs, sink),
      signal,
    )) as readonly Reply[];
    for (const reply of replies) if (reply instanceof ErrorReply) throw faultError(reply);
    return replies;
  }

  /** Returns the version of a key of any type, or 0 if it does not exist. The client must have connected. */
  async versionOf(
    text: string,
    { timeoutMs = this.#defaultTimeoutMs, signal }: CallOptions,
  ): Promise<number> {
    const key = binaryOf(text);
    const query = { type: "uncounted", query: { type: "get-versioned", key } } as const;
    const reply = await promisedReply(
      (sink) => this.#shardApi.read(this.#shardOf(key), query, "linearizable", timeoutMs, sink),
      signal,
    );
    return Array.isArray(reply) ? Number(reply[1]) : 0;
  }

  /** Applies a write command if its key, which follows the name, has `version`. Returns whether it did. */
  async writeIfVersion(
    words: readonly CacheValue[],
    version: number,
    { timeoutMs = this.#defaultTimeoutMs, signal }: CallOptions,
  ): Promise<boolean> {
    const args = words.map(binaryOf);
    const step = this.stepOf(args);
    const condition = { shard: step.shard, key: args[1] as string, version };
    const replies = await promisedReply(
      (sink) => this.#shardApi.transact([step], [condition], timeoutMs, sink),
      signal,
    );
    return replies !== null && throwFaults(replies as readonly Reply[]).length > 0;
  }

  #prepare(args: readonly string[]) {
    const spec = checkedCommand(SHARD_COMMANDS, { args });
    if (spec instanceof ErrorReply) throw faultError(spec);
    const shard = this.#shardOf(args[keyPositions(spec, args)[0] ?? 0] ?? "");
    const call = spec.isTimed ? { args, atMs: Math.floor(this.#shardApi.wallMs()) } : { args };
    return { spec, shard, call };
  }

  #wait(
    shard: ShardId,
    call: CommandInvocation,
    forMs: number,
    { timeoutMs, signal }: { readonly timeoutMs: number; readonly signal: CallOptions["signal"] },
  ): Promise<Reply> {
    const start = (sink: ReplySink): unknown => this.#shardApi.wait(shard, call, forMs, timeoutMs, sink);
    if (signal === undefined) return promisedReply(start);
    if (signal.aborted) return promisedReply(start, signal);
    return promisedReply((sink) => {
      const onAbort = (): void => {
        const ambiguous = !waiting.leave();
        const outcome = ambiguous ? "is put back if this process keeps running" : "is put back";
        sink.fail(
          new CremaError("CREMA_ABORTED", `aborted while waiting: any element that was taken ${outcome}`, {
            ambiguous,
            cause: signal.reason,
          }),
        );
      };
      // Before anybody else can abort: an answer that was given is not put back any more.
      const settled = (): void => removeAbortListener(signal, onAbort);
      addAbortListener(signal, onAbort);
      const waiting = this.#shardApi.wait(shard, call, forMs, timeoutMs, {
        reply(value) {
          settled();
          sink.reply(value);
        },
        fail(error) {
          settled();
          sink.fail(error);
        },
      });
    });
  }

  /** Throws what the key is refused with, and CREMA_NOT_READY before there is a map. */
  #shardOf(key: string): ShardId {
    const error = keyError(key);
    if (error !== null) throw error;
    return this.#shardApi.shardOf(key);
  }
}
