/**
 * Every failure as a Redis client reads it: the first word is a code that client libraries know, the rest is for
 * people. Where Redis has the same error, the words are Redis'.
 */
import { unreachable } from "../../../foundation/base/assert.ts";
import { withoutMarks } from "../../../foundation/base/databases.ts";
import type { CremaError, CremaErrorCode } from "../../../foundation/base/errors.ts";
import { KEY_BYTES_MAX, SCRIPT_BYTES_MAX, VALUE_BYTES_MAX } from "../../../foundation/base/limits.ts";
import type { ErrorReply } from "../../../storage/shard/reply.ts";

export const NOT_AN_INTEGER = "ERR value is not an integer or out of range";
export const NOT_A_FLOAT = "ERR value is not a valid float";
export const SYNTAX_ERROR = "ERR syntax error";
export const OVERFLOW = "ERR increment or decrement would overflow";
const NO_SUCH_KEY = "ERR no such key";
export const OFFSET_OUT_OF_RANGE = "ERR offset is out of range";
export const STRING_TOO_LONG = "ERR string exceeds maximum allowed size (proto-max-bulk-len)";
export const SAME_OBJECTS = "ERR source and destination objects are the same";
export const CROSS_SLOT =
  "CROSSSLOT Keys in request don't hash to the same slot: use a {hash tag} to keep them on one shard";

export const SHORT_OF_MEMORY = "OOM command not allowed when used memory > 'maxmemory'.";

export const PATTERN_ELSEWHERE =
  "ERR BY and GET options of SORT need patterns with the same {hash tag} as the key, in front of the asterisk, unless there is one shard";

export function wrongArguments(command: string): string {
  return `ERR wrong number of arguments for '${command}' command`;
}

export function invalidExpireTime(command: string): string {
  return `ERR invalid expire time in '${command}' command`;
}

/** The refusal of a command that a shard decided. */
export function faultText({ code, text }: ErrorReply): string {
  switch (code) {
    case "refused":
      return withoutMarks(text);
    case "not-an-integer":
      return NOT_AN_INTEGER;
    case "not-a-float":
      return NOT_A_FLOAT;
    case "increment-overflow":
      return OVERFLOW;
    case "increment-nan":
      return "ERR increment would produce NaN or Infinity";
    case "long-string":
    case "value-too-large":
      return STRING_TOO_LONG;
    case "no-such-key":
      return NO_SUCH_KEY;
    case "wrong-type":
      return "WRONGTYPE Operation against a key holding the wrong kind of value";
    case "shard-full":
      return "OOM command not allowed: the shard of this key holds as many keys as it can";
    case "session-expired":
    case "session-overrun":
      return "BUSY this node's session was rejected and nothing was written, retry";
    case "transaction-ended":
      return "BUSY the transaction timed out and was aborted: nothing was changed, retry";
    case "queue-full":
      return "BUSY too many requests are waiting for a transaction that locks this key: nothing was changed, retry";
    case "denied":
      return "NOPERM permission denied";
    case "already-acknowledged":
      return "ERR the reply to this write is no longer available";
    default:
      return unreachable(code);
  }
}

/** The failure of a request that reached no decision, or whose decision is not known. */
export function failureText(error: CremaError): string {
  if (!error.ambiguous) return `${FAILURE_WORDS[error.code] ?? "ERR"} ${error.message}`;
  // Never CLUSTERDOWN or TRYAGAIN here: cluster clients repeat those by themselves, and this write may have happened.
  return `TIMEOUT ${error.message} (ambiguous: the write may have been applied)`;
}

/** First words that client libraries act upon; ERR for the rest. */
const FAILURE_WORDS: Readonly<Partial<Record<CremaErrorCode, string>>> = {
  CREMA_NO_LEADER: "CLUSTERDOWN",
  CREMA_NO_QUORUM: "CLUSTERDOWN",
  CREMA_NOT_LEADER: "CLUSTERDOWN",
  CREMA_NOT_READY: "CLUSTERDOWN",
  CREMA_QUARANTINED: "CLUSTERDOWN",
  CREMA_REMOVED: "CLUSTERDOWN",
  CREMA_UNREACHABLE: "CLUSTERDOWN",
  CREMA_BUSY: "BUSY",
  CREMA_MISPLACED: "TRYAGAIN",
  CREMA_CAPACITY: "OOM",
  CREMA_TIMEOUT: "TIMEOUT",
  CREMA_CROSS_SHARD: "CROSSSLOT",
  CREMA_DISK_FULL: "MISCONF",
  CREMA_STORE_UNWRITABLE: "MISCONF",
  CREMA_WRONG_TYPE: "WRONGTYPE",
  CREMA_READONLY: "READONLY",
  CREMA_REPLICA_LAGGING: "MASTERDOWN",
  CREMA_REPLICA_LOADING: "LOADING",
};

export function keyTooLong(bytes: number, bytesMax: number): string {
  return bytes === 0
    ? "ERR a key must have at least 1 byte"
    : `ERR a key of ${bytes} bytes is too long: at most ${bytesMax} are allowed`;
}

export function channelTooLong(bytes: number): string {
  return `ERR the name of a channel, of ${bytes} bytes, is too long: at most ${KEY_BYTES_MAX} are allowed`;
}

export function valueTooLarge(bytes: number): string {
  return `ERR a value of ${bytes} bytes is too large: at most ${VALUE_BYTES_MAX} are allowed`;
}

export function libraryTooLarge(bytes: number): string {
  return `ERR a library of ${bytes} bytes is too large: at most ${SCRIPT_BYTES_MAX} are allowed`;
}

/** Whether `text` refuses a string for its size, which Redis would mostly accept. */
export function isSizeLimit(text: string): boolean {
  return text === STRING_TOO_LONG || text.endsWith(`is too large: at most ${VALUE_BYTES_MAX} are allowed`);
}
