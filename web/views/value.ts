/**
 * What one key holds: text as it is or in the lines of its JSON, and the members of a collection by what they are.
 */
import type { KeyValue } from "../../src/servers/http/key-answers.ts";
import { type Content, html } from "../dom/element.ts";
import { change, type Edit } from "../picture.ts";
import { askToDelete, beginEdit, editor, openKey } from "./key-changes.ts";
import { bytes, duration, plain } from "./numbers.ts";
import { table } from "./table.ts";

interface Kind {
  /** One member, and several. */
  readonly called: readonly [string, string];
  readonly titles: readonly string[];
  readonly row: (member: readonly string[], at: number) => readonly Content[];
}

const KINDS: Readonly<Record<string, Kind>> = Object.freeze({
  hash: { called: ["field", "fields"], titles: ["Field", "Value"], row: cells },
  list: {
    called: ["element", "elements"],
    titles: ["Index", "Element"],
    row: (member, at) => [plain(at), ...cells(member)],
  },
  set: { called: ["member", "members"], titles: ["Member"], row: cells },
  zset: { called: ["member", "members"], titles: ["Member", "Score"], row: cells },
  stream: { called: ["entry", "entries"], titles: ["Entry", "Fields"], row: entry },
});

export function shownValue(value: KeyValue, edit: Edit | null): Content {
  const { key, type, ttlMs, text, members, isShortened, editable, editRefusal, deleteRefusal } = value;
  const kind = KINDS[type];
  const editButton = ([first = "", second = ""]: readonly string[], at: number): Content => {
    if (editable[at] !== true) return html("span", { class: "quiet" }, "binary or long");
    const onclick = () => (type === "list" ? beginEdit(String(at), first) : beginEdit(first, second));
    return html("button", { class: "link", onclick }, "Edit");
  };
  return html(
    "article",
    { key: `value ${key}`, class: "value", "aria-labelledby": "value" },
    html("h3", { id: "value", tabindex: -1 }, key),
    html(
      "p",
      { class: "quiet" },
      `${value.isPacked === true ? "packed value" : type}, ${amountOf(value)}, ${ttlMs === null ? "no expiry" : `expires in ${duration(ttlMs)}`}`,
    ),
    text !== null && edit === null && html("pre", { tabindex: 0 }, inLines(text)),
    kind !== undefined &&
      members.length > 0 &&
      table(
        `The first ${kind.called[1]}`,
        editRefusal === null ? [...kind.titles, "Change"] : kind.titles,
        members.map((member, at) => [
          ...kind.row(member, at),
          ...(editRefusal === null ? [editButton(member, at)] : []),
        ]),
      ),
    isShortened && html("p", { class: "quiet" }, "The value is truncated."),
    edit !== null && editor(value, edit),
    html(
      "p",
      { class: "actions" },
      text !== null &&
        edit === null &&
        html("button", { disabled: editRefusal !== null, onclick: () => beginEdit(null, text) }, "Edit"),
      html(
        "button",
        { class: "risky", disabled: deleteRefusal !== null, onclick: () => askToDelete(value) },
        "Delete",
      ),
      html("button", { onclick: () => void openKey(key) }, "Reload"),
      html("button", { onclick: () => change({ key: null, edit: null }) }, "Close"),
    ),
    editRefusal !== null && html("p", { class: "quiet" }, `Cannot edit: ${editRefusal}.`),
    deleteRefusal !== null && html("p", { class: "quiet" }, `Cannot delete: ${deleteRefusal}.`),
  );
}

function amountOf({ type, size }: KeyValue): string {
  const [one, many] = KINDS[type]?.called ?? [];
  return many === undefined ? bytes(size) : `${plain(size)} ${size === 1 ? one : many}`;
}

function cells(member: readonly string[]): readonly Content[] {
  return member.map((text) => html("span", { class: "text" }, inLines(text)));
}

/** Its id, and fields and values in turn. */
function entry([id = "", ...fields]: readonly string[]): readonly Content[] {
  const pairs = fields.flatMap((name, at) =>
    at % 2 === 0 ? [html("dt", {}, name), html("dd", { class: "text" }, inLines(fields[at + 1] ?? ""))] : [],
  );
  return [id, html("dl", {}, pairs)];
}

/** Objects and lists in JSON, as long as that changes nothing but the lines. */
function inLines(text: string): string {
  if (!/^[[{]/.test(text)) return text;
  try {
    const value: unknown = JSON.parse(text);
    return JSON.stringify(value) === text ? JSON.stringify(value, null, 2) : text;
  } catch {
    return text;
  }
}
