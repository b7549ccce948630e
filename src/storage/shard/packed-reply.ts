/**
 * A list of strings as a small collection stores them: in one string, each behind a byte with its length. Stored pages never change, so such
 * a reply costs no copy, and a connection writes it without a string for each member. Only a caller that asks for this form gets it.
 */
import { listFor } from "../../foundation/base/short-list.ts";
import { TextReader } from "../store/collections/packed-texts.ts";

export class PackedReply {
  readonly page: string;
  readonly count: number;

  constructor(page: string, count: number) {
    this.page = page;
    this.count = count;
  }

  unpack(): string[] {
    const texts = listFor<string>(this.count);
    const reader = new TextReader(this.page);
    for (let at = 0; at < this.count; at++) texts[at] = reader.next();
    return texts;
  }
}
