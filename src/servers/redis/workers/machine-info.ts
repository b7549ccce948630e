/** Adds up the `INFO` texts of a machine's workers, so that its counters do not depend on which worker has the connection. */

import { ratioFields } from "../info/info-ratios.ts";

/** Sections that describe the machine's clients and work. */
export const SUMMED_SECTIONS = ["clients", "memory", "stats", "cpu", "commandstats", "errorstats"] as const;

/** Fields that are not summed: settings, and counts that every worker already reports in full. */
const NOT_SUMMED =
  /^(?:maxclients|maxmemory|total_system_memory|mem_allocator|pubsub_(?:channels|patterns|live)|pubsubshard_channels|number_of_cached_scripts)/;

/** Adds the metrics in `others` to the INFO text `own`. `others` contain only {@link SUMMED_SECTIONS}. */
export function machineInfo(
  own: string,
  others: readonly string[],
  human: (bytes: number) => string,
): string {
  const sections = sectionsOf(own);
  for (const [title, fields] of others.flatMap((text) => [...sectionsOf(text)])) {
    const total = sections.get(title);
    for (const [name, value] of fields) {
      const before = total?.get(name);
      if (!NOT_SUMMED.test(name)) total?.set(name, before === undefined ? value : sum(before, value));
    }
  }
  for (const fields of sections.values())
    for (const [name, value] of ratioFields(fields)) fields.set(name, value);
  const text = (title: string, fields: ReadonlyMap<string, string>): string => {
    const lines = [...fields].map(([name, value]) => {
      const shown = name.endsWith("_human") ? human(Number(fields.get(name.replace(/_human$/, "")))) : value;
      return `${name}:${shown}\r\n`;
    });
    return `${title}\r\n${lines.join("")}`;
  };
  return [...sections].map(([title, fields]) => text(title, fields)).join("\r\n");
}

function sectionsOf(text: string): ReadonlyMap<string, Map<string, string>> {
  const sections = new Map<string, Map<string, string>>();
  let fields = new Map<string, string>();
  for (const line of text.split("\r\n")) {
    const colon = line.indexOf(":");
    if (line.startsWith("#")) {
      fields = new Map();
      sections.set(line, fields);
    } else if (colon > 0) fields.set(line.slice(0, colon), line.slice(colon + 1));
  }
  return sections;
}

/** Adds two numbers, or two lists such as `calls=2,usec=9,usec_per_call=4.50`. */
function sum(left: string, right: string): string {
  const added = right.match(/\d+(?:\.\d+)?/g) ?? [];
  let at = 0;
  const text = left.replace(/\d+(?:\.(\d+))?/g, (number: string, decimals = "") =>
    (Number(number) + Number(added[at++] ?? 0)).toFixed(decimals.length),
  );
  return text.replace(
    /^calls=(\d+),usec=(\d+),usec_per_call=[\d.]+/,
    (_, calls, usec) => `calls=${calls},usec=${usec},usec_per_call=${(usec / calls || 0).toFixed(2)}`,
  );
}
