/**
 * `--print-config`: what this start comes to, from all sources and defaults, as a file for `--config`. TOML and YAML name the origin of each
 * value in a comment. JSON has no comments, so it has a field for the origins if a preset is given.
 */

import { formatDuration } from "../../src/foundation/config/duration.ts";
import { NODE_OPTIONS } from "../../src/foundation/config/option-table.ts";
import { DEFAULT_NODE_OPTIONS } from "../../src/foundation/config/options.ts";
import { isPresetName } from "../../src/foundation/config/presets.ts";
import { misplacedOption } from "../../src/foundation/config/replica-options.ts";
import { formatByteSize } from "../byte-size.ts";
import { ORIGINS_FIELD } from "./config-text.ts";
import { tomlText } from "./config-toml.ts";
import { yamlText } from "./config-yaml.ts";
import { SECRET_FLAGS } from "./flags.ts";
import { presetOptions } from "./preset-options.ts";
import type { DaemonSettings } from "./settings.ts";

export function configText(settings: DaemonSettings): string {
  const { node, logLevel, logFormat, exitWithParent } = settings;
  const fields: Record<string, unknown> = {};
  const chosen = { ...presetOptions(settings), ...node };
  const options: Readonly<Record<string, unknown>> = { ...DEFAULT_NODE_OPTIONS, ...chosen };
  const origins = new Map(settings.origins);
  for (const [name, option] of Object.entries(NODE_OPTIONS)) {
    const { flag, group, type } = option;
    // Without a data directory settings of a disk are refused, as they would have no effect.
    if (flag === null || SECRET_FLAGS.has(flag) || (group === "disk" && options.dataDir === null)) continue;
    const isOfOtherRole =
      node.replicaOf === undefined ? group === "replica" : misplacedOption({ [name]: true }, true);
    if (isOfOtherRole) continue;
    // The running node finds this default, and takes the same value for something else once it is written down.
    if ("defaultText" in option && !Object.hasOwn(chosen, name)) continue;
    if (Object.hasOwn(chosen, name) && !Object.hasOwn(node, name)) origins.set(flag, `preset ${node.preset}`);
    const value = options[name];
    const isNothing = value === null || value === "" || (Array.isArray(value) && value.length === 0);
    if (isNothing) continue;
    if (type.kind === "duration") fields[flag] = formatDuration(Number(value));
    else if (type.kind === "bytes") fields[flag] = formatByteSize(Number(value));
    else fields[flag] = value;
  }
  if (options.respPort === null) fields["no-resp"] = true;
  if (options.httpPort === null) fields["no-http"] = true;
  Object.assign(fields, {
    workers: settings.workers,
    "log-level": logLevel,
    "log-format": logFormat,
    "exit-with-parent": exitWithParent,
  });
  const originOf = (flag: string): string => origins.get(flag) ?? "default";
  if (settings.printFormat === "toml") return withComments(fields, tomlText, originOf);
  if (settings.printFormat === "yaml") return withComments(fields, yamlText, originOf);
  if (isPresetName(node.preset))
    fields[ORIGINS_FIELD] = Object.fromEntries(Object.keys(fields).map((flag) => [flag, originOf(flag)]));
  return `${JSON.stringify(fields, null, 2)}\n`;
}

/** Writes each field by `format`, with its comment at the end of its first line. */
function withComments(
  fields: Readonly<Record<string, unknown>>,
  format: (fields: Readonly<Record<string, unknown>>) => string,
  commentOf: (flag: string) => string,
): string {
  return Object.entries(fields)
    .map(([flag, value]) =>
      format({ [flag]: value }).replace("\n", () => `  # ${commentOf(flag).replace(/[\r\n]/g, " ")}\n`),
    )
    .join("");
}
