/**
 * The names that a function knows while it is parsed: its own locals, and what it captures from the
 * functions around it.
 */
import type { Capture, Target, Variable } from "./tree.ts";

const LOCALS_MAX = 200;
const CAPTURES_MAX = 60;

export class FunctionScope {
  readonly outer: FunctionScope | null;
  readonly hasVarargs: boolean;
  readonly line: number;
  readonly captures: Capture[] = [];
  readonly #visible: Variable[] = [];
  readonly #blocks: number[] = [];
  /** How many visible variables have each name, in this function and all around it. Global names need no search. */
  readonly #counts: Map<string, number>;
  slotCount = 0;
  /** Loops around the statement that is being parsed. */
  loops = 0;

  constructor(outer: FunctionScope | null, hasVarargs: boolean, line: number) {
    this.outer = outer;
    this.#counts = outer === null ? new Map() : outer.#counts;
    this.hasVarargs = hasVarargs;
    this.line = line;
  }

  openBlock(): void {
    this.#blocks.push(this.#visible.length);
  }

  /** Ends the innermost block, or the function if none is open. */
  closeBlock(): void {
    for (const { name } of this.#visible.splice(this.#blocks.pop() ?? 0))
      this.#counts.set(name, (this.#counts.get(name) as number) - 1);
  }

  /** A variable that is visible from now on. Null: there are too many. */
  declare(name: string): Variable | null {
    const slot = this.#visible.length;
    if (slot >= LOCALS_MAX) return null;
    const variable = { name, slot, captured: false };
    this.#visible.push(variable);
    this.#counts.set(name, (this.#counts.get(name) ?? 0) + 1);
    if (slot >= this.slotCount) this.slotCount = slot + 1;
    return variable;
  }

  /** What `name` stands for here. Null: it would be one capture too many. */
  resolve(name: string, line: number): Target | null {
    if (!this.#counts.get(name)) return { type: "global", name, line };
    const variable = this.#find(name);
    if (variable !== undefined) return { type: "local", variable };
    const index = this.#capture(name);
    if (index >= CAPTURES_MAX) return null;
    return index < 0 ? { type: "global", name, line } : { type: "captured", name, index };
  }

  #find(name: string): Variable | undefined {
    return this.#visible.findLast((variable) => variable.name === name);
  }

  /** Position among the captures; -1: no function around this one has such a variable. */
  #capture(name: string): number {
    // The functions around this one wait while it is parsed, so a name means the same variable throughout.
    const known = this.captures.findIndex((capture) => capture.name === name);
    if (known >= 0) return known;
    if (this.outer === null) return -1;
    const variable = this.outer.#find(name);
    if (variable !== undefined) {
      variable.captured = true;
      return this.captures.push({ name, variable, index: -1 }) - 1;
    }
    const index = this.outer.#capture(name);
    return index < 0 ? -1 : this.captures.push({ name, variable: null, index }) - 1;
  }
}
