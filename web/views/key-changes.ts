/**
 * Edits and deletes the key that is shown. The node refuses both if another client has changed the key since it was shown.
 */
import type { KeyValue } from "../../src/servers/http/key-answers.ts";
import { messageOf, node, Refused } from "../ask.ts";
import { type Content, html } from "../dom/element.ts";
import { change, type Edit, picture } from "../picture.ts";
import { loadDatabases } from "./databases.ts";

const CHANGED = "The key was changed or deleted after it was shown. Reload it to see its current value.";

/** Counts requests, so that only the newest one is shown. */
let requests = 0;

/** Shows the page of `key` to which the cursors in `pages` lead. */
export async function openKey(key: string, pages: readonly string[] = []): Promise<void> {
  const request = ++requests;
  const { database } = picture();
  const found = await node.key(database, key, pages.at(-1) ?? null).catch(messageOf);
  if (request !== requests || database !== picture().database) return;
  if (typeof found === "string") return change({ key: null, edit: null, keysRefused: found });
  change({ key: found, pages, edit: null, keysRefused: null });
  // Focus after the page is drawn.
  setTimeout(() => document.querySelector<HTMLElement>("#value")?.focus());
}

export function beginEdit(member: string | null, text: string): void {
  change({ edit: { member, text, isSaving: false, failure: null } });
  setTimeout(() => document.querySelector<HTMLElement>("#edited")?.focus());
}

/** Renders the edit form. The input stays in the field when saving fails. */
export function editor(value: KeyValue, edit: Edit): Content {
  const { member, text, isSaving, failure } = edit;
  const label =
    member === null ? "New value" : `New ${value.type === "zset" ? "score" : "value"} of ${member}`;
  const expires = value.ttlMs !== null || value.memberTtlsMs !== undefined;
  return html(
    "form",
    {
      key: `edit ${member}`,
      class: "editor",
      onsubmit: (event: SubmitEvent) => void save(event, value, edit),
    },
    html("label", { for: "edited" }, label),
    html("textarea", { id: "edited", rows: member === null ? 8 : 2, spellcheck: "false" }, text),
    failure !== null && html("p", { class: "notice bad", role: "alert" }, failure),
    html(
      "p",
      { key: "actions", class: "actions" },
      html("button", { "aria-disabled": isSaving && "true" }, "Save"),
      html("button", { type: "button", onclick: () => change({ edit: null }) }, "Cancel"),
      expires && html("span", { class: "quiet" }, "The expiry time is kept."),
    ),
  );
}

async function save(event: SubmitEvent, value: KeyValue, edit: Edit): Promise<void> {
  event.preventDefault();
  const field = document.querySelector("#edited");
  if (!(field instanceof HTMLTextAreaElement) || edit.isSaving) return;
  const saving = { ...edit, isSaving: true, failure: null };
  change({ edit: saving });
  try {
    await node.editKey(picture().database, value, edit.member, field.value);
    change({ notice: { text: `Saved ${value.key}.`, isFailure: false } });
    if (picture().edit === saving) await openKey(value.key, picture().pages);
  } catch (error) {
    const isRefused = error instanceof Refused && error.status < 500;
    const failure = `${isRefused ? "Not saved" : "Saving failed"}: ${failureOf(error)}`;
    if (picture().edit === saving) change({ edit: { ...edit, failure } });
    else change({ notice: { text: `${value.key}: ${failure}`, isFailure: true } });
  }
}

export function askToDelete(value: KeyValue): void {
  const { database } = picture();
  const order = async (): Promise<string> => {
    await node.deleteKey(database, value).catch((error: unknown) => {
      throw new Error(failureOf(error));
    });
    const { keys, database: selected } = picture();
    if (selected === database)
      change({
        key: null,
        edit: null,
        keys: keys && { ...keys, keys: keys.keys.filter(({ key }) => key !== value.key) },
      });
    void loadDatabases();
    return `Deleted ${value.key}.`;
  };
  const text = `This removes the whole ${value.type} from database ${database}, and cannot be undone.`;
  change({ question: { title: `Delete ${value.key}?`, text, yes: "Delete", order } });
}

function failureOf(error: unknown): string {
  return error instanceof Refused && error.status === 412 ? CHANGED : messageOf(error);
}
