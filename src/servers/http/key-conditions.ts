/**
 * The conditions of HTTP (`If-Match`, `If-None-Match`) on the versions of keys. The entity tag of a value is its version in quotes.
 * @see RFC 9110 §13
 */
import type { IncomingHttpHeaders } from "node:http";
import { badRequest, HttpFailure } from "./http-failure.ts";

/** `*`, or some versions. A tag that is no version is kept as 0, which no value has. */
type Tags = "any" | ReadonlySet<number>;

/** A weak tag (`W/"7"`) names the same value: there is one representation of it. */
const TAG = /^(?:W\/)?"([\x21\x23-\x7e\x80-\xff]*)"$/;

export class KeyConditions {
  readonly #match: Tags | null;
  readonly #noneMatch: Tags | null;

  constructor(headers: IncomingHttpHeaders) {
    this.#match = tagsOf("if-match", headers["if-match"]);
    this.#noneMatch = tagsOf("if-none-match", headers["if-none-match"]);
  }

  /** Nothing has to hold. */
  get isEmpty(): boolean {
    return this.#match === null && this.#noneMatch === null;
  }

  /** Whether nothing but this has to hold: the key is absent, present, or has one version. null: it is not as simple as that. */
  get simple(): "absent" | "present" | number | null {
    if (this.#match === null) return this.#noneMatch === "any" ? "absent" : null;
    if (this.#noneMatch !== null) return null;
    if (this.#match === "any") return "present";
    const [version = 0, ...others] = this.#match;
    return others.length === 0 && version > 0 ? version : null;
  }

  /** Whether they hold for a value of `version`; null: the key is absent. */
  allow(version: number | null): boolean {
    return (this.#match === null || has(this.#match, version)) && !this.isKnown(version);
  }

  /** Whether the client has that version already: a read answers 304. */
  isKnown(version: number | null): boolean {
    return this.#noneMatch !== null && has(this.#noneMatch, version);
  }
}

export function entityTag(version: number): string {
  return `"${version}"`;
}

export function preconditionFailed(): HttpFailure {
  return new HttpFailure(412, "PRECONDITION_FAILED", "precondition failed: read the key again");
}

function has(tags: Tags, version: number | null): boolean {
  return version !== null && (tags === "any" || tags.has(version));
}

function tagsOf(name: string, header: string | undefined): Tags | null {
  if (header === undefined) return null;
  const text = header.trim();
  if (text === "*") return "any";
  return new Set(
    text.split(",").map((each) => {
      const tag = TAG.exec(each.trim())?.[1];
      if (tag === undefined) throw badRequest(`${name} must be * or a list of entity tags, such as "7"`);
      return /^[1-9][0-9]{0,15}$/.test(tag) ? Number(tag) : 0;
    }),
  );
}
