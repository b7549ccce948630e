/** Finds the nodes of a syntax tree that contain a call. Only these can be suspended, so all others are compiled as usual. */
import { unreachable } from "../../../foundation/base/assert.ts";
import type { Expression, Statement } from "../syntax/tree.ts";

type SyntaxNode = Expression | Statement;

const known = new WeakMap<SyntaxNode, boolean>();

/** Whether `node` contains a call. The body of an inner function does not count. A generic `for` calls its iterator. */
export function hasCall(node: SyntaxNode): boolean {
  if (node.type === "call" || node.type === "method" || node.type === "for-each") return true;
  const result =
    known.get(node) ?? (operandsOf(node).some(hasCall) || nestedStatementsOf(node).some(hasCall));
  known.set(node, result);
  return result;
}

/** The expressions directly below `node`, in the order of their evaluation. */
export function operandsOf(node: SyntaxNode): readonly Expression[] {
  switch (node.type) {
    case "index":
      return [node.object, node.key];
    case "call":
      return [node.callee, ...node.args];
    case "method":
      return [node.object, ...node.args];
    case "table":
      return node.fields.flatMap(({ key, value }) => (key === null ? [value] : [key, value]));
    case "single":
      return [node.inner];
    case "and":
    case "or":
    case "binary":
      return [node.left, node.right];
    case "unary":
      return [node.operand];
    case "concat":
      return node.parts;
    // A declaration, or the use of a variable.
    case "local":
      return "values" in node ? node.values : [];
    case "assign":
      return [...node.targets.flatMap(operandsOf), ...node.values];
    case "call-statement":
      return [node.call];
    case "while":
    case "repeat":
      return [node.condition];
    case "if":
      return node.branches.map(({ condition }) => condition);
    case "for-number":
      return node.step === null ? [node.start, node.limit] : [node.start, node.limit, node.step];
    case "for-each":
    case "return":
      return node.values;
    case "captured":
    case "global":
    case "constant":
    case "varargs":
    case "function":
    case "local-function":
    case "do":
    case "break":
      return [];
    default:
      return unreachable(node);
  }
}

function nestedStatementsOf(node: SyntaxNode): readonly Statement[] {
  if (node.type === "if") return [...node.branches.flatMap(({ body }) => body), ...node.otherwise];
  return "body" in node ? node.body : [];
}
