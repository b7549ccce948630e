/** The output of `crema import`, as pure formatting functions. */
import type { Census } from "../../src/streams/import/census.ts";
import type { Follower } from "../../src/streams/import/follower.ts";
import type { Verification } from "../../src/streams/import/verify/verification.ts";
import { bytesText } from "../backup/transfer-view.ts";
import { counted, countText, spanText } from "../sim/figures.ts";

/** Formats a progress line. `totalBytes` is null if the size of the input is unknown. */
export function readingText(doing: string, { keys, bytes }: Census, totalBytes: number | null): string {
  const share =
    totalBytes === null || totalBytes === 0
      ? ""
      : `${Math.min(99, Math.floor((100 * bytes) / totalBytes))}%, `;
  return `${doing}: ${share}${counted(keys, "key")}, ${bytesText(bytes)}`;
}

export function followerText({
  address,
  state,
  census,
  snapshotBytes,
  lag,
  isSourceCutOff,
  writes,
  skippedWrites,
}: Follower): string {
  if (state === "connecting") return `${address}: connecting`;
  if (state === "copying") return readingText(`${address}: copying`, census, snapshotBytes);
  const unknown = isSourceCutOff ? "unknown (the link to its primary is down)" : "unknown";
  const behind =
    lag === null ? unknown : lag.bytes === 0 ? "0" : `${bytesText(lag.bytes)}, ${spanText(lag.ms)}`;
  const skipped = skippedWrites === 0 ? "" : `, ${countText(skippedWrites)} skipped`;
  return `${address}: following, lag ${behind}, ${counted(writes, "write")} applied${skipped}`;
}

export function censusLines(census: Census): readonly string[] {
  const { keys, bytes, writtenBy, types, databases, libraries, expired, memoryBytes } = census;
  const list = (counts: Record<string, number>): string =>
    Object.entries(counts)
      .map(([name, count]) => `${name}: ${countText(count)}`)
      .join(", ") || "none";
  return [
    `${counted(keys, "key")} in ${bytesText(bytes)}${writtenBy === null ? "" : `, written by ${writtenBy}`}`,
    `  types       ${list(types)}`,
    `  databases   ${list(databases)}`,
    `  libraries   ${countText(libraries)}`,
    `  expired     ${countText(expired)}`,
    `  memory      about ${bytesText(memoryBytes)} for each replica`,
    ...(census.writes === null
      ? []
      : [`  writes      ${countText(census.writes)} follow these keys, and are not counted above`]),
    ...census.notes,
    ...unsupportedLines(census),
  ];
}

export function unsupportedLines({ unsupported, modules }: Census): readonly string[] {
  return [
    ...[...unsupported].map(
      ([reason, { count, example }]) =>
        `unsupported: ${reason} (${counted(count, "key")}, such as ${example})`,
    ),
    ...[...modules].map((module) => `not imported: data of the module ${module} that belongs to no key`),
  ];
}

export function censusDocument({
  writtenBy,
  bytes,
  keys,
  expired,
  libraries,
  memoryBytes,
  types,
  databases,
  unsupported,
  modules,
  writes,
  notes,
}: Census): object {
  const reasons = [...unsupported].map(([reason, found]) => ({ reason, ...found }));
  return {
    writtenBy,
    bytes,
    keys,
    expired,
    libraries,
    memoryBytes,
    types,
    databases,
    unsupported: reasons,
    modules: [...modules],
    writes,
    notes: [...notes],
  };
}

export function verificationLines(
  { keys, differences, changing, examples }: Verification,
  elapsedMs: number,
): readonly string[] {
  const result = differences === 0 ? "no difference" : counted(differences, "difference");
  const open = changing === 0 ? "" : `; ${counted(changing, "key")} changed too often to be compared`;
  return [...examples, `compared ${counted(keys, "key")} in ${spanText(elapsedMs)}: ${result}${open}`];
}
