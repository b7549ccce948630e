/** `crema backup list` and `crema backup verify` for a location of automatic backups. Neither needs a cluster. */

import { loadKeyHash } from "../../src/foundation/sharding/key-hash.ts";
import {
  type ChainSummary,
  type Inventory,
  type InventoryOptions,
  takeInventory,
} from "../../src/streams/backup/archive/inventory.ts";
import { restoredState } from "../../src/streams/backup/history/restored-state.ts";
import { openLocation } from "../../src/streams/buckets/open-location.ts";
import { CommandFailed } from "../command-failed.ts";
import type { CommandArguments, CommandContext } from "../operator/command.ts";
import { counted } from "../sim/figures.ts";
import { ProgressScreen } from "../terminal/progress-screen.ts";
import { type Column, textTable } from "../terminal/text-table.ts";
import { keysOf } from "./key-file.ts";
import { reasonOf } from "./take-backup.ts";
import { bytesText } from "./transfer-view.ts";

const COLUMNS: readonly Column[] = [
  { title: "generation", align: "right" },
  { title: "cluster" },
  { title: "restorable from" },
  { title: "to" },
  { title: "objects", align: "right" },
  { title: "size", align: "right" },
  { title: "state" },
];

/** Returns the exit code. A verification fails unless there is a backup, and all are intact. */
export async function inspectLocation(
  location: string,
  verifies: boolean,
  given: CommandArguments,
  { stdout, colours }: CommandContext,
): Promise<number> {
  const isJson = given.flags.json !== undefined;
  const screen = new ProgressScreen(stdout, isJson);
  const {
    chains,
    holes: gaps,
    lost,
  } = await read(location, verifies, given, screen).catch((cause: unknown) => {
    throw new CommandFailed(`cannot read ${location}: ${reasonOf(cause)}`, { cause });
  });
  const backups = chains.flatMap(rowsOf);
  const holes = gaps.map(([fromMs, toMs]) => ({ from: timeText(fromMs), to: timeText(toMs) }));
  const complete = chains.filter(({ state }) => state !== "incomplete").length;
  const empty = complete === 0 ? `${location} holds no backup` : null;
  const problems = [...chains.map(({ problem }) => problem), lost ?? empty].filter((text) => text !== null);
  const valid = problems.length === 0;
  if (isJson)
    screen.document(
      JSON.stringify({ location, ...(verifies ? { valid } : {}), backups, holes, problems }, null, 2),
    );
  const rows = backups.map(({ generation, clusterId, from, to, objects, bytes, state }) =>
    [generation, clusterId, from ?? "-", to ?? "-", objects, bytesText(bytes), state].map(String),
  );
  if (rows.length > 0) screen.print(textTable(COLUMNS, rows, colours.dim));
  screen.print(
    holes.map(({ from, to }) => colours.yellow(`hole: no time between ${from} and ${to} can be restored`)),
  );
  if (verifies && !valid) throw new CommandFailed(problems.join("\n"));
  if (verifies) screen.print([`${location} is valid: ${counted(complete, "backup")} can be restored`]);
  else if (!valid) screen.print(problems.map((problem) => colours.yellow(`warning: ${problem}`)));
  return 0;
}

async function read(
  location: string,
  verifies: boolean,
  given: CommandArguments,
  screen: ProgressScreen,
): Promise<Inventory> {
  const endpoint = given.flags.endpoint ?? process.env.CREMA_BACKUP_ENDPOINT ?? "";
  const store = openLocation(location, endpoint, (await keysOf(given))?.keys ?? []);
  const seen = { done: 0, chains: 0, bytes: 0 };
  const get = async (name: string): Promise<Uint8Array | null> => {
    const bytes = await store.get(name);
    seen.bytes += bytes?.length ?? 0;
    return bytes;
  };
  const replay: InventoryOptions["replay"] = async (history, point) => {
    for await (const _ of restoredState(history, point, (await loadKeyHash()).modulo));
  };
  const text = (): string =>
    `${verifies ? "verifying" : "listing"}: ${seen.done} of ${counted(seen.chains, "backup")}, ${bytesText(seen.bytes)} read`;
  screen.follow({ text, lines: () => [text()] });
  try {
    return await takeInventory(
      { ...store, get },
      {
        replay: verifies ? replay : null,
        onProgress: (done, chains) => Object.assign(seen, { done, chains }),
      },
    );
  } finally {
    screen.end();
    store.close();
  }
}

/** One row for each restorable span, so that no row includes a hole. The first has the chain's size. */
function rowsOf({ chain, spans, objects, bytes, ...rest }: ChainSummary) {
  return (spans.length === 0 ? [null] : spans).map((span, at) => ({
    name: chain.name,
    generation: chain.generation,
    clusterId: chain.cluster,
    from: span && timeText(span[0]),
    to: span && timeText(span[1]),
    objects: at === 0 ? objects : 0,
    bytes: at === 0 ? bytes : 0,
    ...rest,
  }));
}

function timeText(ms: number): string {
  return new Date(ms).toISOString();
}
