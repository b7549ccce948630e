/**
 * The syntax tree of a script. The parser has already decided which variable each name stands for, so that
 * a running function finds its locals by number.
 */

/** A local variable of one function. */
export interface Variable {
  readonly name: string;
  /** Its place among the slots of a call. Variables that never live at the same time may share one. */
  readonly slot: number;
  /** An inner function uses it, so it lives in a cell of its own. */
  captured: boolean;
}

/** Where a function that is created finds a variable of the functions around it. */
export interface Capture {
  readonly name: string;
  /** Of the function directly around it; null: that one has it from further out, as its capture `index`. */
  readonly variable: Variable | null;
  readonly index: number;
}

export interface FunctionTree {
  /** Names the text in errors. */
  readonly chunk: string;
  readonly line: number;
  readonly parameters: readonly Variable[];
  readonly hasVarargs: boolean;
  readonly captures: readonly Capture[];
  readonly slotCount: number;
  readonly body: readonly Statement[];
}

export type BinaryOperator = "+" | "-" | "*" | "/" | "%" | "^" | "==" | "~=" | "<" | "<=" | ">" | ">=";
export type UnaryOperator = "-" | "not" | "#";

export interface TableField {
  /** null: the next place in the list. */
  readonly key: Expression | null;
  readonly value: Expression;
}

/** What can stand on the left of an assignment. */
export type Target =
  | { readonly type: "local"; readonly variable: Variable }
  | { readonly type: "captured"; readonly name: string; readonly index: number }
  | { readonly type: "global"; readonly name: string; readonly line: number }
  | { readonly type: "index"; readonly object: Expression; readonly key: Expression; readonly line: number };

export type CallExpression =
  | {
      readonly type: "call";
      readonly callee: Expression;
      readonly args: readonly Expression[];
      readonly line: number;
    }
  | {
      readonly type: "method";
      readonly object: Expression;
      readonly name: string;
      readonly args: readonly Expression[];
      readonly line: number;
    };

export type Expression =
  | Target
  | CallExpression
  | { readonly type: "constant"; readonly value: undefined | boolean | number | string }
  | { readonly type: "varargs" }
  | { readonly type: "function"; readonly tree: FunctionTree }
  | { readonly type: "table"; readonly fields: readonly TableField[]; readonly line: number }
  /** In parentheses, which leave one value of many. */
  | { readonly type: "single"; readonly inner: Expression }
  | { readonly type: "and" | "or"; readonly left: Expression; readonly right: Expression }
  | {
      readonly type: "unary";
      readonly operator: UnaryOperator;
      readonly operand: Expression;
      readonly line: number;
    }
  | {
      readonly type: "binary";
      readonly operator: BinaryOperator;
      readonly left: Expression;
      readonly right: Expression;
      readonly line: number;
    }
  /** `a .. b .. c`, joined at once. */
  | { readonly type: "concat"; readonly parts: readonly Expression[]; readonly line: number };

export interface Branch {
  readonly condition: Expression;
  readonly body: readonly Statement[];
}

export type Statement =
  | {
      readonly type: "local";
      readonly variables: readonly Variable[];
      readonly values: readonly Expression[];
    }
  | { readonly type: "local-function"; readonly variable: Variable; readonly tree: FunctionTree }
  | { readonly type: "assign"; readonly targets: readonly Target[]; readonly values: readonly Expression[] }
  | { readonly type: "call-statement"; readonly call: CallExpression }
  | { readonly type: "do"; readonly body: readonly Statement[] }
  | { readonly type: "while"; readonly condition: Expression; readonly body: readonly Statement[] }
  | { readonly type: "repeat"; readonly body: readonly Statement[]; readonly condition: Expression }
  | { readonly type: "if"; readonly branches: readonly Branch[]; readonly otherwise: readonly Statement[] }
  | {
      readonly type: "for-number";
      readonly variable: Variable;
      readonly start: Expression;
      readonly limit: Expression;
      readonly step: Expression | null;
      readonly body: readonly Statement[];
      readonly line: number;
    }
  | {
      readonly type: "for-each";
      readonly variables: readonly Variable[];
      readonly values: readonly Expression[];
      readonly body: readonly Statement[];
      readonly line: number;
    }
  | { readonly type: "return"; readonly values: readonly Expression[] }
  | { readonly type: "break" };
