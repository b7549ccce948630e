/**
 * Expressions, by the strength of their operators.
 */
import type { Token } from "./lexer.ts";
import type { TokenSource } from "./token-source.ts";
import type { BinaryOperator, CallExpression, Expression, TableField, UnaryOperator } from "./tree.ts";

/** How strongly an operator holds what stands left and right of it. Where right is weaker, it groups from the right. */
const STRENGTH: Readonly<Record<string, readonly [left: number, right: number]>> = Object.freeze({
  or: [1, 1],
  and: [2, 2],
  "<": [3, 3],
  ">": [3, 3],
  "<=": [3, 3],
  ">=": [3, 3],
  "~=": [3, 3],
  "==": [3, 3],
  "..": [5, 4],
  "+": [6, 6],
  "-": [6, 6],
  "*": [7, 7],
  "/": [7, 7],
  "%": [7, 7],
  "^": [10, 9],
});
const UNARY_STRENGTH = 8;
const UNARY: ReadonlySet<string> = new Set(["not", "-", "#"]);

export function parseExpression(source: TokenSource, weakest = 0): Expression {
  return source.nested(() => {
    let left = parseOperand(source);
    for (;;) {
      const strength = STRENGTH[source.kind];
      if (strength === undefined || strength[0] <= weakest) return left;
      const operator = source.take();
      left = combine(operator, left, parseExpression(source, strength[1]));
    }
  });
}

export function parseExpressions(source: TokenSource): Expression[] {
  const list = [parseExpression(source)];
  while (source.accept(",")) list.push(parseExpression(source));
  return list;
}

function parseOperand(source: TokenSource): Expression {
  if (!UNARY.has(source.kind)) return parseSimple(source);
  const { kind, line } = source.take();
  const operand = parseExpression(source, UNARY_STRENGTH);
  if (kind === "-" && operand.type === "constant" && typeof operand.value === "number") {
    return { type: "constant", value: -operand.value };
  }
  return { type: "unary", operator: kind as UnaryOperator, operand, line };
}

function combine({ kind, line }: Token, left: Expression, right: Expression): Expression {
  if (kind === "and" || kind === "or") return { type: kind, left, right };
  if (kind === "..") {
    const rest = right.type === "concat" ? right.parts : [right];
    return { type: "concat", parts: [left, ...rest], line };
  }
  return { type: "binary", operator: kind as BinaryOperator, left, right, line };
}

function parseSimple(source: TokenSource): Expression {
  const { line } = source;
  switch (source.kind) {
    case "number":
      return { type: "constant", value: source.take().number };
    case "string":
      return { type: "constant", value: source.take().text };
    case "nil":
      source.take();
      return { type: "constant", value: undefined };
    case "true":
    case "false":
      return { type: "constant", value: source.take().kind === "true" };
    case "...":
      if (!source.scope.hasVarargs) source.fail("cannot use '...' outside a vararg function");
      source.take();
      return { type: "varargs" };
    case "{":
      return parseTable(source);
    case "function":
      source.take();
      return { type: "function", tree: source.functionBody(source, false, line) };
    default:
      return parseSuffixed(source);
  }
}

/** A name or parentheses, and what is indexed and called behind it. */
export function parseSuffixed(source: TokenSource): Expression {
  let expression = parsePrimary(source);
  for (;;) {
    const { line } = source;
    switch (source.kind) {
      case ".": {
        source.take();
        const key: Expression = { type: "constant", value: source.expect("name").text };
        expression = { type: "index", object: expression, key, line };
        break;
      }
      case "[": {
        source.take();
        const key = parseExpression(source);
        source.expect("]");
        expression = { type: "index", object: expression, key, line };
        break;
      }
      case ":": {
        source.take();
        const name = source.expect("name").text;
        expression = { type: "method", object: expression, name, args: parseArguments(source), line };
        break;
      }
      case "(":
      case "{":
      case "string":
        expression = { type: "call", callee: expression, args: parseArguments(source), line };
        break;
      default:
        return expression;
    }
  }
}

export function isCall(expression: Expression): expression is CallExpression {
  return expression.type === "call" || expression.type === "method";
}

function parsePrimary(source: TokenSource): Expression {
  const { line } = source;
  if (source.kind === "name") return source.resolve(source.take().text, line);
  if (!source.accept("(")) return source.fail("unexpected symbol");
  const inner = parseExpression(source);
  source.expectClosing(")", "(", line);
  return { type: "single", inner };
}

function parseArguments(source: TokenSource): Expression[] {
  if (source.kind === "string") return [{ type: "constant", value: source.take().text }];
  if (source.kind === "{") return [parseTable(source)];
  if (source.kind !== "(") return source.fail("function arguments expected");
  if (source.line !== source.lastLine) source.fail("ambiguous syntax (function call x new statement)");
  const { line } = source.take();
  if (source.accept(")")) return [];
  const list = parseExpressions(source);
  source.expectClosing(")", "(", line);
  return list;
}

function parseTable(source: TokenSource): Expression {
  const { line } = source.expect("{");
  const fields: TableField[] = [];
  while (source.kind !== "}") {
    fields.push(parseField(source));
    if (!source.accept(",") && !source.accept(";")) break;
  }
  source.expectClosing("}", "{", line);
  return { type: "table", fields, line };
}

function parseField(source: TokenSource): TableField {
  if (source.kind === "name" && source.peek() === "=") {
    const key: Expression = { type: "constant", value: source.take().text };
    source.take();
    return { key, value: parseExpression(source) };
  }
  if (!source.accept("[")) return { key: null, value: parseExpression(source) };
  const key = parseExpression(source);
  source.expect("]");
  source.expect("=");
  return { key, value: parseExpression(source) };
}
