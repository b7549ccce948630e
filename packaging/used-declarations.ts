/**
 * Reduces the declarations that `tsc` has written to those that some entry points use. It relies on the compiler's layout, in which each
 * statement and each comment between statements begins in the first column.
 */
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";

interface Statement {
  /** The text with its comment, or the import or export of one name. */
  readonly text: string;
  /** The name that the statement declares, imports or exports. Without one, the statement stays whenever its file does. */
  readonly name: string | null;
  /** The file from which the name comes, and its name there, or `*` for all names. */
  readonly origin?: readonly [file: string, name: string];
}

const DECLARATION =
  /^(?:export )?(?:declare )?(?:abstract )?(?:class|interface|type|const|let|function|namespace) ([\w$]+)/;

/** Returns the reduced text of each file that `entries` need, by its path. Throws for a form of import that it does not know. */
export function usedDeclarations(entries: readonly string[]): ReadonlyMap<string, string> {
  const files = new Map<string, readonly Statement[]>();
  const used = new Set<Statement>();
  const use = (file: string, isWanted: (statement: Statement) => boolean): void => {
    for (const statement of files.getOrInsertComputed(file, statementsOf)) {
      if (used.has(statement) || (statement.name !== null && !isWanted(statement))) continue;
      used.add(statement);
      const { origin } = statement;
      if (origin !== undefined) {
        use(origin[0], ({ name }) => origin[1] === "*" || name === origin[1]);
        continue;
      }
      const code = withoutComments(statement.text);
      for (const [, path = "", imported] of code.matchAll(/import\("(\.[^"]+)"\)\.([\w$]+)/g))
        use(fileAt(file, path), ({ name }) => name === imported);
      const words = new Set(code.replace(/"[^"]*"/g, "").match(/[\w$]+/g));
      use(file, ({ name }) => words.has(name ?? ""));
    }
  };
  for (const entry of entries) use(entry, () => true);
  const textOf = (statements: readonly Statement[]): string =>
    `${statements.flatMap((each) => (used.has(each) ? each.text : [])).join("\n")}\n`;
  return new Map([...files].map(([file, statements]) => [file, textOf(statements)]));
}

function statementsOf(file: string): readonly Statement[] {
  const source = readFileSync(file, "utf8");
  const texts = source.match(/^(?:\/\*(?:(?!\*\/)[\s\S])*\*\/\n)*[a-z].*(?:\n[\s})\]>].*)*/gm) ?? [];
  return texts.flatMap((text): readonly Statement[] => {
    const code = withoutComments(text).trim();
    const [, namespace, whole] = /^import (?:type )?\* as (\w+) from "(\.[^"]+)";$/.exec(code) ?? [];
    if (namespace !== undefined && whole !== undefined)
      return [{ text, name: namespace, origin: [fileAt(file, whole), "*"] }];
    const [, keyword, list, path] =
      /^((?:import|export)(?: type)?) \{(.*)\} from "(\.[^"]+)";$/.exec(code) ?? [];
    if (list === undefined || path === undefined) {
      if (/^(import|export) .*"\.[^"]+";$/.test(code) && !DECLARATION.test(code))
        throw new Error(`${file} has an unknown form of import: ${code}`);
      return [{ text: withoutFactories(file, text), name: DECLARATION.exec(code)?.[1] ?? null }];
    }
    return (list.match(/[^, ][^,]*/g) ?? []).map((item) => {
      const [there = "", here = there] = item
        .trim()
        .replace(/^type /, "")
        .split(" as ");
      return {
        text: `${keyword} { ${item.trim()} } from "${path}";`,
        name: here,
        origin: [fileAt(file, path), there],
      };
    });
  });
}

/**
 * Programs create only clients, adapters and errors. The constructors and static members of the other classes are internal, and would
 * bring in the types of the whole node.
 */
function withoutFactories(file: string, text: string): string {
  if (/\/adapters\/|\/crema-client\./.test(file) || /class \w+Error\b/.test(text)) return text;
  // A parameter that spans lines continues with deeper lines, or with a closing brace.
  const factory =
    /^(?: {4}\/\*\*(?:(?!\*\/)[\s\S])*\*\/\n)? {4}(static |(?:protected )?constructor\().*(?:\n(?: {8}| {4}\}).*)*\n/gm;
  return text.replace(factory, (_, kind) => (kind === "static " ? "" : "    protected constructor();\n"));
}

const withoutComments = (text: string): string => text.replace(/\/\*\*[\s\S]*?\*\//g, "");
const fileAt = (from: string, path: string): string => join(dirname(from), path.replace(/\.ts$/, ".d.ts"));
