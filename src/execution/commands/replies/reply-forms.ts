/**
 * How a shard's answer is written to a client. A form is one of a handful of constant functions: a request keeps a
 * reference to one, and nothing is allocated to say how its answer will look.
 */
// @public
import { InvariantError } from "../../../foundation/base/assert.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import { PagedString } from "../../../storage/store/collections/paged-string.ts";
import type { ReplyWriter } from "./reply-writer.ts";

/** Of the coordinates of a place. */
const DEGREES_DECIMALS = 17;

/** Writes `value` as one reply. Never gets a fault: those become errors before. */
export type ReplyForm = (writer: ReplyWriter, value: Reply) => void;

/** The status OK, whatever the value. */
export const okForm: ReplyForm = (writer) => {
  writer.simple("OK");
};

/** OK, or null when the value is null: SET under a condition. */
export const okOrNullForm: ReplyForm = (writer, value) => {
  if (value === null) writer.null();
  else writer.simple("OK");
};

export const integerForm: ReplyForm = (writer, value) => {
  if (typeof value !== "number" && typeof value !== "bigint") throw unexpected("a number", value);
  writer.integer(value);
};

/** 1 for a value, 0 for null: SETNX. */
export const presenceForm: ReplyForm = (writer, value) => {
  writer.integer(value === null ? 0 : 1);
};

/** Bytes, or null. */
export const bulkForm: ReplyForm = (writer, value) => {
  if (typeof value === "string") writer.bulk(value);
  else if (value === null) writer.null();
  else if (value instanceof PagedString) writer.longBulk(value);
  else throw unexpected("a string", value);
};

/** A one-line status. */
export const statusForm: ReplyForm = (writer, value) => {
  if (typeof value !== "string") throw unexpected("a string", value);
  writer.simple(value);
};

/** Bytes shown as they are, as text for people: INFO and CLIENT LIST. */
export const verbatimForm: ReplyForm = (writer, value) => {
  if (typeof value !== "string") throw unexpected("a string", value);
  writer.verbatim(value);
};

/** Strings, numbers, nulls and arrays of them, as they are. */
export const plainForm: ReplyForm = (writer, value) => {
  if (value === null) writer.null();
  else if (typeof value === "string") writer.bulk(value);
  else if (typeof value === "number" || typeof value === "bigint") writer.integer(value);
  else if (value instanceof PagedString) writer.longBulk(value);
  else {
    const items = replyArray(value);
    writer.array(items.length);
    for (const item of items) plainForm(writer, item);
  }
};

/** As {@link plainForm}, but null stands for an array. */
export const listForm: ReplyForm = (writer, value) => {
  if (value === null) writer.nullArray();
  else plainForm(writer, value);
};

/** How a list is written one item after the other, which may be over many turns. */
export interface ListForm {
  readonly begin: (writer: ReplyWriter, count: number) => void;
  readonly item: (writer: ReplyWriter, item: Reply, at: number) => void;
}

function listed({ begin, item }: ListForm): ReplyForm {
  return (writer, value) => {
    const items = replyArray(value);
    begin(writer, items.length);
    for (let at = 0; at < items.length; at++) item(writer, items[at] as Reply, at);
  };
}

function pairsOf(form: ReplyForm): ListForm {
  return {
    begin: (writer, count) => writer.pairs(count / 2),
    item: (writer, item, at) => {
      if (at % 2 === 0) writer.pair();
      form(writer, item);
    },
  };
}

const beginArray: ListForm["begin"] = (writer, count) => writer.array(count);
const SET: ListForm = { begin: (writer, count) => writer.set(count), item: plainForm };
const MAP: ListForm = { begin: (writer, count) => writer.map(count / 2), item: plainForm };
const PAIRS = pairsOf(plainForm);

/** An array whose order means nothing. */
export const setForm = listed(SET);

/** An array whose last member is one, too: null stands for an array there. */
export const pendingForm: ReplyForm = (writer, value) => {
  const items = replyArray(value);
  writer.array(items.length);
  for (const [at, item] of items.entries()) (at === items.length - 1 ? listForm : plainForm)(writer, item);
};

/**
 * Keys and their entries in turn, or null for no array: a map, in RESP2 an array of pairs. An entry is its id and its fields, or no array
 * where they are gone.
 */
export const streamsForm: ReplyForm = (writer, value) => {
  if (value === null) {
    writer.nullArray();
    return;
  }
  const items = replyArray(value);
  if (writer.version === 2) writer.array(items.length / 2);
  else writer.map(items.length / 2);
  for (let at = 0; at < items.length; at += 2) {
    if (writer.version === 2) writer.array(2);
    plainForm(writer, items[at] ?? null);
    const entries = replyArray(items[at + 1] ?? null);
    writer.array(entries.length);
    for (const entry of entries) pendingForm(writer, entry);
  }
};

/** Names and values in turn as a map. Those called groups and consumers may be arrays of such maps. */
export const infoForm: ReplyForm = (writer, value) => {
  const items = replyArray(value);
  writer.map(items.length / 2);
  for (let at = 0; at < items.length; at += 2) {
    const [name, fact] = [items[at] ?? null, items[at + 1] ?? null];
    plainForm(writer, name);
    const holdsMaps = (name === "groups" || name === "consumers") && isReplyArray(fact);
    (holdsMaps ? infosForm : plainForm)(writer, fact);
  }
};

export const infosForm: ReplyForm = (writer, value) => {
  const items = replyArray(value);
  writer.array(items.length);
  for (const item of items) infoForm(writer, item);
};

/** A flat array of names and values as a map. */
export const mapForm = listed(MAP);

/** A flat array of names and values as a list of pairs. */
export const pairsForm = listed(PAIRS);

/** As {@link plainForm}, but a number is a double, and a bigint a whole number. */
export const scoredForm: ReplyForm = (writer, value) => {
  if (typeof value === "number") {
    writer.double(value);
  } else if (Array.isArray(value)) {
    const items = replyArray(value);
    writer.array(items.length);
    for (const item of items) scoredForm(writer, item);
  } else {
    plainForm(writer, value);
  }
};

/** As {@link scoredForm}, but a double is one of the coordinates of a place, and null stands for a place. */
export const placesForm: ReplyForm = (writer, value) => {
  if (value === null) {
    writer.nullArray();
  } else if (typeof value === "number") {
    writer.double(value, value.toFixed(DEGREES_DECIMALS).replace(/\.?0+$/, ""));
  } else if (Array.isArray(value)) {
    const items = replyArray(value);
    writer.array(items.length);
    for (const item of items) placesForm(writer, item);
  } else {
    plainForm(writer, value);
  }
};

/** As {@link scoredForm}, but null stands for an array. */
export const scoredListForm: ReplyForm = (writer, value) => {
  if (value === null) writer.nullArray();
  else scoredForm(writer, value);
};

const SCORES = pairsOf(scoredForm);

/** A flat array of members and their scores as a list of pairs. */
export const scoresForm = listed(SCORES);

/** Of all forms that a long list may have. */
export const LIST_FORMS: ReadonlyMap<ReplyForm, ListForm> = new Map([
  [plainForm, { begin: beginArray, item: plainForm }],
  [listForm, { begin: beginArray, item: plainForm }],
  [setForm, SET],
  [mapForm, MAP],
  [pairsForm, PAIRS],
  [scoresForm, SCORES],
  [placesForm, { begin: beginArray, item: placesForm }],
]);

/** The second of two values, as bytes or null: SET with GET, and GETSET. */
export const oldValueForm: ReplyForm = (writer, value) => {
  bulkForm(writer, replyArray(value)[1] ?? null);
};

/** `value` as the array that a shard promised. */
export function replyArray(value: Reply): readonly Reply[] {
  if (!isReplyArray(value)) throw unexpected("an array", value);
  return value;
}

/** `value` as the number that a shard promised. */
export function replyNumber(value: Reply | undefined): number {
  if (typeof value !== "number") throw unexpected("a number", value ?? null);
  return value;
}

function isReplyArray(value: Reply): value is readonly Reply[] {
  return Array.isArray(value);
}

function unexpected(wanted: string, got: Reply): Error {
  return new InvariantError(`invariant broken: a shard answers ${wanted}`, { got: typeof got });
}
