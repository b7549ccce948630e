/**
 * The names of objects in a backup location. No two writers use the same name, so a deposed one cannot overwrite anything.
 *
 *   chains/<chain>/<sequence>-<writer>-<previous writer>    segments: a full backup, then its changes
 *   heads/<generation>-<cluster>-<writer>-<time>-<first writer>    a writer has completed or taken over a chain
 *
 * A chain is `<generation>-<cluster>-<first writer>`. A writer is a term of the system group and a counter. The generation rises when a
 * restored cluster continues the history. Numbers have a fixed width, so the last head by name is the latest.
 * @see docs/decisions/0056-backups.md
 */
import type { ObjectStore } from "../../ports/object-store.ts";

export const HEADS = "heads";
export const CHAINS = "chains";

export interface Chain {
  readonly name: string;
  readonly generation: number;
  readonly cluster: string;
  readonly firstWriter: string;
}

export interface Head {
  readonly name: string;
  readonly chain: Chain;
  readonly timeMs: number;
}

export interface Segment {
  readonly name: string;
  readonly sequence: number;
  readonly writer: string;
  /** The writer of the segment before it. */
  readonly previous: string;
}

const WRITER = String.raw`(\d{16}\.\d{9})`;
const CLUSTER = String.raw`(\d{6})-([0-9a-f]{16})`;
const CHAIN = new RegExp(`^${CLUSTER}-${WRITER}$`);
const HEAD = new RegExp(String.raw`^${CLUSTER}-${WRITER}-(\d{14})-${WRITER}$`);
const SEGMENT = new RegExp(String.raw`^(\d{9})-${WRITER}-${WRITER}$`);

const digits = (value: number, width: number): string => String(Math.floor(value)).padStart(width, "0");

export function writerName(term: number, counter: number): string {
  return `${digits(term, 16)}.${digits(counter, 9)}`;
}

export function chainOf(generation: number, cluster: string, firstWriter: string): Chain {
  return { name: `${digits(generation, 6)}-${cluster}-${firstWriter}`, generation, cluster, firstWriter };
}

export function headOf(chain: Chain, writer: string, timeMs: number): Head {
  const { generation, cluster, firstWriter } = chain;
  return {
    name: [digits(generation, 6), cluster, writer, digits(timeMs, 14), firstWriter].join("-"),
    chain,
    timeMs,
  };
}

/** The segment that `writer` appends to `last`. */
export function segmentAfter(last: Segment | null, writer: string): Segment {
  const [sequence, previous] = last === null ? [0, writer] : [last.sequence + 1, last.writer];
  return { name: `${digits(sequence, 9)}-${writer}-${previous}`, sequence, writer, previous };
}

export const folderOf = (chain: Chain): string => `${CHAINS}/${chain.name}`;

/** Oldest first. */
export function listHeads(store: ObjectStore): Promise<Head[]> {
  return listed(store, HEADS, HEAD, ([name = "", generation, cluster = "", , time, first = ""]) => ({
    name,
    chain: chainOf(Number(generation), cluster, first),
    timeMs: Number(time),
  }));
}

/** Oldest first, incomplete ones included. */
export function listChains(store: ObjectStore): Promise<Chain[]> {
  return listed(store, CHAINS, CHAIN, ([, generation, cluster = "", first = ""]) =>
    chainOf(Number(generation), cluster, first),
  );
}

/**
 * The segments of `chain` from its start to the last one of the newest writer, without what deposed writers appended. If a missing
 * segment cuts later ones off, the path ends before it and `missing` describes it.
 */
export async function listPath(
  store: ObjectStore,
  chain: Chain,
): Promise<{ readonly path: readonly Segment[]; readonly missing: string | null }> {
  const all = await listed(
    store,
    folderOf(chain),
    SEGMENT,
    ([name = "", sequence, writer = "", previous = ""]) => ({
      name,
      sequence: Number(sequence),
      writer,
      previous,
    }),
  );
  const reachable = new Map<string, Segment>();
  const before = ({ sequence, previous }: Segment) => reachable.get(`${sequence - 1}-${previous}`);
  for (const segment of all)
    if (segment.sequence === 0 || before(segment) !== undefined)
      reachable.set(`${segment.sequence}-${segment.writer}`, segment);
  const last = newest(reachable.values());
  const path: Segment[] = [];
  for (let segment = last; segment !== undefined; segment = before(segment)) path.push(segment);
  const isWhole = last === newest(all);
  return {
    path: path.reverse(),
    missing: isWhole ? null : `${folderOf(chain)}/${digits(path.length, 9)}-* is missing`,
  };
}

/** `segments` ascend by sequence. */
function newest(segments: Iterable<Segment>): Segment | undefined {
  let found: Segment | undefined;
  for (const segment of segments) if (found === undefined || segment.writer >= found.writer) found = segment;
  return found;
}

/** Other names are ignored. */
async function listed<Item>(
  store: ObjectStore,
  folder: string,
  pattern: RegExp,
  parse: (match: RegExpExecArray) => Item,
): Promise<Item[]> {
  const matches = [...(await store.list(folder))].sort().map((name) => pattern.exec(name));
  return matches.flatMap((match) => (match === null ? [] : [parse(match)]));
}
