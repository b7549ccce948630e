/** Finds declarations of commands, by the type of a command or by its first byte on the wire. */
import { assert } from "../../foundation/base/assert.ts";

/** What the index needs to know of a declaration. */
interface Declared {
  readonly type: string;
  readonly tags: readonly number[];
}

export class LogOpIndex<Spec extends Declared> {
  readonly #byType = new Map<string, Spec>();
  /** The declarations by the first byte of their commands. undefined: no known command starts with that byte. */
  readonly byTag: readonly (Spec | undefined)[];
  /** What was looked up last: a command is looked up several times on its way, and most that follow are like it. */
  #lastType = "";
  #last: Spec | undefined;

  constructor(specs: readonly Spec[]) {
    const byTag: (Spec | undefined)[] = [];
    this.byTag = byTag;
    for (const spec of specs) {
      assert(!this.#byType.has(spec.type), "a command is declared once", { type: spec.type });
      this.#byType.set(spec.type, spec);
      for (const tag of spec.tags) {
        assert(byTag[tag] === undefined, "a tag belongs to one command", { tag });
        byTag[tag] = spec;
      }
    }
  }

  has(op: { readonly type: string }): boolean {
    return this.#byType.has(op.type);
  }

  readonly of = (op: { readonly type: string }): Spec => {
    const { type } = op;
    if (type !== this.#lastType) {
      this.#last = this.#byType.get(type);
      this.#lastType = type;
    }
    return this.#last as Spec;
  };
}
