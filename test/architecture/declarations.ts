/**
 * Reads the declaration files of the built package: the exports of a module, the declaration behind a name, and doc comments.
 * The parser is the bundler's. TypeDoc is not used because it needs the compiler API of TypeScript 6, which TypeScript 7 lacks.
 */
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { parseSync } from "rolldown/utils";

/** A node of the ESTree syntax tree, with the fields that are read by name. */
export interface Syntax {
  readonly type: string;
  readonly start: number;
  readonly end: number;
  readonly name?: string;
  readonly value?: unknown;
  readonly kind?: string;
  readonly static?: boolean;
  readonly accessibility?: string | null;
  readonly exportKind?: string;
  readonly id?: Syntax;
  readonly key?: Syntax;
  readonly body?: Syntax | readonly Syntax[];
  readonly source?: Syntax | null;
  readonly local?: Syntax;
  readonly imported?: Syntax;
  readonly exported?: Syntax;
  readonly declaration?: Syntax | null;
  readonly declarations?: readonly Syntax[];
  readonly specifiers?: readonly Syntax[];
  readonly typeAnnotation?: Syntax;
  readonly typeName?: Syntax;
  readonly exprName?: Syntax;
  readonly expression?: Syntax;
  readonly superClass?: Syntax | null;
  readonly qualifier?: Syntax | null;
  readonly types?: readonly Syntax[];
}

/** A top-level declaration. */
export interface Declaration {
  readonly name: string;
  readonly module: Module;
  /** One statement, or one for each overload. `start` includes the `export` keyword, which the doc comment precedes. */
  readonly statements: { readonly node: Syntax; readonly start: number }[];
}

/** A name in another module, or in the same one if `from` is null. */
interface Alias {
  readonly from: string | null;
  readonly name: string;
  readonly isTypeOnly: boolean;
}

const modules = new Map<string, Module>();

/** One parsed declaration file. */
export class Module {
  readonly exports = new Map<string, Alias>();
  readonly #imports = new Map<string, Alias>();
  readonly #declarations = new Map<string, Declaration>();
  readonly #comments: readonly { readonly start: number; readonly end: number }[];
  readonly #text: string;
  readonly path: string;

  static at(path: string): Module {
    const module = modules.get(path) ?? new Module(path);
    modules.set(path, module);
    return module;
  }

  private constructor(path: string) {
    this.path = path;
    this.#text = readFileSync(path, "utf8");
    const { program, comments, errors } = parseSync(path, this.#text);
    if (errors.length > 0) throw new Error(`cannot parse ${path}: ${errors[0]?.message}`);
    this.#comments = comments;
    for (const statement of program.body) this.#add(statement as unknown as Syntax);
  }

  /** The declaration that a name in this module refers to; undefined for globals, type parameters and other packages. */
  resolve(name: string): Declaration | undefined {
    return this.#declarations.get(name) ?? this.#follow(this.#imports.get(name));
  }

  /** The declaration that this module exports under `name`. */
  exported(name: string): Declaration | undefined {
    return this.#follow(this.exports.get(name));
  }

  /** The declarations of this package that `node` and its descendants refer to. */
  references(node: Syntax, isSkipped: (node: Syntax) => boolean): readonly Declaration[] {
    return [...descendants(node, isSkipped)].flatMap((each) => {
      if (each.type === "TSImportType")
        return this.#follow(alias(each.source, each.qualifier?.name ?? "")) ?? [];
      const name = (each.typeName ?? each.exprName ?? each.superClass ?? each.expression)?.name;
      return name === undefined ? [] : (this.resolve(name) ?? []);
    });
  }

  /** The source between two offsets on one line, without comments. */
  code(start: number, end: number): string {
    return this.#text
      .slice(start, end)
      .replaceAll(/\/\*[\s\S]*?\*\//g, "")
      .replaceAll(/import\("[^"]+"\)\./g, "")
      .replaceAll(/\s+/g, " ")
      .trim();
  }

  /** The first paragraph of the comment that opens the file, or "". */
  header(): string {
    const [first] = this.#comments;
    return first?.start === 0 ? (this.commentBefore(first.end).split("\n\n")[0] ?? "") : "";
  }

  /** The text of the doc comment that directly precedes `offset`, or "". */
  commentBefore(offset: number): string {
    const comment = this.#comments.findLast(({ end }) => end <= offset);
    if (comment === undefined || !/^[\s|]*$/.test(this.#text.slice(comment.end, offset))) return "";
    return this.#text
      .slice(comment.start + "/**".length, comment.end - "*/".length)
      .replaceAll(/^ *\* ?/gm, "")
      .trim();
  }

  #follow(target: Alias | undefined): Declaration | undefined {
    if (target === undefined) return undefined;
    if (target.from === null) return this.resolve(target.name);
    if (!target.from.startsWith(".")) return undefined;
    return this.#neighbour(target.from).exported(target.name);
  }

  #neighbour(specifier: string): Module {
    return Module.at(join(dirname(this.path), specifier.replace(/\.ts$/, ".d.ts")));
  }

  #add(statement: Syntax): void {
    if (statement.type === "ExportAllDeclaration") {
      const from = String(statement.source?.value);
      for (const [name, { isTypeOnly }] of this.#neighbour(from).exports)
        this.exports.set(name, { from, name, isTypeOnly: isTypeOnly || statement.exportKind === "type" });
    }
    for (const { local, imported, exported, exportKind } of statement.specifiers ?? []) {
      const isTypeOnly = exportKind === "type" || statement.exportKind === "type";
      if (exported === undefined)
        this.#imports.set(local?.name ?? "", alias(statement.source, imported?.name ?? "default"));
      else this.exports.set(exported.name ?? "", alias(statement.source, local?.name ?? "", isTypeOnly));
    }
    const node = statement.declaration ?? statement;
    const name = (node.declarations?.[0] ?? node).id?.name;
    if (name === undefined) return;
    const declaration = this.#declarations.get(name) ?? { name, module: this, statements: [] };
    declaration.statements.push({ node, start: statement.start });
    this.#declarations.set(name, declaration);
    if (node !== statement) this.exports.set(name, alias(null, name));
  }
}

function alias(source: Syntax | null | undefined, name: string, isTypeOnly = false): Alias {
  return { from: source === null || source === undefined ? null : String(source.value), name, isTypeOnly };
}

/** `node` and all nodes below it in source order, except the subtrees for which `isSkipped` is true. */
export function* descendants(node: Syntax, isSkipped: (node: Syntax) => boolean): Generator<Syntax> {
  if (isSkipped(node)) return;
  yield node;
  for (const child of Object.values(node).flat())
    if (typeof child?.type === "string") yield* descendants(child, isSkipped);
}
