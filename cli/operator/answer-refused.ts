/**
 * How asking a node can fail, apart enough for commands that try again.
 */
import { CommandFailed } from "../command-failed.ts";
import { escapeControls, escapingReviver } from "../terminal/escaping.ts";
import type { HttpAnswer } from "./http-exchange.ts";

export interface Refusal {
  readonly status: number;
  /** The node's code, where it gave one. */
  readonly code?: string;
  /** The same request may succeed later; or nobody knows whether it did. */
  readonly retryable?: boolean;
}

/** A node answered, and the answer is no. */
export class AnswerRefused extends CommandFailed {
  readonly status: number;
  readonly code: string | undefined;
  readonly retryable: boolean;

  constructor(message: string, { status, code, retryable = false }: Refusal) {
    super(message);
    this.status = status;
    this.code = code;
    this.retryable = retryable;
  }
}

/** Nobody answered, or not to the end. */
export class NodeUnreachable extends CommandFailed {}

/** The body of a good answer; throws the words of any other. */
export function accepted({ status, body }: HttpAnswer): Buffer {
  if (status >= 200 && status < 300) return body;
  throw refusalOf(status, body.toString());
}

/** The node knows the request and has no such key; any other 404 comes from something that is not a crema node. */
export function isMissingKey({ status, body }: HttpAnswer): boolean {
  return status === 404 && body.includes('"KEY_NOT_FOUND"');
}

/** Errors come as JSON: a message, a code, and whether the write may have happened. */
export function refusalOf(status: number, text: string): AnswerRefused {
  const failure = failureIn(text);
  if (failure === null)
    return new AnswerRefused(`HTTP ${status}: ${escapeControls(text.slice(0, 200))}`, { status });
  const code = "code" in failure ? String(failure.code) : undefined;
  const ambiguous = "ambiguous" in failure && failure.ambiguous === true;
  const retryable = "retryable" in failure && failure.retryable === true;
  const shown = code === undefined ? "" : ` [${code}]`;
  const doubt = ambiguous ? "\nThe write may or may not have been applied." : "";
  return new AnswerRefused(`${String(failure.message)}${shown}${doubt}`, {
    status,
    retryable: retryable || ambiguous,
    ...(code === undefined ? {} : { code }),
  });
}

/** null: it was not a crema node that answered. */
function failureIn(text: string): { readonly message: unknown } | null {
  let failure: unknown;
  try {
    failure = JSON.parse(text, escapingReviver);
  } catch {
    return null;
  }
  return typeof failure === "object" && failure !== null && "message" in failure ? failure : null;
}
