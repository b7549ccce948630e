/**
 * Statements and functions: from the text of a script to its syntax tree.
 */

import { FunctionScope } from "./function-scope.ts";
import { Lexer } from "./lexer.ts";
import { isCall, parseExpression, parseExpressions, parseSuffixed } from "./parse-expression.ts";
import { TokenSource } from "./token-source.ts";
import type { Branch, Expression, FunctionTree, Statement, Target, Variable } from "./tree.ts";

const BLOCK_ENDS: ReadonlySet<string> = new Set(["end", "else", "elseif", "until", "end of text"]);

/** Parses a whole script; `chunk` names it in errors, and `onToken` is called before each token is read. Throws a {@link LuaSyntaxError}. */
export function parse(text: string, chunk: string, onToken?: () => void, outerLevels = 0): FunctionTree {
  const source = new TokenSource(new Lexer(text, chunk, onToken), parseFunction, outerLevels);
  const { scope } = source;
  const body = parseStatements(source);
  if (source.kind !== "end of text") source.fail("'<eof>' expected");
  return treeOf(source, scope, [], body);
}

function treeOf(
  { chunk }: TokenSource,
  { line, hasVarargs, captures, slotCount }: FunctionScope,
  parameters: readonly Variable[],
  body: readonly Statement[],
): FunctionTree {
  return { chunk, line, parameters, hasVarargs, captures, slotCount, body };
}

function parseFunction(source: TokenSource, isMethod: boolean, line: number): FunctionTree {
  const outer = source.scope;
  source.expect("(");
  const names = isMethod ? ["self"] : [];
  let hasVarargs = false;
  if (source.kind !== ")") {
    do {
      hasVarargs = source.accept("...");
      if (hasVarargs) break;
      if (source.kind !== "name") source.fail("<name> or '...' expected");
      names.push(source.take().text);
    } while (source.accept(","));
  }
  source.expect(")");
  const scope = new FunctionScope(outer, hasVarargs, line);
  source.scope = scope;
  const parameters = names.map((name) => source.declare(name));
  const body = parseStatements(source);
  source.expectClosing("end", "function", line);
  scope.closeBlock();
  source.scope = outer;
  return treeOf(source, scope, parameters, body);
}

/** A block, whose variables end with it. */
function parseBlock(source: TokenSource): readonly Statement[] {
  source.scope.openBlock();
  const body = parseStatements(source);
  source.scope.closeBlock();
  return body;
}

function parseLoopBlock(source: TokenSource): readonly Statement[] {
  source.scope.loops++;
  const body = parseBlock(source);
  source.scope.loops--;
  return body;
}

function parseStatements(source: TokenSource): readonly Statement[] {
  return source.nested(() => {
    const body: Statement[] = [];
    while (!BLOCK_ENDS.has(source.kind)) {
      const statement = parseStatement(source);
      body.push(statement);
      source.accept(";");
      if (statement.type === "return" || statement.type === "break") break;
    }
    return body;
  });
}

function parseStatement(source: TokenSource): Statement {
  const { line } = source;
  switch (source.kind) {
    case "local":
      source.take();
      return source.accept("function") ? parseLocalFunction(source, line) : parseLocal(source);
    case "if":
      return parseIf(source);
    case "while": {
      source.take();
      const condition = parseExpression(source);
      source.expect("do");
      const body = parseLoopBlock(source);
      source.expectClosing("end", "while", line);
      return { type: "while", condition, body };
    }
    case "do": {
      source.take();
      const body = parseBlock(source);
      source.expectClosing("end", "do", line);
      return { type: "do", body };
    }
    case "for":
      return parseFor(source);
    case "repeat":
      return parseRepeat(source);
    case "function":
      return parseNamedFunction(source);
    case "return":
      return parseReturn(source);
    case "break":
      source.take();
      if (source.scope.loops === 0) source.fail("no loop to break");
      return { type: "break" };
    default:
      return parseCallOrAssignment(source);
  }
}

function parseReturn(source: TokenSource): Statement {
  source.take();
  const isEmpty = source.kind === ";" || BLOCK_ENDS.has(source.kind);
  return { type: "return", values: isEmpty ? [] : parseExpressions(source) };
}

function parseLocalFunction(source: TokenSource, line: number): Statement {
  const variable = source.declare(source.expect("name").text);
  return { type: "local-function", variable, tree: source.functionBody(source, false, line) };
}

function parseLocal(source: TokenSource): Statement {
  const names = parseNames(source);
  const values = source.accept("=") ? parseExpressions(source) : [];
  return { type: "local", variables: names.map((name) => source.declare(name)), values };
}

function parseNames(source: TokenSource): readonly string[] {
  const names = [source.expect("name").text];
  while (source.accept(",")) names.push(source.expect("name").text);
  return names;
}

function parseIf(source: TokenSource): Statement {
  const { line } = source;
  const branches: Branch[] = [];
  do {
    source.take();
    const condition = parseExpression(source);
    source.expect("then");
    branches.push({ condition, body: parseBlock(source) });
  } while (source.kind === "elseif");
  const otherwise = source.accept("else") ? parseBlock(source) : [];
  source.expectClosing("end", "if", line);
  return { type: "if", branches, otherwise };
}

function parseRepeat(source: TokenSource): Statement {
  const { line } = source.take();
  const { scope } = source;
  scope.loops++;
  scope.openBlock();
  const body = parseStatements(source);
  source.expectClosing("until", "repeat", line);
  // The condition sees the variables of the body.
  const condition = parseExpression(source);
  scope.closeBlock();
  scope.loops--;
  return { type: "repeat", body, condition };
}

function parseFor(source: TokenSource): Statement {
  const { line } = source.take();
  const names = [source.expect("name").text];
  if (source.accept("=")) return parseNumericFor(source, names[0] as string, line);
  while (source.accept(",")) names.push(source.expect("name").text);
  if (!source.accept("in")) source.fail("'=' or 'in' expected");
  const values = parseExpressions(source);
  const { variables, body } = parseForBody(source, names, line);
  return { type: "for-each", variables, values, body, line };
}

function parseNumericFor(source: TokenSource, name: string, line: number): Statement {
  const start = parseExpression(source);
  source.expect(",");
  const limit = parseExpression(source);
  const step = source.accept(",") ? parseExpression(source) : null;
  const { variables, body } = parseForBody(source, [name], line);
  return { type: "for-number", variable: variables[0] as Variable, start, limit, step, body, line };
}

function parseForBody(
  source: TokenSource,
  names: readonly string[],
  line: number,
): { variables: readonly Variable[]; body: readonly Statement[] } {
  source.expect("do");
  source.scope.openBlock();
  const variables = names.map((name) => source.declare(name));
  const body = parseLoopBlock(source);
  source.scope.closeBlock();
  source.expectClosing("end", "for", line);
  return { variables, body };
}

/** `function a.b:c()` */
function parseNamedFunction(source: TokenSource): Statement {
  const { line } = source.take();
  let target: Target = source.resolve(source.expect("name").text, line);
  let isMethod = false;
  while (!isMethod && (source.kind === "." || source.kind === ":")) {
    isMethod = source.take().kind === ":";
    const key: Expression = { type: "constant", value: source.expect("name").text };
    target = { type: "index", object: target, key, line };
  }
  const tree = source.functionBody(source, isMethod, line);
  return { type: "assign", targets: [target], values: [{ type: "function", tree }] };
}

function parseCallOrAssignment(source: TokenSource): Statement {
  const first = parseSuffixed(source);
  if (isCall(first)) return { type: "call-statement", call: first };
  const targets: Target[] = [targetOf(source, first)];
  while (source.accept(",")) targets.push(targetOf(source, parseSuffixed(source)));
  source.expect("=");
  return { type: "assign", targets, values: parseExpressions(source) };
}

function targetOf(source: TokenSource, expression: Expression): Target {
  return isTarget(expression) ? expression : source.fail("syntax error");
}

function isTarget(expression: Expression): expression is Target {
  const { type } = expression;
  return type === "local" || type === "captured" || type === "global" || type === "index";
}
