/** The error for an application's key that has a name which the library needs. The library leaves such a key as it is. */
import { CremaError } from "../../foundation/base/errors.ts";

/** `purpose` says what the library keeps at `key`, such as "a rate limit". */
export function foreignKeyError(key: string, purpose: string, cause?: unknown): CremaError {
  const message = `the key '${key}' holds other data than ${purpose}, and was left as it is; use another name or prefix`;
  return new CremaError("CREMA_WRONG_TYPE", message, { cause });
}

/** Settles as `work` does, but reports CREMA_WRONG_TYPE as a collision at `key`. */
export async function namingCollision<Result>(
  work: Promise<Result>,
  key: string,
  purpose: string,
): Promise<Result> {
  try {
    return await work;
  } catch (error) {
    const isCollision = error instanceof CremaError && error.code === "CREMA_WRONG_TYPE";
    throw isCollision ? foreignKeyError(key, purpose, error) : error;
  }
}
