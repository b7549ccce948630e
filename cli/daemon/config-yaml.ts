/**
 * Reads and writes configuration files in YAML. Every scalar is read as text and then interpreted by its setting, like a flag, so `no`,
 * `1:30`, `010` and `1.10` are never converted by a guess of their type. Error messages never quote the file, which may hold secrets.
 */
import type { Document, ErrorCode } from "yaml";
import { onDemand } from "../on-demand.ts";
import { BACKSLASH_ADVICE, type ConfigField, lineAt, placeOf } from "./config-text.ts";

type Yaml = typeof import("yaml");

const QUOTE = "put a value in quotes if it begins with punctuation or contains ': '";
const CAUSES: Readonly<Partial<Record<ErrorCode, string>>> = {
  BAD_DQ_ESCAPE: `unknown escape; ${BACKSLASH_ADVICE}`,
  BAD_INDENT: "wrong indentation or unclosed bracket; begin all settings in the same column",
  DUPLICATE_KEY: "a setting is given twice: remove one",
  MULTIPLE_DOCS: "a second document begins: put all settings into one",
  TAB_AS_INDENT: "YAML forbids tabs as indentation: use spaces",
  TAG_RESOLVE_FAILED: `tags are not supported; ${QUOTE}`,
};
const SYNTAX = `invalid YAML: write one setting per line, as "name: value", all in the same column, and ${QUOTE}`;
const NULL = /^(|~|null|Null|NULL)$/;

/** The fields of the one mapping in `text`. Throws an `Error` that names line, column and cause. */
export function readYamlFields(text: string): readonly ConfigField[] {
  const yaml = onDemand<Yaml>("yaml");
  const document = yaml.parseDocument(text, { schema: "failsafe", prettyErrors: false });
  const [problem] = [...document.errors, ...document.warnings];
  if (problem !== undefined)
    throw new Error(`${placeOf(text, problem.pos[0])}: ${CAUSES[problem.code] ?? SYNTAX}`);
  const { contents } = document;
  if (contents === null || (yaml.isScalar(contents) && contents.value === "")) return [];
  if (!yaml.isMap(contents)) throw new Error(`${placeOf(text, contents.range[0])}: ${SYNTAX}`);
  return contents.items.map(({ key, value }) => {
    const line = lineAt(text, key.range[0]);
    const read = (node: unknown): unknown => scalarOf(yaml, document, node, line);
    const target = yaml.isAlias(value) ? value.resolve(document) : value;
    return { name: String(key), value: yaml.isSeq(target) ? target.items.map(read) : read(value), line };
  });
}

/** Formats `fields`. Strings are double-quoted, so that any YAML version reads them as strings and control characters can be escaped. */
export function yamlText(fields: Readonly<Record<string, unknown>>): string {
  return onDemand<Yaml>("yaml").stringify(fields, {
    defaultKeyType: "PLAIN",
    defaultStringType: "QUOTE_DOUBLE",
    doubleQuotedAsJSON: true,
    lineWidth: 0,
  });
}

/** The text of a scalar. A collection is returned as it is, and the caller refuses it. */
function scalarOf(yaml: Yaml, document: Document, node: unknown, line: number): unknown {
  const target = yaml.isAlias(node) ? node.resolve(document) : node;
  if (target === undefined) throw new Error(`line ${line}: the alias has no anchor; ${QUOTE}`);
  if (target !== null && !yaml.isScalar(target)) return target;
  if (target === null || (target.type === "PLAIN" && NULL.test(String(target.value))))
    throw new Error(`line ${line}: the setting has no value: remove the line, or put the value in quotes`);
  if (target.type === "PLAIN" && /^[\u201c\u201e\u2018].*[\u201c\u201d\u2019]$/.test(String(target.value)))
    throw new Error(`line ${line}: strings need straight quotes ("), not typographic ones`);
  return target.value;
}
