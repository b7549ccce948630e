/** Serves eventual keyspaces to programs that are no members: a member answers their calls as it would its own program's. */
// @public

import { CremaError } from "../../foundation/base/errors.ts";
import {
  encodeValue,
  STRUCTURED_VALUE_BYTES_MAX,
  UnsendableValueError,
} from "../../foundation/encoding/value-codec.ts";
import * as wire from "../../foundation/encoding/wire.ts";
import type { Stamp } from "../../keyspaces/crdt/stamp.ts";
import { TooFewAnswersError } from "../../keyspaces/eventual/consistency.ts";
import { ServedStreams } from "../../library/services/served-streams.ts";
import { defineCall } from "../../network/transport/call.ts";
import type { Rpc } from "../../network/transport/rpc.ts";
import type { StreamItems } from "../services/served-streams.ts";
import type { BinaryChange } from "./keyspace-watch.ts";
import { type EventualSource, LocalKeyspaces } from "./local-keyspaces.ts";

/** Runs a method with its arguments. {@link METHODS} says which of them may be repeated. */
export const KEYSPACES = defineCall("keyspaces", {
  request: wire.checked<readonly [Method, ...unknown[]]>(
    "a known keyspace request",
    (data) => Array.isArray(data) && typeof data[0] === "string" && Object.hasOwn(METHODS, data[0]),
  ),
  response: wire.unchecked<KeyspaceAnswer>(),
  isForClients: true,
});
/** Returns the next changes of a watch, which begins if `stream` is null. */
export const WATCH_KEYSPACE = defineCall("watch-keyspace", {
  request: wire.row({ stream: wire.nullable(wire.number), keyspace: wire.string, prefix: wire.string }),
  response: wire.unchecked<WatchAnswer>(),
  isForClients: true,
});

/**
 * The effect of each call with one request and one response. `once`: repeating the call changes nothing more. `each-time`: every attempt
 * that arrives is a new write.
 */
export const METHODS = Object.freeze({
  get: "none",
  entries: "none",
  count: "none",
  members: "none",
  list: "none",
  repair: "none",
  add: "each-time",
  reserve: "none",
  planExclude: "none",
  planForgetCounter: "none",
  planSettings: "none",
  commit: "once",
});

export type Method = keyof typeof METHODS;
type Ask = (...given: readonly unknown[]) => Promise<unknown>;

/** What too few answers look like on their way: an error alone would lose who has answered. */
interface Shortfall {
  readonly what: string;
  readonly answered: readonly string[];
  readonly needed: number;
  readonly retryable: boolean;
}

/** The response to a call: a value or a shortfall. */
export interface KeyspaceAnswer {
  readonly value?: unknown;
  readonly shortfall?: Shortfall;
  /** The member's hybrid clock after the call. */
  readonly time: Stamp;
}

/** The next changes of a watch. */
export type WatchAnswer = StreamItems & {
  /** The member's hybrid clock after these changes. */
  readonly time: Stamp;
};

/** A text of so many bytes can be sent, whatever is in it. */
const FITS_BYTES = STRUCTURED_VALUE_BYTES_MAX / 4;
/** A watch that hears nothing answers after so long, so that its client knows that it lives. */
const WATCH_WAIT_MS = 2_000;

/** Answers clients, and whoever else asks by a call. */
export function serveKeyspaces(calls: Rpc, node: EventualSource): void {
  const api = new LocalKeyspaces(() => node);
  const streams = new ServedStreams(node.clock, (change) => {
    const [key, value] = change as BinaryChange;
    return key.length + (value?.length ?? 0);
  });
  const now = (): Stamp => node.eventual.replica.clock.next(node.clock.wallMs(), null);
  calls.handle(WATCH_KEYSPACE, async ({ stream, keyspace, prefix }, from) => {
    // The rights of a user are checked against the keyspace and prefix of each call.
    const owner = JSON.stringify([from.node, from.boot, keyspace, prefix]);
    const items = await (stream === null
      ? streams.begin(api.watch(keyspace, prefix, null), WATCH_WAIT_MS, owner)
      : streams.next(stream, WATCH_WAIT_MS, owner));
    return { ...items, time: now() };
  });
  calls.handle(KEYSPACES, async ([method, ...given]) => {
    const answer = await answerOf(api, method, given);
    return { ...answer, time: now() };
  });
}

async function answerOf(
  api: LocalKeyspaces,
  method: Method,
  given: readonly unknown[],
): Promise<Omit<KeyspaceAnswer, "time">> {
  try {
    const ask = api[method] as Ask;
    const value = (await ask.apply(api, [...given])) ?? null;
    if (typeof value === "object" || (typeof value === "string" && value.length > FITS_BYTES))
      encodeValue(value);
    return { value };
  } catch (error) {
    if (error instanceof TooFewAnswersError) return { shortfall: shortfallOf(error) };
    if (error instanceof UnsendableValueError) throw tooLarge(error);
    if (error instanceof TypeError || error instanceof RangeError)
      throw new CremaError("CREMA_PROTOCOL", error.message, { cause: error });
    throw error;
  }
}

/** The error for a value that does not fit a call. */
export function tooLarge(cause: UnsendableValueError): CremaError {
  return new CremaError("CREMA_VALUE_TOO_LARGE", `too large for a client: ${cause.message}`, { cause });
}

function shortfallOf({ what, answered, needed, retryable }: TooFewAnswersError): Shortfall {
  return { what, answered: [...answered], needed, retryable };
}
