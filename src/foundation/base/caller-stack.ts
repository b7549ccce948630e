/**
 * Gives errors the stack of the program that awaits them. An error that a timer or a socket handler creates has only Crema's frames, and
 * capturing a stack for every call would cost more than most calls do. V8 adds the chain of awaiting functions to a stack that is captured
 * in a promise handler, so the error is created again there. Successful calls pay nothing for that.
 */
import { CremaError } from "./errors.ts";

/** Returns a promise like `promise`, whose `CremaError` names the functions that await it. */
export function withCallerStack<Result>(promise: Promise<Result>): Promise<Result> {
  return promise.catch(rethrowForCaller);
}

/**
 * Returns a value for the `resolve` of a caller's promise, which makes it reject with `error` as in {@link withCallerStack}. The rejection is
 * created on demand, so none is left unhandled if the promise has settled already.
 */
export function rejectionForCaller(error: CremaError): PromiseLike<never> {
  // biome-ignore lint/suspicious/noThenProperty: this object is meant to be a thenable.
  return { then: (resolve, reject) => Promise.resolve(error).then(rethrowForCaller).then(resolve, reject) };
}

/** Throws `error` from a promise handler, with the stack of the caller. It is copied, because one error may fail many calls. */
export function rethrowForCaller(error: unknown): never {
  if (!(error instanceof CremaError) || error.constructor !== CremaError) throw error;
  throw Object.assign(new CremaError(error.code, error.message, { cause: error.cause }), error);
}
