/**
 * An answer of so many elements that writing it in one turn would keep all other clients waiting. Its connection writes some of them in each
 * turn, and nothing else before the last one.
 */

import { LIST_FORMS, type ListForm, plainForm } from "../../execution/commands/replies/reply-forms.ts";
import type { RespWriter } from "../../execution/resp/resp-writer.ts";
import { type Reply, replyMemoryBytes } from "../../storage/shard/reply.ts";
import type { Request } from "./request.ts";

/** Elements written in one turn: a millisecond or two. */
const ELEMENTS_PER_TURN_MAX = 10_000;

export class LongAnswer {
  /** What the answer begins with where its elements are an array within it: the cursor of SCAN. */
  readonly #head: readonly Reply[] | null;
  readonly #elements: readonly Reply[];
  readonly #form: ListForm;
  #written = 0;
  #memoryBytes: number | null = null;

  private constructor(head: readonly Reply[] | null, elements: readonly Reply[], form: ListForm) {
    this.#head = head;
    this.#elements = elements;
    this.#form = form;
  }

  /** The answer of `request`, if it is a long one. */
  static of({ form, value }: Request): LongAnswer | null {
    if (!Array.isArray(value)) return null;
    const listForm = LIST_FORMS.get(form);
    if (listForm === undefined) return null;
    if (value.length > ELEMENTS_PER_TURN_MAX) return new LongAnswer(null, value, listForm);
    const last = value.at(-1);
    if (form !== plainForm || !Array.isArray(last) || last.length <= ELEMENTS_PER_TURN_MAX) return null;
    return new LongAnswer(value.slice(0, -1), last, listForm);
  }

  /** The memory that the elements take until the last one is written. */
  get memoryBytes(): number {
    this.#memoryBytes ??= replyMemoryBytes(this.#elements);
    return this.#memoryBytes;
  }

  /** Writes the next elements, until `writer` holds `bytesMax`. Whether the answer is complete. */
  writeSome(writer: RespWriter, bytesMax: number): boolean {
    const elements = this.#elements;
    if (this.#written === 0) this.#begin(writer);
    const end = Math.min(elements.length, this.#written + ELEMENTS_PER_TURN_MAX);
    for (; this.#written < end && writer.length < bytesMax; this.#written++)
      this.#form.item(writer, elements[this.#written] as Reply, this.#written);
    return this.#written === elements.length;
  }

  #begin(writer: RespWriter): void {
    if (this.#head !== null) {
      writer.array(this.#head.length + 1);
      for (const element of this.#head) plainForm(writer, element);
    }
    this.#form.begin(writer, this.#elements.length);
  }
}
