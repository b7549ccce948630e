/** Validates the values of a namespace with a schema of any library that implements Standard Schema. @see https://standardschema.dev */
import { isDeepStrictEqual } from "node:util";
import { isBytes } from "../../foundation/base/arguments.ts";

/** One reason why a value is invalid. */
export interface SchemaIssue {
  readonly message: string;
  /** Where in the value the issue is. */
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

/** The result of a validation: the value, which the schema may have transformed, or the issues. */
export type SchemaResult<Value> =
  { readonly value: Value; readonly issues?: undefined } | { readonly issues: readonly SchemaIssue[] };

/** The part of the Standard Schema interface that Crema uses. Schemas of Zod and Valibot implement it. */
export interface StandardSchema<Value, Input = unknown> {
  readonly "~standard": {
    readonly version: 1;
    readonly validate: (value: unknown) => SchemaResult<Value> | Promise<SchemaResult<Value>>;
    readonly types?: { readonly input: Input; readonly output: Value } | undefined;
  };
}

const ISSUES_SHOWN_MAX = 3;

/** Throws `TypeError` unless `schema` implements the interface. */
export function checkSchema(schema: StandardSchema<unknown>): void {
  if (typeof schema["~standard"]?.validate !== "function")
    throw new TypeError("schema must implement Standard Schema, as the schemas of Zod and Valibot do");
}

/** Returns the output of `schema` for `value`. Throws `TypeError`, with the issues as its `cause`, if the value is invalid. */
export function validated<Value>(schema: StandardSchema<Value>, value: unknown): Value {
  const result = schema["~standard"].validate(value);
  if ("then" in result) {
    // The error below reports the failure, so a rejection of the validator must not also end the process.
    result.catch(() => {});
    rethrowFromZod(schema, value);
    throw new TypeError("the schema is asynchronous, but a namespace validates synchronously");
  }
  const { issues } = result;
  if (!issues) return result.value;
  const shown = issues.slice(0, ISSUES_SHOWN_MAX).map(issueText).join("; ");
  throw new TypeError(`the value does not match the schema: ${shown}`, { cause: issues });
}

/** Zod also returns a promise if a synchronous transform or refinement throws. Only its own `safeParse` reports that error at once. */
function rethrowFromZod(schema: StandardSchema<unknown>, value: unknown): void {
  try {
    (schema as { safeParse?(value: unknown): unknown }).safeParse?.(value);
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    if (!/synchronous parse/i.test(reason))
      throw new TypeError(`the schema threw an error: ${reason}`, { cause });
  }
}

/** Whether two outputs of a schema are equal. A field that is undefined counts as omitted, and a `Buffer` as a `Uint8Array`. */
export function isSameOutput(one: unknown, other: unknown): boolean {
  if (one === other || isDeepStrictEqual(one, other)) return true;
  if (isBytes(one) && isBytes(other)) return Buffer.compare(one, other) === 0;
  if (Array.isArray(one) && Array.isArray(other))
    return one.length === other.length && one.every((item, at) => isSameOutput(item, other[at]));
  if (!isPlainObject(one) || !isPlainObject(other)) return false;
  return Object.keys({ ...one, ...other }).every((field) => isSameOutput(one[field], other[field]));
}

function isPlainObject(value: unknown): value is Record<string, unknown> {
  if (typeof value !== "object" || value === null) return false;
  const prototype = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

function issueText({ message, path = [] }: SchemaIssue): string {
  const place = Array.from(path, (step) => String(typeof step === "object" ? step.key : step)).join(".");
  return place === "" ? message : `${place}: ${message}`;
}
