/**
 * Decides which calls run generated JavaScript instead of closures. The decision depends on the history and the host of a replica, so
 * the two forms must have the same results, errors and prices.
 */
import type { ChunkListing } from "../compile/compilation.ts";
import { compileFunction } from "../compile/functions.ts";
import type { FunctionCode, GeneratedBody } from "../runtime/closure.ts";
import type { Interpreter } from "../runtime/interpreter.ts";
import { TableWalk } from "../runtime/table-walk.ts";
import type { LuaValue } from "../runtime/value.ts";
import { parse } from "../syntax/parser.ts";
import type { FunctionTree } from "../syntax/tree.ts";
import { type BuiltIns, Generation } from "./generation.ts";
import { generateFunction } from "./statements.ts";

/** A function runs this often as closures. V8 has already optimized those, while generated code starts in its bytecode interpreter. */
export const COLD_CALLS = 1_000;
/** A larger script is never generated. This bounds the time and memory of generating, which no meter counts. */
const GENERATED_NODES_MAX = 10_000;
/** The generator needs the syntax tree. Caches estimate memory by nodes, which omit its parameters and parentheses. */
const TOKENS_PER_NODE_MAX = 3;
/** A function with more levels is never generated, because V8's parser recurses several times for each. */
const LEVELS_MAX = 32;
/** Deeper calls run as closures. Generated code keeps its variables on the stack, and V8 may parse it again at any call. */
const CALL_DEPTH_MAX = 300;

export class Tiering {
  readonly #interpreter: Interpreter;
  readonly #builtIns: BuiltIns;
  readonly #coldCalls: number;

  /** The global variables of `interpreter` must be complete and read-only. */
  constructor(interpreter: Interpreter, coldCalls: number) {
    const { globals } = interpreter;
    const values = new Map<LuaValue, LuaValue>();
    for (const walk = new TableWalk(globals); walk.advance();) values.set(walk.key, walk.value);
    this.#interpreter = interpreter;
    this.#builtIns = { globals, values };
    this.#coldCalls = coldCalls;
  }

  /** Compiles a script to closures, and lets its functions count their calls. */
  compile(text: string, chunk: string): FunctionCode {
    let tokens = 0;
    const script = parse(text, chunk, () => tokens++);
    const listing: ChunkListing = { functions: new Map(), turnSteps: new Map() };
    const main = compileFunction(this.#interpreter, script, 0, listing);
    if (main.nodes > GENERATED_NODES_MAX || tokens > main.nodes * TOKENS_PER_NODE_MAX) {
      // The closures refer to the listing, which would keep the syntax tree alive.
      listing.functions.clear();
      listing.turnSteps.clear();
    }
    for (const [tree, { code, levels }] of listing.functions)
      if (levels <= LEVELS_MAX) code.selectBody = this.#selector(tree, listing);
    return main;
  }

  #selector(tree: FunctionTree, listing: ChunkListing): () => GeneratedBody | null {
    const interpreter = this.#interpreter;
    let calls = 0;
    let body: GeneratedBody | null = null;
    return () => {
      // An unmetered script has less stack to spare, and can see the bits of a NaN, which depend on the machine code.
      if (!interpreter.isMetered || interpreter.frame.depth > CALL_DEPTH_MAX) return null;
      if (body === null && calls++ === this.#coldCalls) body = this.#generate(tree, listing);
      return body;
    };
  }

  #generate(tree: FunctionTree, listing: ChunkListing): GeneratedBody | null {
    const unit = new Generation(listing, this.#builtIns);
    const source = generateFunction(unit, tree);
    try {
      return unit.evaluate(this.#interpreter, source) as GeneratedBody;
    } catch {
      // The host forbids code generation, as with `--disallow-code-generation-from-strings`. The type of the error depends on the host.
      return null;
    }
  }
}
