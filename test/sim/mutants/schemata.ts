/**
 * Mutant schemata: one program that contains many mutants, of which a global variable selects one. Each edited function gets a mutated copy of
 * its body behind a test of that variable. The mutants can then share a process, which V8 compiles once instead of once for each.
 */
import { readFileSync } from "node:fs";
import { parseAst } from "rolldown/parseAst";
import { applyEdit, type Edit, type Mutant } from "./mutant.ts";

/** The body of a function that lies in no other function. */
interface Body {
  readonly file: string;
  readonly start: number;
  readonly end: number;
  readonly isBlock: boolean;
  /** The mutated text of the body, by the name of its mutant. */
  readonly variants: Map<string, string>;
}

export interface Schemata {
  /** The text of each file that contains mutants. */
  readonly files: ReadonlyMap<string, string>;
  /** The mutants that `globalThis.activeMutant` can name. The others edit something outside a function, such as a constant. */
  readonly names: ReadonlySet<string>;
}

export function schemataOf(
  mutants: readonly Pick<Mutant, "name" | "edits">[],
  read = (file: string) => readFileSync(file, "utf8"),
): Schemata {
  const paths = new Set(mutants.flatMap(({ edits }) => edits.map(({ file }) => file)));
  const files = new Map([...paths].map((file) => [file, read(file)]));
  const bodies = [...files].flatMap(([file, text]) => bodiesIn(parseAst(text, { lang: "ts" }), file));
  const textOf = ({ file, start, end }: Body) => files.get(file).slice(start, end);
  const bodyOf = ({ file, find }: Edit) =>
    bodies.find((body) => body.file === file && textOf(body).includes(find));
  const included = mutants.filter(({ edits }) => edits.every(bodyOf));
  for (const { name, edits } of included)
    for (const edit of edits) {
      const body = bodyOf(edit);
      body.variants.set(name, applyEdit(body.variants.get(name) ?? textOf(body), edit));
    }
  // Later bodies are replaced first, so that the offsets of earlier ones stay valid.
  for (const body of bodies.toSorted((one, other) => other.start - one.start)) {
    let switched = textOf(body);
    for (const [name, variant] of body.variants) {
      const isActive = `globalThis.activeMutant === ${JSON.stringify(name)}`;
      switched = body.isBlock
        ? `{ if (${isActive}) ${variant} else ${switched} }`
        : `(${isActive} ? (${variant}) : (${switched}))`;
    }
    const text = files.get(body.file);
    files.set(body.file, text.slice(0, body.start) + switched + text.slice(body.end));
  }
  return { files, names: new Set(included.map(({ name }) => name)) };
}

function bodiesIn(node, file: string): Body[] {
  if (typeof node !== "object" || node === null) return [];
  if (!/^(Arrow)?Function(Expression|Declaration)$/.test(node.type))
    return Object.values(node).flatMap((child) => bodiesIn(child, file));
  const { start, end, type } = node.body;
  return [{ file, start, end, isBlock: type === "BlockStatement", variants: new Map() }];
}
