/**
 * A page of a list that is seldom read, in less memory. How much less is part of what must be equal on all replicas, because scripts pay
 * steps by it: to compress in another way needs a new cluster version. Snapshots and backups carry the texts themselves.
 */
import { assert } from "../../../foundation/base/assert.ts";
import { detached } from "../flat-string.ts";
import { packLzf, unpackLzf } from "./lzf.ts";
import { NO_TEXTS, type PackedTexts, packedBytes } from "./packed-texts.ts";
import { type PageForm, SealedText } from "./page-seals.ts";

/** A longer page, which has one long text, stays as it is: to read it would hold the turn up. */
const COMPRESSED_BYTES_MAX = 32 * 1024;
/** What a page takes besides its text, and for each text that lay apart. */
const PAGE_BYTES = 56;
const LENGTH_BYTES = 8;

export class CompressedPage {
  /** Of the texts as they were. */
  readonly plainBytes: number;
  /** By how much it takes less. 0: nothing was gained, and it has the texts themselves. */
  readonly savedBytes: number;
  readonly #texts: PackedTexts;
  /** Of the packed texts, and of those that lay apart from them, if any. */
  readonly #lengths: number | readonly number[];

  constructor(texts: PackedTexts) {
    const lengths = typeof texts === "string" ? texts.length : texts.map(({ length }) => length);
    this.plainBytes = packedBytes(texts);
    const packed =
      this.plainBytes > COMPRESSED_BYTES_MAX
        ? null
        : packLzf(typeof texts === "string" ? texts : texts.join(""));
    const overhead =
      PAGE_BYTES + (typeof lengths === "number" ? 0 : PAGE_BYTES + lengths.length * LENGTH_BYTES);
    this.savedBytes = packed === null ? 0 : Math.max(0, this.plainBytes - packedBytes(packed) - overhead);
    this.#texts = packed === null || this.savedBytes === 0 ? texts : packed;
    this.#lengths = this.savedBytes === 0 ? 0 : lengths;
  }

  /** Made anew for each call. */
  texts(): PackedTexts {
    if (this.savedBytes === 0) return this.#texts;
    const lengths = this.#lengths;
    const total = typeof lengths === "number" ? lengths : lengths.reduce((sum, length) => sum + length);
    const all = unpackLzf(this.#texts as string, total);
    assert(all !== null, "what was compressed here can be read again");
    if (typeof lengths === "number") return all;
    let end = 0;
    return lengths.map((length) => {
      end += length;
      return detached(all.slice(end - length, end));
    });
  }
}

export type ListPage = PackedTexts | CompressedPage | SealedText;

export const LIST_PAGE_FORM: PageForm<ListPage> = {
  textOf: (page) => (typeof page === "string" || page instanceof SealedText ? page : null),
  sealed: (_, text) => text,
};

export function plainPage(page: ListPage): PackedTexts {
  if (page instanceof SealedText) return page.read();
  return page instanceof CompressedPage ? page.texts() : page;
}

export function plainBytes(page: ListPage): number {
  if (page instanceof SealedText) return packedBytes(NO_TEXTS) + page.length;
  return page instanceof CompressedPage ? page.plainBytes : packedBytes(page);
}

export function savedBytes(page: ListPage): number {
  return page instanceof CompressedPage ? page.savedBytes : 0;
}
