/** Errors of Node.js, recognised without `instanceof`: under Jest they come from another realm than this code. */
// @public

/** Whether `value` is an `Error` of any realm. */
export function isError(value: unknown): value is Error {
  return value instanceof Error || Object.prototype.toString.call(value) === "[object Error]";
}

/** Returns the `code` of an error, such as `ENOENT`; undefined when it has none. */
export function errorCode(value: unknown): unknown {
  return isError(value) && "code" in value ? value.code : undefined;
}
