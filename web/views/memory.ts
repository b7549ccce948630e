/**
 * Memory by key prefix. Selecting a prefix divides it further.
 */
import type { MemoryUse } from "../../src/servers/http/key-answers.ts";
import { messageOf, node } from "../ask.ts";
import { type Content, html } from "../dom/element.ts";
import { change, type Picture, picture } from "../picture.ts";
import { databaseSelector } from "./databases.ts";
import { searchKeys } from "./keys.ts";
import { bytes, plain, share } from "./numbers.ts";
import { table } from "./table.ts";

/** Counts requests, so that only the newest one is shown. */
let requests = 0;

export async function measureMemory(memoryPrefix: string): Promise<void> {
  const request = ++requests;
  change({ memoryPrefix, memory: null });
  const memory = await node.memory(picture().database, memoryPrefix).catch(messageOf);
  if (request === requests) change({ memory });
}

export function memoryView(shown: Picture): Content {
  const { memory, memoryPrefix: prefix } = shown;
  const parent = prefix.replace(/[^:/]*[:/]$/, "");
  const showKeys = () => searchKeys(prefix, true);
  return html(
    "section",
    { key: "memory", class: "memory", "aria-labelledby": "memory" },
    html("h2", { id: "memory" }, prefix === "" ? "Memory by prefix" : `Memory of ${prefix}`),
    html(
      "p",
      { class: "actions" },
      databaseSelector(shown, () => void measureMemory("")),
      html("button", { onclick: () => void measureMemory(prefix) }, "Refresh"),
      prefix !== "" && html("button", { onclick: () => void measureMemory(parent) }, "Up"),
      html("a", { class: "button", href: "#keys", onclick: showKeys }, "Show keys"),
    ),
    memory === null
      ? html("p", {}, "Measuring…")
      : typeof memory === "string"
        ? html("p", { class: "notice bad", role: "alert" }, memory)
        : prefixes(memory),
  );
}

function prefixes({ keys, bytes: total, prefixes, isSample, sampledKeys }: MemoryUse): Content {
  const about = isSample ? "≈ " : "";
  const row = (name: Content, count: number, size: number): readonly Content[] => [
    name,
    about + plain(count),
    about + bytes(size),
    [html("progress", { max: total, value: size, "aria-hidden": "true" }), share(size / total)],
  ];
  const otherKeys = prefixes.reduce((rest, each) => rest - each.keys, keys);
  const otherBytes = prefixes.reduce((rest, each) => rest - each.bytes, total);
  // Estimates are rounded, each by up to half a key.
  const hasOthers = otherKeys > (isSample ? prefixes.length / 2 : 0);
  return [
    html(
      "p",
      {},
      isSample
        ? `About ${bytes(total)} in ${plain(keys)} keys, estimated from a sample of ${plain(sampledKeys)} keys. A sample can miss rare prefixes and single large values.`
        : `${bytes(total)} in ${plain(keys)} keys, all counted.`,
    ),
    keys > 0 &&
      table(
        "Largest first",
        ["Prefix", "Keys", "Memory", "Share"],
        [
          ...prefixes.map(({ prefix, keys: count, bytes: size }) =>
            row(
              html("button", { class: "link", onclick: () => void measureMemory(prefix) }, prefix),
              count,
              size,
            ),
          ),
          ...(hasOthers ? [row("other keys", otherKeys, otherBytes)] : []),
        ],
      ),
    html(
      "p",
      { class: "quiet" },
      "Sizes are those of one replica, as the memory limit counts them. Only keys that you may read are included.",
    ),
  ];
}
