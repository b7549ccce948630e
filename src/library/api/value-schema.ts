/** Validates the values of a namespace with a schema of any library that implements Standard Schema. @see https://standardschema.dev */

/** One reason why a value is invalid. */
export interface SchemaIssue {
  readonly message: string;
  /** Where in the value the issue is. */
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

/** The result of a validation: the value, which the schema may have transformed, or the issues. */
export type SchemaResult<Value> =
  | { readonly value: Value; readonly issues?: undefined }
  | { readonly issues: readonly SchemaIssue[] };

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
    throw new TypeError("the schema is asynchronous, but a namespace validates synchronously");
  }
  const { issues } = result;
  if (!issues) return result.value;
  const shown = issues.slice(0, ISSUES_SHOWN_MAX).map(issueText).join("; ");
  throw new TypeError(`the value does not match the schema: ${shown}`, { cause: issues });
}

function issueText({ message, path = [] }: SchemaIssue): string {
  const place = Array.from(path, (step) => String(typeof step === "object" ? step.key : step)).join(".");
  return place === "" ? message : `${place}: ${message}`;
}
