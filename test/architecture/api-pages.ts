/**
 * Generates docs/reference/api/ from the declarations of the built package: an index, and one page for each entry point.
 * Each declaration is described once, on the first page that exports it or, if no page does, on the first page that refers to it.
 */
import { join, relative } from "node:path";
import { type Declaration, descendants, Module, type Syntax } from "./declarations.ts";
import { ROOT, readSource } from "./imports.ts";

interface Target {
  readonly require?: { readonly types: string };
  readonly import: { readonly default: string };
}
const PACKAGE: { readonly exports: Readonly<Record<string, Target>> } = JSON.parse(
  readSource("package.json"),
);

/** The entry points of package.json, with the file name of each one's page. */
export const ENTRY_POINTS = Object.entries(PACKAGE.exports).flatMap(([path, target]) =>
  target.require === undefined
    ? []
    : {
        specifier: `crema-node${path.slice(1)}`,
        page: `${path === "." ? "crema-node" : path.slice(2)}.md`,
        types: join(ROOT, target.require.types),
        code: join(ROOT, target.import.default),
      },
);
type EntryPoint = (typeof ENTRY_POINTS)[number];

/** Types that are not described. options.md covers those of the option table. */
const OMITTED: readonly string[] = ["OptionTable", "OptionValue", "NODE_OPTIONS"];

const NOTICE =
  "<!-- Generated from the TSDoc comments of the package by `npm run docs:api`. Do not edit. -->";

const SECTIONS: Readonly<Record<string, string>> = {
  ClassDeclaration: "Classes",
  TSDeclareFunction: "Functions",
  VariableDeclaration: "Constants",
  TSInterfaceDeclaration: "Types",
  TSTypeAliasDeclaration: "Types",
};

/** Where a declaration is described. */
interface Home {
  readonly page: string;
  readonly heading: string;
  readonly isExported: boolean;
  /** False if programs cannot import the value, and so cannot use its constructor or static members. */
  readonly isValue: boolean;
}

export class ApiReference {
  /** The declarations and class members that have no doc comment. Complete after `pages()`. */
  readonly undocumented: string[] = [];
  readonly #homes = new Map<Declaration, Home>();

  constructor() {
    for (const { page, types } of ENTRY_POINTS)
      for (const [heading, declaration] of exportsOf(types)) {
        const isValue = Module.at(types).exports.get(heading)?.isTypeOnly === false;
        if (!this.#homes.has(declaration))
          this.#homes.set(declaration, { page, heading, isExported: true, isValue });
      }
    // The iteration also visits the entries that it adds.
    for (const [user, { page }] of this.#homes)
      for (const used of this.#references(user)) {
        if (this.#homes.has(used)) continue;
        const isTaken = this.#declaredOn(page).some(([, { heading }]) => heading === used.name);
        const heading = isTaken ? `${used.name} (of ${user.name})` : used.name;
        this.#homes.set(used, { page, heading, isExported: false, isValue: false });
      }
  }

  /** The text of each page, by file name. */
  pages(): ReadonlyMap<string, string> {
    return new Map([
      ["README.md", indexPage()],
      ...ENTRY_POINTS.map((entry): [string, string] => [entry.page, this.#page(entry)]),
    ]);
  }

  #page({ specifier, page, types }: EntryPoint): string {
    const blocks = [`# ${specifier}`, NOTICE, this.#prose(Module.at(types).header(), page)];
    const own = this.#declaredOn(page).sort(([, a], [, b]) => a.heading.localeCompare(b.heading, "en"));
    const titleOf = ([{ statements }, { isExported }]: (typeof own)[number]): string | undefined =>
      isExported ? SECTIONS[statements[0]?.node.type ?? ""] : "Supporting types";
    const shared = exportsOf(types).filter(([, declaration]) => this.#homes.get(declaration)?.page !== page);
    for (const title of [...new Set(Object.values(SECTIONS)), "Supporting types"]) {
      const section = own.filter((each) => titleOf(each) === title);
      if (section.length > 0) blocks.push(`## ${title}`);
      if (section.length > 0 && title === "Supporting types")
        blocks.push("These types appear in the signatures above and cannot be imported by name.");
      if (section.length > 3) blocks.push(section.map(([each]) => this.#link(each, page)).join(" · "));
      for (const [declaration, home] of section) blocks.push(...this.#describe(declaration, home));
    }
    if (shared.length > 0)
      blocks.push("## Also exported", shared.map(([, each]) => this.#link(each, page)).join(" · "));
    return `${blocks.filter((block) => block !== "").join("\n\n")}\n`;
  }

  #describe(declaration: Declaration, { page, heading, isExported }: Home): readonly string[] {
    const { module, statements } = declaration;
    const blocks = [`### ${heading}`];
    for (const { node, start } of statements) {
      const members = membersOf(node).filter((member) => !this.#isHidden(declaration, member));
      const body = node.body as Syntax | undefined;
      const end = body?.start ?? members[0]?.start ?? node.end;
      const comment = module.commentBefore(start);
      if (comment === "" && isExported) this.undocumented.push(heading);
      blocks.push(span(module.code(node.start, end).replace(/^declare /, "")), this.#prose(comment, page));
      const items = members.map((member) => {
        const text = module.commentBefore(member.start);
        if (text === "" && isExported && node.type === "ClassDeclaration")
          this.undocumented.push(`${heading}.${member.key?.name ?? module.code(member.start, member.end)}`);
        const signature = `- ${span(module.code(member.start, member.end))}`;
        const lines = [text === "" ? signature : `${signature}<br>\n${indent(this.#prose(text, page))}`];
        return [...lines, ...this.#fields(module, member, page).map(indent)].join("\n");
      });
      blocks.push((members.length > 0 ? items : this.#fields(module, node, page)).join("\n"));
    }
    const links = [...new Set(this.#references(declaration))]
      .filter((used) => used !== declaration)
      .map((used) => this.#link(used, page));
    return links.length === 0 ? blocks : [...blocks, `See ${links.join(", ")}.`];
  }

  /** List items for the documented fields of the object types inside `node`, whose signature is shown without comments. */
  #fields(module: Module, node: Syntax, page: string): readonly string[] {
    if (node.type === "ClassDeclaration") return [];
    return [...descendants(node, () => false)].flatMap((field) => {
      const text = field === node || field.key === undefined ? "" : module.commentBefore(field.start);
      return text === "" ? [] : `- ${span(field.key?.name ?? "")}: ${indent(this.#prose(text, page)).trim()}`;
    });
  }

  /** A doc comment as Markdown. */
  #prose(comment: string, page: string): string {
    return comment
      .replaceAll(/(?:^|\s+)@see (\S+)/g, (_, target: string) =>
        target.startsWith("docs/")
          ? ` See [${target.replace(/^.*\//, "")}](${relative("docs/reference/api", target)}).`
          : ` See ${/^\w+\.\w+$/.test(target) ? `{@link ${target}}.` : target}`,
      )
      .replaceAll(/(?:^|\s+)@throws/g, " Throws")
      .replaceAll(/\{@link ((\w+)[\w.]*)\}/g, (_, text: string, name: string) => {
        const [target] = [...this.#homes].find(([, { heading }]) => heading === name) ?? [];
        return target === undefined ? span(text) : this.#link(target, page, span(text));
      })
      .trim();
  }

  #link(declaration: Declaration, from: string, text = declaration.name): string {
    const { page, heading } = this.#homes.get(declaration) as Home;
    const anchor = heading.toLowerCase().replaceAll(/[()]/g, "").replaceAll(" ", "-");
    return `[${text}](${page === from ? "" : page}#${anchor})`;
  }

  #references(declaration: Declaration): readonly Declaration[] {
    return declaration.statements
      .flatMap(({ node }) => declaration.module.references(node, (each) => this.#isHidden(declaration, each)))
      .filter(({ name }) => !OMITTED.includes(name));
  }

  /** Whether `node` is a class member that programs cannot use. */
  #isHidden(declaration: Declaration, node: Syntax): boolean {
    if (node.accessibility === "private" || node.accessibility === "protected") return true;
    if (node.kind === "constructor" || node.static === true)
      return this.#homes.get(declaration)?.isValue !== true;
    if (node.key === undefined) return false;
    return (
      node.key.type === "PrivateIdentifier" ||
      declaration.module.commentBefore(node.start).includes("@internal")
    );
  }

  #declaredOn(page: string): [Declaration, Home][] {
    return [...this.#homes].filter(([, home]) => home.page === page);
  }
}

function indexPage(): string {
  const rows = ENTRY_POINTS.map(({ specifier, page, types }) => {
    const [summary] = Module.at(types)
      .header()
      .replaceAll(/\s+/g, " ")
      .split(/(?<=\.) /);
    return `| [\`${specifier}\`](${page}) | ${summary} |`;
  });
  return `# API reference

${NOTICE}

Each entry point can be imported or required. Anything that these pages do not list may change without notice.
[Options](../options.md) lists the settings of \`CremaNode.open\`, and [Errors](../errors.md) the error codes.

| entry point | contents |
|---|---|
${rows.join("\n")}
`;
}

function exportsOf(types: string): [string, Declaration][] {
  const module = Module.at(types);
  return [...module.exports.keys()].sort().map((name) => {
    const declaration = module.exported(name);
    if (declaration === undefined) throw new Error(`${types}: no declaration for the export ${name}`);
    return [name, declaration];
  });
}

/** The members of a class or interface, or the alternatives of a union of object types. */
function membersOf(node: Syntax): readonly Syntax[] {
  const { body, typeAnnotation: union } = node;
  if (body !== undefined && body !== null) return (body as Syntax).body as readonly Syntax[];
  const alternatives = union?.type === "TSUnionType" ? (union.types ?? []) : [];
  return alternatives.filter(({ type }) => type === "TSTypeLiteral").length > 1 ? alternatives : [];
}

function span(code: string): string {
  const bare = code.replaceAll("; }", " }").replace(/;$/, "");
  return bare.includes("`") ? `\`\` ${bare} \`\`` : `\`${bare}\``;
}

function indent(text: string): string {
  return text.replaceAll(/^(?=.)/gm, "  ");
}
