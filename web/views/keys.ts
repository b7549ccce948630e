/**
 * Looks for keys by a prefix or a pattern, and shows what they hold.
 */
import type { ListedKey } from "../../src/servers/http/key-answers.ts";
import { messageOf, node } from "../ask.ts";
import { type Content, html } from "../dom/element.ts";
import { change, type Picture, picture } from "../picture.ts";
import { databaseSelector } from "./databases.ts";
import { openKey } from "./key-changes.ts";
import { duration, plain, share } from "./numbers.ts";
import { shownValue } from "./value.ts";

/** Counts searches, so that only the newest one goes on. */
let searches = 0;

export function keyView(shown: Picture): Content {
  const { match, keys, key, edit, keysRefused, isSearching } = shown;
  return html(
    "section",
    { key: "keys", "aria-labelledby": "keys" },
    html("h2", { id: "keys" }, "Keys"),
    html(
      "p",
      { class: "actions" },
      databaseSelector(shown, () => searchKeys(picture().match)),
    ),
    html(
      "form",
      { role: "search", onsubmit: search },
      html("label", { for: "match" }, "Prefix, or pattern with * and ?"),
      html("input", {
        id: "match",
        name: "match",
        value: match,
        placeholder: "user:",
        autocomplete: "off",
        spellcheck: "false",
      }),
      html("button", {}, "Search"),
    ),
    keysRefused !== null && html("p", { class: "notice bad", role: "alert" }, keysRefused),
    key !== null && shownValue(key, edit),
    keys !== null && [
      keys.keys.length === 0 && keys.cursor === null && html("p", {}, "No such key."),
      keys.keys.length > 0 && listed(keys.keys),
      html(
        "p",
        { class: "actions" },
        isSearching ? "Searching… " : "",
        `${plain(keys.keys.length)} found${keys.searched === null ? " so far" : `, ${share(keys.searched)} of the shards searched`}. `,
        keys.cursor !== null && !isSearching && html("button", { onclick: more }, "More"),
      ),
    ],
  );
}

function listed(keys: readonly ListedKey[]): Content {
  const row = ({ key, hasName, type, ttlMs }: ListedKey): Content =>
    html(
      "tr",
      {},
      html(
        "td",
        {},
        hasName ? html("button", { class: "link", onclick: () => void openKey(key) }, key) : key,
      ),
      html("td", {}, type ?? "–"),
      html("td", {}, type === null ? "–" : ttlMs === null ? "no expiry" : duration(ttlMs)),
    );
  return html(
    "div",
    { class: "scrolls" },
    html(
      "table",
      { class: "keys" },
      html(
        "thead",
        {},
        html(
          "tr",
          {},
          ["Key", "Type", "Time to live"].map((title) => html("th", {}, title)),
        ),
      ),
      html("tbody", {}, keys.map(row)),
    ),
  );
}

function search(event: SubmitEvent): void {
  event.preventDefault();
  if (!(event.target instanceof HTMLFormElement)) return;
  searchKeys(String(new FormData(event.target).get("match") ?? ""));
}

export function searchKeys(match: string): void {
  change({ match, keys: null, key: null, edit: null });
  void ask("0.0");
}

/** What has no sign of a pattern is a prefix. */
function patternOf(match: string): string {
  return /[*?[\]\\]/.test(match) ? match : `${match}*`;
}

function more(): void {
  const { keys } = picture();
  if (keys?.cursor != null) void ask(keys.cursor);
}

/** Asks on until there is something to show. A newer search takes the place of an older one. */
async function ask(from: string): Promise<void> {
  const search = ++searches;
  const { database, match } = picture();
  change({ isSearching: true, keysRefused: null });
  try {
    for (let cursor: string | null = from; cursor !== null; ) {
      const found = await node.keys(database, patternOf(match), cursor);
      if (search !== searches || database !== picture().database) break;
      const before = picture().keys?.keys ?? [];
      change({ keys: { ...found, keys: [...before, ...found.keys] } });
      cursor = found.keys.length > 0 ? null : found.cursor;
    }
  } catch (error) {
    if (search === searches) change({ keysRefused: messageOf(error) });
  }
  if (search === searches) change({ isSearching: false });
}
