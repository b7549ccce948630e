/**
 * Recognises scripts that use only the keys which they declare, as most rate limiters and locks do. These can be pipelined like commands.
 * The analysis is conservative: it identifies variables by name, and rejects every use of `redis` or `KEYS` that it does not know.
 */
// @public
import { parse } from "../lua/syntax/parser.ts";
import { LuaSyntaxError } from "../lua/syntax/syntax-error.ts";
import type { Expression, Statement, Variable } from "../lua/syntax/tree.ts";
import { scriptCommand } from "./script-commands.ts";

/** Longer scripts are not analysed, because parsing blocks the event loop. */
const SOURCE_BYTES_MAX = 16 * 1024;
/** The globals that give no access to `redis`, `KEYS` or the environment. */
const SAFE_GLOBALS: ReadonlySet<string> = new Set(
  "ARGV assert bit cjson cmsgpack error ipairs math next pairs pcall select string struct table tonumber tostring type unpack".split(
    " ",
  ),
);

type Node = Expression | Statement;

/** Returns false if the script may use undeclared keys, or if that cannot be decided. */
export function usesOnlyDeclaredKeys(source: string): boolean {
  if (source.length > SOURCE_BYTES_MAX) return false;
  try {
    return new KeyAnalysis().accepts(parse(source.replace(/^#!.*/, ""), "script").body);
  } catch (error) {
    if (error instanceof LuaSyntaxError) return false;
    throw error;
  }
}

class KeyAnalysis {
  /** Variables that are passed as keys. */
  readonly #keyNames = new Set<string>();
  /** Variables that may hold anything else than an element of `KEYS`. */
  readonly #otherNames = new Set<string>();

  accepts(body: readonly Statement[]): boolean {
    const pending: Node[] = [...body];
    for (let node = pending.pop(); node !== undefined; node = pending.pop()) {
      const children = this.#visit(node);
      if (children === null) return false;
      pending.push(...children);
    }
    return [...this.#keyNames].every((name) => !this.#otherNames.has(name));
  }

  /** Returns the nodes below `node` that remain to be checked, or null to reject the script. */
  #visit(node: Node): readonly Node[] | null {
    switch (node.type) {
      case "global":
        return SAFE_GLOBALS.has(node.name) ? [] : null;
      case "index":
        if (isGlobal(node.object, "redis"))
          return node.key.type === "constant" && !isRedisCall(node) ? [] : null;
        return isDeclaredKey(node) ? [node.key] : [node.object, node.key];
      case "call":
        if (!isRedisCall(node.callee)) return [node.callee, ...node.args];
        return this.#acceptsCommand(node.args) ? node.args : null;
      case "unary":
        return isGlobal(node.operand, "KEYS") ? [] : [node.operand];
      case "local":
        if (!("variables" in node)) return [];
        this.#bind(node.variables.filter((_, at) => !isDeclaredKey(node.values[at])));
        return node.values;
      case "assign":
        for (const target of node.targets) this.#otherNames.add(nameOf(target) ?? "");
        return node.targets.some(isDeclaredKey) ? null : [...node.targets, ...node.values];
      case "function":
      case "local-function":
        this.#bind(
          node.type === "function" ? node.tree.parameters : [node.variable, ...node.tree.parameters],
        );
        return node.tree.body;
      case "for-number":
        this.#bind([node.variable]);
        return childrenOf(node);
      case "for-each":
        this.#bind(node.variables);
        return childrenOf(node);
      default:
        return childrenOf(node);
    }
  }

  #bind(variables: readonly Variable[]): void {
    for (const { name } of variables) this.#otherNames.add(name);
  }

  #acceptsCommand([name, ...args]: readonly Expression[]): boolean {
    const command = name?.type === "constant" ? scriptCommand(String(name.value)) : undefined;
    if (command === undefined || command.spec.findPatterns !== undefined) return false;
    if (command.spec.name === "time") return true;
    if (command.spec.firstKey === 0) return false;
    // If a command takes several keys, any argument may be a key.
    return (command.hasOneKey ? args.slice(0, 1) : args).every((key) => {
      const variable = nameOf(key);
      if (variable !== null) this.#keyNames.add(variable);
      return variable !== null || isDeclaredKey(key);
    });
  }
}

/** Returns the nearest nodes within `value`, which is a node, a list, a branch or a field of a table. */
function childrenOf(value: object): Node[] {
  return Object.values(value).flatMap((child: unknown) => {
    if (typeof child !== "object" || child === null) return [];
    return "type" in child ? [child as Node] : childrenOf(child);
  });
}

function nameOf(node: Expression): string | null {
  if (node.type === "local") return node.variable.name;
  return node.type === "captured" ? node.name : null;
}

function isGlobal(node: Expression, name: string): boolean {
  return node.type === "global" && node.name === name;
}

function isDeclaredKey(node: Expression | undefined): boolean {
  return node?.type === "index" && isGlobal(node.object, "KEYS");
}

function isRedisCall(node: Expression): boolean {
  if (node.type !== "index" || !isGlobal(node.object, "redis") || node.key.type !== "constant") return false;
  return node.key.value === "call" || node.key.value === "pcall";
}
