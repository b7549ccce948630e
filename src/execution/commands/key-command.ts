/**
 * The usual forms of the commands on one string, counter or expiry. A command parses them in one function, which reads its arguments and names
 * its operation through a {@link KeyCall}. On the byte path that copies the received bytes into the log, and in a script or on the general path
 * it builds the same operation from strings.
 */
import type { ArgumentBytes, SpanWriter } from "../../foundation/base/argument-bytes.ts";
import type { LogOp } from "../../storage/shard/log-op.ts";
import { encodeDelete } from "../../storage/shard/ops/delete.ts";
import { encodeExpire } from "../../storage/shard/ops/expire.ts";
import { encodeIncrement } from "../../storage/shard/ops/increment.ts";
import { encodeSet, type SetOp } from "../../storage/shard/ops/set.ts";
import { existsQuery } from "../../storage/shard/queries/all-queries.ts";
import { getQuery } from "../../storage/shard/queries/strings.ts";
import type { Query } from "../../storage/shard/query.ts";
import type { CommandContext } from "./command-context.ts";
import type { ByteCommand } from "./command-spec.ts";
import { okForm, type ReplyForm } from "./replies/reply-forms.ts";

type SetCondition = Exclude<SetOp["condition"], "if-version">;

/** The arguments of a command whose key is argument 1, and the operations on that key. Each operation returns true. */
export interface KeyCall {
  readonly args: Pick<ArgumentBytes, "count" | "isWord" | "positiveAt">;
  get(): true;
  exists(): true;
  /** Stores the argument at `valueIndex`. `ttlMs` is positive or `NO_TTL`. */
  set(valueIndex: number, ttlMs: number, condition: SetCondition): true;
  increment(by: number): true;
  expire(ttlMs: number): true;
  delete(): true;
}

type KeyCommand = Pick<ByteCommand, "form" | "readsStrings"> &
  (
    | { readonly parse: (call: KeyCall) => true; readonly otherwise?: never }
    | {
        /** Calls one operation, or returns false. */
        readonly parse: (call: KeyCall) => boolean;
        /** Runs the rare and the invalid forms, which `parse` has declined. */
        readonly otherwise: (context: CommandContext) => void;
      }
  );

/** Returns the `run` and `bytes` of a declaration. */
export function keyCommand({ parse, otherwise, ...reply }: KeyCommand): {
  run(context: CommandContext): void;
  bytes: ByteCommand;
} {
  return {
    run(context) {
      if (!parse(new StringCall(context, reply.form))) otherwise?.(context);
    },
    bytes: { ...reply, encode: (args, to) => parse(new ByteCall(args, to)) },
  };
}

class ByteCall implements KeyCall {
  readonly args: ArgumentBytes;
  readonly #to: SpanWriter;

  constructor(args: ArgumentBytes, to: SpanWriter) {
    this.args = args;
    this.#to = to;
  }

  get(): true {
    this.#to.u8(getQuery.tag);
    this.args.write(1, this.#to);
    return true;
  }

  exists(): true {
    this.#to.u8(existsQuery.tag);
    this.#to.varint(1);
    this.args.write(1, this.#to);
    return true;
  }

  set(valueIndex: number, ttlMs: number, condition: SetCondition): true {
    encodeSet(this.#to, this.args, valueIndex, ttlMs, condition);
    return true;
  }

  increment(by: number): true {
    encodeIncrement(this.#to, this.args, by);
    return true;
  }

  expire(ttlMs: number): true {
    encodeExpire(this.#to, this.args, ttlMs);
    return true;
  }

  delete(): true {
    encodeDelete(this.#to, this.args);
    return true;
  }
}

class StringCall implements KeyCall {
  readonly args = this;
  readonly count: number;
  readonly #context: CommandContext;
  readonly #form: ReplyForm;
  readonly #key: string;

  constructor(context: CommandContext, form: ReplyForm) {
    this.count = context.args.length;
    this.#context = context;
    this.#form = form;
    this.#key = context.arg(1);
  }

  isWord(index: number, word: string): boolean {
    const text = this.#context.arg(index);
    return text.length === word.length && text.toLowerCase() === word;
  }

  positiveAt(index: number): number {
    const text = this.#context.arg(index);
    return /^[1-9]\d{0,11}$/.test(text) ? Number(text) : 0;
  }

  get(): true {
    return this.#read({ type: "get", key: this.#key });
  }

  exists(): true {
    return this.#read({ type: "exists", keys: [this.#key] });
  }

  set(valueIndex: number, ttlMs: number, condition: SetCondition): true {
    const value = this.#context.valueArg(valueIndex);
    if (!this.#context.valueFits(value)) return true;
    return this.#write(
      { type: "set", key: this.#key, value, ttlMs, condition, expectedVersion: 0, returnOld: false },
      condition === "always" ? okForm : this.#form,
    );
  }

  increment(by: number): true {
    return this.#write({ type: "increment", key: this.#key, by });
  }

  expire(ttlMs: number): true {
    return this.#write({ type: "expire", key: this.#key, ttlMs, condition: "always" });
  }

  delete(): true {
    return this.#write({ type: "delete", keys: [this.#key] });
  }

  #read(query: Query): true {
    this.#context.readKey(this.#key, query, this.#form);
    return true;
  }

  #write(op: LogOp, form = this.#form): true {
    this.#context.writeKey(this.#key, op, form);
    return true;
  }
}
