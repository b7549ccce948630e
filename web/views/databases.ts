/**
 * The database selector that the views of keys and of memory share.
 */
import { node } from "../ask.ts";
import { type Content, html } from "../dom/element.ts";
import { change, type Picture } from "../picture.ts";
import { plain } from "./numbers.ts";

const DATABASES = 16;

/** Loads the key counts. If that fails, as when a shard is down, all databases are offered, and the next request reports the error. */
export async function loadDatabases(): Promise<void> {
  change({ databases: await node.databases().catch(() => []) });
}

export function databaseSelector({ database, databases }: Picture, onChosen: () => void): Content {
  const offered =
    databases.length > 0
      ? databases
      : Array.from({ length: DATABASES }, (_, at) => ({ database: at, keys: null }));
  const choose = ({ target }: Event): void => {
    if (!(target instanceof HTMLSelectElement)) return;
    change({ database: Number(target.value), keys: null, key: null, edit: null, keysRefused: null });
    onChosen();
  };
  return [
    html("label", { for: "database" }, "Database"),
    html(
      "select",
      { id: "database", onchange: choose },
      offered.map(({ database: number, keys }) =>
        html(
          "option",
          { key: number, value: number, selected: number === database },
          keys === null ? number : `${number} (${plain(keys)} ${keys === 1 ? "key" : "keys"})`,
        ),
      ),
    ),
  ];
}
