/** Finds declarations of commands, by the type of a command or by its first byte on the wire. */
import { assert } from "../../foundation/base/assert.ts";

/** What the index needs to know of a declaration. */
interface Declared {
  readonly type: string;
  readonly tags: readonly number[];
}

export class LogOpIndex<Spec extends Declared> {
  readonly #byType = new Map<string, Spec>();
  readonly #byTag: (Spec | undefined)[] = [];
  /** What was looked up last: a command is looked up several times on its way, and most that follow are like it. */
  #lastType = "";
  #last: Spec | undefined;

  constructor(specs: readonly Spec[]) {
    for (const spec of specs) {
      assert(!this.#byType.has(spec.type), "a command is declared once", { type: spec.type });
      this.#byType.set(spec.type, spec);
      for (const tag of spec.tags) {
        assert(this.#byTag[tag] === undefined, "a tag belongs to one command", { tag });
        this.#byTag[tag] = spec;
      }
    }
  }

  has(op: { readonly type: string }): boolean {
    return this.#byType.has(op.type);
  }

  of(op: { readonly type: string }): Spec {
    const { type } = op;
    if (type !== this.#lastType) {
      this.#last = this.#byType.get(type);
      this.#lastType = type;
    }
    return this.#last as Spec;
  }

  /** undefined: no known command starts with this byte. */
  ofTag(tag: number): Spec | undefined {
    return this.#byTag[tag];
  }
}
