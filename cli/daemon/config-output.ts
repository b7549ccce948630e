/**
 * `--print-config`: what this start comes to, from all sources and defaults, as a file for `--config`.
 */

import { NODE_OPTIONS } from "../../src/foundation/config/option-table.ts";
import { DEFAULT_NODE_OPTIONS } from "../../src/foundation/config/options.ts";
import { misplacedOption } from "../../src/foundation/config/replica-options.ts";
import { formatByteSize } from "../byte-size.ts";
import { formatDuration } from "../duration.ts";
import { tomlText } from "./config-toml.ts";
import { yamlText } from "./config-yaml.ts";
import { SECRET_FLAGS } from "./flags.ts";
import type { DaemonSettings } from "./settings.ts";

export function configText(settings: DaemonSettings): string {
  const { node, logLevel, logFormat, exitWithParent } = settings;
  const fields: Record<string, unknown> = {};
  const options: Readonly<Record<string, unknown>> = { ...DEFAULT_NODE_OPTIONS, ...node };
  for (const [name, option] of Object.entries(NODE_OPTIONS)) {
    const { flag, group, type } = option;
    // Without a data directory settings of a disk are refused, as they would have no effect.
    if (flag === null || SECRET_FLAGS.has(flag) || (group === "disk" && options.dataDir === null)) continue;
    const isOfOtherRole =
      node.replicaOf === undefined ? group === "replica" : misplacedOption({ [name]: true }, true);
    if (isOfOtherRole) continue;
    // The running node finds this default, and takes the same value for something else once it is written down.
    if ("defaultText" in option && !Object.hasOwn(node, name)) continue;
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
  if (settings.printFormat === "toml") return tomlText(fields);
  if (settings.printFormat === "yaml") return yamlText(fields);
  return `${JSON.stringify(fields, null, 2)}\n`;
}
