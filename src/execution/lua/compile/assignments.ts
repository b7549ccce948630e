/** Assignments. All values are there before the first variable changes. */
import type { Cell, Frame } from "../runtime/closure.ts";
import { setIndex } from "../runtime/indexing.ts";
import type { LuaValue } from "../runtime/value.ts";
import type { Expression, Target } from "../syntax/tree.ts";
import { listOfArguments } from "./calls.ts";
import { type Compilation, type Evaluate, type Execute, GO_ON } from "./compilation.ts";
import { compileArguments, compileExpression, subjectOf } from "./expressions.ts";

type Store = (frame: Frame, value: LuaValue) => void;

export function compileAssignment(
  compilation: Compilation,
  targets: readonly Target[],
  values: readonly Expression[],
): Execute {
  const [target] = targets;
  const [value] = values;
  if (target !== undefined && value !== undefined && targets.length === 1 && values.length === 1) {
    return compileSingle(compilation, target, value);
  }
  // What is indexed is evaluated before the values, and changed after them.
  const prepared: Evaluate[] = [];
  const stores = targets.map((each) => compileStore(compilation, each, prepared));
  const list = listOfArguments(compileArguments(compilation, values));
  compilation.list(prepared.length);
  return compilation.setting(targets.length, (frame) => {
    const parts = prepared.map((evaluate) => evaluate(frame));
    const results = list(frame);
    for (let at = stores.length - 1; at >= 0; at--) stores[at]?.(frame, results[at], parts);
    return GO_ON;
  });
}

function compileSingle(compilation: Compilation, target: Target, value: Expression): Execute {
  const { interpreter } = compilation;
  if (target.type === "index") {
    const object = compileExpression(compilation, target.object);
    const key = compileExpression(compilation, target.key);
    const code = compileExpression(compilation, value);
    const site = { line: target.line, subject: subjectOf(target.object) };
    return (frame) => {
      const table = object(frame);
      const name = key(frame);
      setIndex(interpreter, table, name, code(frame), site);
      return GO_ON;
    };
  }
  const code = compileExpression(compilation, value);
  if (target.type === "local" && !target.variable.captured) {
    const { slot } = target.variable;
    return (frame) => {
      frame.slots[slot] = code(frame);
      return GO_ON;
    };
  }
  const store = compileVariable(compilation, target);
  return (frame) => {
    store(frame, code(frame));
    return GO_ON;
  };
}

/** `prepared` gets what has to be evaluated first. */
function compileStore(
  compilation: Compilation,
  target: Target,
  prepared: Evaluate[],
): (frame: Frame, value: LuaValue, parts: readonly LuaValue[]) => void {
  if (target.type !== "index") return compileVariable(compilation, target);
  const { interpreter } = compilation;
  const site = { line: target.line, subject: subjectOf(target.object) };
  const at = prepared.length;
  prepared.push(compileExpression(compilation, target.object), compileExpression(compilation, target.key));
  return (_frame, value, parts) => setIndex(interpreter, parts[at], parts[at + 1], value, site);
}

function compileVariable({ interpreter }: Compilation, target: Exclude<Target, { type: "index" }>): Store {
  switch (target.type) {
    case "local": {
      const { slot, captured } = target.variable;
      if (captured) {
        return (frame, value) => {
          (frame.slots[slot] as Cell).value = value;
        };
      }
      return (frame, value) => {
        frame.slots[slot] = value;
      };
    }
    case "captured": {
      const { index } = target;
      return (frame, value) => {
        (frame.closure.captures[index] as Cell).value = value;
      };
    }
    case "global": {
      const { name, line } = target;
      const site = { line, subject: "" };
      return (_frame, value) => setIndex(interpreter, interpreter.globals, name, value, site);
    }
  }
}
