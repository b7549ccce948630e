/** What `crema import` shows. Pure: numbers in, lines out. */
import type { Census } from "../../src/import/census.ts";
import type { Follower } from "../../src/import/follower.ts";
import type { Verification } from "../../src/import/verify/verification.ts";
import { bytesText } from "../backup/transfer-view.ts";
import { counted, countText, spanText } from "../sim/figures.ts";

/** `totalBytes`: null if the size of the input is unknown. */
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
  writes,
  skippedWrites,
}: Follower): string {
  if (state === "connecting") return `${address}: connecting`;
  if (state === "copying") return readingText(`${address}: copying`, census, snapshotBytes);
  const behind = lag.bytes === 0 ? "0" : `${bytesText(lag.bytes)}, ${spanText(lag.ms)}`;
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
