/**
 * Most operands are constants or variables. A closure for each would cost a call whose target varies, which V8 cannot inline, so the code
 * that uses such an operand reads it directly. That code tests the kind of operand in place, because a helper would add a stack frame to
 * every level of a recursion.
 */
import type { Cell, Frame } from "../runtime/closure.ts";
import type { LuaValue } from "../runtime/value.ts";
import type { Expression } from "../syntax/tree.ts";
import type { Evaluate } from "./compilation.ts";

export type Operand = Evaluate | Leaf;

/** A constant or a variable. Reading it has no effect and cannot fail. */
export interface Leaf {
  readonly kind: "constant" | "slot" | "cell" | "capture";
  readonly index: number;
  readonly value: LuaValue;
}

/** A longer string is unlikely to be the name of a field or a command. */
const INTERNED_LENGTH_MAX = 64;

/** Returns null unless `expression` is a constant or a local variable of this or an enclosing function. */
export function leafOf(expression: Expression): Leaf | null {
  switch (expression.type) {
    case "constant": {
      const { value } = expression;
      return { kind: "constant", index: 0, value: typeof value === "string" ? intern(value) : value };
    }
    case "local": {
      const { slot, captured } = expression.variable;
      return { kind: captured ? "cell" : "slot", index: slot, value: undefined };
    }
    case "captured":
      return { kind: "capture", index: expression.index, value: undefined };
    default:
      return null;
  }
}

export function readLeaf({ kind, index, value }: Leaf, frame: Frame): LuaValue {
  if (kind === "constant") return value;
  if (kind === "slot") return frame.slots[index] as LuaValue;
  return ((kind === "cell" ? frame.slots[index] : frame.closure.captures[index]) as Cell).value;
}

/** Returns the single copy of `text` that V8 keeps for property names. A `Map` compares two such strings by their addresses. */
export function intern(text: string): string {
  if (text.length > INTERNED_LENGTH_MAX || !/^[a-z]/i.test(text)) return text;
  const holder: Record<string, null> = Object.create(null);
  holder[text] = null;
  return Object.keys(holder)[0] as string;
}
