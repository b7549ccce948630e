/**
 * Generates JavaScript for statements and function bodies. The code nests only where the Lua text does, so a limit on the levels of a
 * function also limits the recursion of V8's parser.
 */
import { SHORT_LIST } from "../compile/compilation.ts";
import { loopBound } from "../compile/loops.ts";
import { Cell } from "../runtime/closure.ts";
import { setIndex } from "../runtime/indexing.ts";
import { NOTHING } from "../runtime/value.ts";
import type { Expression, FunctionTree, Statement, Target, Variable } from "../syntax/tree.ts";
import {
  generateCall,
  generateClosure,
  generateList,
  generateResults,
  generateTest,
  generateValue,
  siteOf,
  slotOf,
} from "./expressions.ts";
import type { Generation } from "./generation.ts";
import { Iteration } from "./operations.ts";
import { commas, index, js, lines, type Source } from "./source.ts";

type StatementOf<Type> = Extract<Statement, { type: Type }>;

/** Returns a function expression of the type `GeneratedBody`. */
export function generateFunction(unit: Generation, { slotCount, parameters, body }: FunctionTree): Source {
  const slots = Array.from({ length: slotCount }, (_, slot) => slotOf({ slot }));
  return lines([
    js`function(frame,captures,values){let ${commas([js`t`, ...slots])};`,
    declareAll(unit, parameters),
    generateBlock(unit, body),
    js`return ${unit.constant(NOTHING)};}`,
  ]);
}

function generateBlock(unit: Generation, body: readonly Statement[]): Source {
  return lines(body.map((statement) => generateStatement(unit, statement)));
}

function generateStatement(unit: Generation, statement: Statement): Source {
  switch (statement.type) {
    case "local":
      return generateLocal(unit, statement);
    case "local-function": {
      const { variable, tree } = statement;
      const place = generateValue(unit, { type: "local", variable });
      return js`${declare(unit, variable, js`undefined`)}${place}=${generateClosure(unit, tree)};`;
    }
    case "assign":
      return generateAssignment(unit, statement);
    case "call-statement":
      return js`${generateCall(unit, statement.call, "statement")};`;
    case "do":
      return generateBlock(unit, statement.body);
    case "if": {
      // A chain of `else if` would nest once for each branch.
      const label = unit.newLabel();
      const branches = statement.branches.map(
        ({ condition, body }) =>
          js`if${generateTest(unit, condition)}{${generateBlock(unit, body)}break ${label};}`,
      );
      return js`${label}:{${lines(branches)}${generateBlock(unit, statement.otherwise)}}`;
    }
    case "while":
      return js`while${generateTest(unit, statement.condition)}{${generateTurn(unit, statement)}}`;
    case "repeat":
      return js`do{${generateTurn(unit, statement)}}while(!${generateTest(unit, statement.condition)});`;
    case "for-number":
      return generateNumericFor(unit, statement);
    case "for-each":
      return generateGenericFor(unit, statement);
    case "return":
      return js`return ${generateReturned(unit, statement.values)};`;
    case "break":
      return js`break;`;
  }
}

function generateReturned(unit: Generation, values: readonly Expression[]): Source {
  const [only] = values;
  if (only === undefined || values.length > 1) return generateList(unit, values);
  return only.type === "call" ? generateCall(unit, only, "tail") : generateResults(unit, only);
}

function generateLocal(unit: Generation, { variables, values }: StatementOf<"local">): Source {
  const [value] = values;
  if (variables.length === 1 && values.length <= 1)
    return declare(
      unit,
      variables[0] as Variable,
      value === undefined ? js`undefined` : generateValue(unit, value),
    );
  const list = generateList(unit, values);
  return js`{${chargeSetting(unit, variables.length)}const values=${list};${declareAll(unit, variables)}}`;
}

/** Tables and keys are evaluated first, then the values. The targets are set from right to left. */
function generateAssignment(unit: Generation, { targets, values }: StatementOf<"assign">): Source {
  if (targets.length === 1 && values.length === 1) {
    const value = generateValue(unit, values[0] as Expression);
    return store(unit, targets[0] as Target, value, (part) => generateValue(unit, part));
  }
  const parts: Source[] = [];
  const prepare = (part: Expression): Source =>
    js`parts[${index(parts.push(generateValue(unit, part)) - 1)}]`;
  const stores = targets.map((target, at) => store(unit, target, js`values[${index(at)}]`, prepare));
  return lines([
    chargeSetting(unit, targets.length),
    js`{const parts=[${commas(parts)}],values=${generateList(unit, values)};`,
    js`${lines(stores.reverse())}}`,
  ]);
}

/** `partOf` returns the code for the table or the key of a field. */
function store(
  unit: Generation,
  target: Target,
  value: Source,
  partOf: (part: Expression) => Source,
): Source {
  if (target.type === "index") {
    const site = siteOf(unit, target.line, target.object);
    return js`${unit.call(setIndex, partOf(target.object), partOf(target.key), value, site)};`;
  }
  if (target.type !== "global") return js`${generateValue(unit, target)}=${value};`;
  const site = siteOf(unit, target.line, null);
  return js`${unit.call(setIndex, js`lua.globals`, unit.constant(target.name), value, site)};`;
}

function generateNumericFor(unit: Generation, loop: StatementOf<"for-number">): Source {
  const step = loop.step === null ? js`1` : generateValue(unit, loop.step);
  const convert = (name: Source, what: string): Source =>
    js`${name}=${unit.call(loopBound, name, unit.constant(what), unit.constant(loop.line))};`;
  return lines([
    js`{let at=${generateValue(unit, loop.start)},limit=${generateValue(unit, loop.limit)},step=${step};`,
    convert(js`at`, "initial value"),
    convert(js`limit`, "limit"),
    convert(js`step`, "step"),
    js`for(;step>0?at<=limit:at>=limit;at+=step){`,
    js`${declare(unit, loop.variable, js`at`)}${generateTurn(unit, loop)}}}`,
  ]);
}

function generateGenericFor(unit: Generation, loop: StatementOf<"for-each">): Source {
  return lines([
    js`{const loop=new ${unit.constant(Iteration)}(lua,${generateList(unit, loop.values)});`,
    js`while(loop.advance(lua,${turnStepsOf(unit, loop)},${unit.constant(loop.line)})){`,
    ...loop.variables.map((variable, at) =>
      declare(unit, variable, at === 0 ? js`loop.control` : js`loop.valueAt(${index(at)})`),
    ),
    chargeSetting(unit, loop.variables.length),
    js`${generateBlock(unit, loop.body)}}}`,
  ]);
}

function generateTurn(unit: Generation, loop: StatementOf<"while" | "repeat" | "for-number">): Source {
  return js`lua.spend(${turnStepsOf(unit, loop)});${generateBlock(unit, loop.body)}`;
}

function turnStepsOf(unit: Generation, loop: Statement): Source {
  return unit.constant(unit.listing.turnSteps.get(loop));
}

function chargeSetting(unit: Generation, count: number): Source {
  return count > SHORT_LIST ? js`lua.charge(${unit.constant(count)});` : js``;
}

function declare(unit: Generation, variable: Variable, value: Source): Source {
  return js`${slotOf(variable)}=${variable.captured ? js`new ${unit.constant(Cell)}(${value})` : value};`;
}

/** Initializes `variables` from the array `values` of the generated code. */
function declareAll(unit: Generation, variables: readonly Variable[]): Source {
  return lines(variables.map((variable, at) => declare(unit, variable, js`values[${index(at)}]`)));
}
