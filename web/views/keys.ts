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
  const { match, isLiteral, keys, key, isSearching } = shown;
  return html(
    "section",
    { key: "keys", "aria-labelledby": "keys" },
    html("h2", { id: "keys" }, "Keys"),
    html(
      "p",
      { class: "actions" },
      databaseSelector(shown, () => searchKeys(picture().match, picture().isLiteral)),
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
      html(
        "label",
        { class: "quiet" },
        html("input", { type: "checkbox", name: "literal", checked: isLiteral }),
        " * and ? are part of the prefix",
      ),
    ),
    key !== null && shownValue(key, shown),
    keys !== null && [
      keys.keys.length === 0 && keys.cursor === null && html("p", {}, "No such key."),
      keys.keys.length > 0 && listed(keys.keys),
      html(
        "p",
        { key: "progress", class: "actions" },
        isSearching ? "Searching… " : "",
        `${plain(keys.keys.length)} found${keys.searched === null ? " so far" : `, ${share(keys.searched)} of the shards searched`}. `,
        keys.cursor !== null &&
          html("button", { key: "more", "aria-disabled": isSearching && "true", onclick: more }, "More"),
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
        hasName && type !== null
          ? html("button", { class: "link", onclick: () => void openKey(key) }, key)
          : key,
      ),
      html("td", {}, type ?? "–"),
      html("td", {}, type === null ? "–" : ttlMs === null ? "no expiry" : duration(ttlMs)),
    );
  return html(
    "div",
    { key: "list", class: "scrolls" },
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
  const fields = new FormData(event.target);
  searchKeys(String(fields.get("match") ?? ""), fields.has("literal"));
}

export function searchKeys(match: string, isLiteral: boolean): void {
  change({ match, isLiteral, keys: null, key: null, edit: null });
  void ask("0.0");
}

/** Only `*` and `?` are wildcards, and a text without them is a prefix. */
function patternOf({ match, isLiteral }: Picture): string {
  const isPattern = !isLiteral && /[*?]/.test(match);
  return isPattern ? match.replace(/[[\]\\]/g, "\\$&") : `${match.replace(/[*?[\]\\]/g, "\\$&")}*`;
}

function more(): void {
  const { keys, isSearching } = picture();
  if (keys?.cursor != null && !isSearching) void ask(keys.cursor);
}

/** Asks on until there is something to show. A newer search takes the place of an older one. */
async function ask(from: string): Promise<void> {
  const search = ++searches;
  const { database } = picture();
  const pattern = patternOf(picture());
  change({ isSearching: true, keysRefused: null });
  try {
    for (let cursor: string | null = from; cursor !== null;) {
      const found = await node.keys(database, pattern, cursor);
      if (search !== searches || database !== picture().database) break;
      const before = picture().keys?.keys ?? [];
      // A scan repeats keys during a split or a merge.
      const all = new Map([...before, ...found.keys].map((each) => [`${each.hasName} ${each.key}`, each]));
      change({ keys: { ...found, keys: [...all.values()] } });
      cursor = all.size > before.length ? null : found.cursor;
    }
  } catch (error) {
    if (search === searches) change({ keysRefused: messageOf(error) });
  }
  if (search === searches) change({ isSearching: false });
}
