/**
 * What one key holds: text as it is or in the lines of its JSON, and the members of a collection by what they are.
 */
import type { KeyValue } from "../../src/servers/http/key-answers.ts";
import { type Content, html } from "../dom/element.ts";
import { change, type Picture } from "../picture.ts";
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

export function shownValue(value: KeyValue, { edit, pages }: Picture): Content {
  const { key, type, ttlMs, text, members, isShortened, editable, editRefusal, deleteRefusal } = value;
  const { cursor = null, firstIndex = 0, memberTtlsMs } = value;
  const kind = KINDS[type];
  const editButton = ([first = "", second = ""]: readonly string[], at: number): Content => {
    if (editable[at] !== true) return html("span", { class: "quiet" }, "binary or long");
    const onclick = () =>
      type === "list" ? beginEdit(String(firstIndex + at), first) : beginEdit(first, second);
    return html("button", { class: "link", onclick }, "Edit");
  };
  return html(
    "article",
    { key: `value ${key}`, class: "value", "aria-labelledby": "value" },
    html("h3", { id: "value", tabindex: -1 }, key),
    html(
      "p",
      { class: "quiet" },
      `${value.isPacked === true ? "packed value" : type}, ${amountOf(value)}, ${expiryText(ttlMs)}`,
    ),
    text !== null && edit === null && html("pre", { tabindex: 0 }, inLines(text)),
    kind !== undefined &&
      members.length > 0 &&
      table(
        isShortened ? `Page ${pages.length + 1} of the ${kind.called[1]}` : `All ${kind.called[1]}`,
        [
          ...kind.titles,
          ...(memberTtlsMs ? ["Time to live"] : []),
          ...(editRefusal === null ? ["Change"] : []),
        ],
        members.map((member, at) => [
          ...kind.row(member, firstIndex + at),
          ...(memberTtlsMs ? [expiryText(memberTtlsMs[at] ?? null)] : []),
          ...(editRefusal === null ? [editButton(member, at)] : []),
        ]),
      ),
    isShortened && kind === undefined && html("p", { class: "quiet" }, "The value is truncated."),
    edit !== null && editor(value, edit),
    html(
      "p",
      { key: "actions", class: "actions" },
      pages.length > 0 && button("Previous page", () => void openKey(key, pages.slice(0, -1))),
      cursor !== null && button("Next page", () => void openKey(key, [...pages, cursor])),
      text !== null && edit === null && editRefusal === null && button("Edit", () => beginEdit(null, text)),
      deleteRefusal === null && button("Delete", () => askToDelete(value), "risky"),
      button("Reload", () => void openKey(key, pages)),
      button("Close", () => change({ key: null, edit: null })),
    ),
    editRefusal !== null && html("p", { class: "quiet" }, `Cannot edit: ${editRefusal}.`),
    deleteRefusal !== null && html("p", { class: "quiet" }, `Cannot delete: ${deleteRefusal}.`),
  );
}

function button(label: string, onclick: () => void, style?: string): Content {
  return html("button", { key: label, class: style, onclick }, label);
}

function expiryText(ttlMs: number | null): string {
  return ttlMs === null ? "no expiry" : `expires in ${duration(ttlMs)}`;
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
  return [html("span", { class: "id" }, id), html("dl", {}, pairs)];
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
