/**
 * Turns the error responses of a node's HTTP API into exceptions.
 */
import { escapeControls, escapingReviver } from "../terminal/escaping.ts";
import { AnswerRefused } from "./answer-refused.ts";
import type { HttpAnswer } from "./http-exchange.ts";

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
