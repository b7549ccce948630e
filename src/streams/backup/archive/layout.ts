/**
 * The names of objects in a backup location. No two writers use the same name, so a deposed one cannot overwrite anything.
 *
 *   chains/<chain>/<sequence>-<writer>-<previous writer>    segments: a full backup, then its changes
 *   heads/<generation>-<cluster>-<writer>-<time>-<first writer>    a writer has completed or taken over a chain
 *   claims/<number>    the right to write; see `claims.ts`
 *
 * A chain is `<generation>-<cluster>-<first writer>`. Each claim gives out a writer above all that the location records, and a higher
 * generation if the cluster changes. Numbers have a fixed width, so the order of names is the order of succession.
 * @see docs/decisions/0013-backups.md
 */
// @public
import type { ObjectStore } from "../object-store.ts";

export const HEADS = "heads";
export const CHAINS = "chains";
export const CLAIMS = "claims";

export interface Chain {
  readonly name: string;
  readonly generation: number;
  readonly cluster: string;
  readonly firstWriter: string;
}

export interface Head {
  readonly name: string;
  readonly chain: Chain;
  readonly writer: string;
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

/** Returns a writer name above all of `used`. It follows the system group's `term` if possible, by which 0.3.0 orders writers. */
export function writerAfter(used: readonly string[], term: number): string {
  const highest = used.reduce((most, name) => (name > most ? name : most), writerName(term, 0));
  const [major = 0, counter = 0] = highest.split(".").map(Number);
  return writerName(major, counter + 1);
}

export function chainOf(generation: number, cluster: string, firstWriter: string): Chain {
  return { name: `${digits(generation, 6)}-${cluster}-${firstWriter}`, generation, cluster, firstWriter };
}

export function headOf(chain: Chain, writer: string, timeMs: number): Head {
  const { generation, cluster, firstWriter } = chain;
  return {
    name: [digits(generation, 6), cluster, writer, digits(timeMs, 14), firstWriter].join("-"),
    chain,
    writer,
    timeMs,
  };
}

/** The segment that `writer` appends to `last`. */
export function segmentAfter(last: Segment | null, writer: string): Segment {
  const [sequence, previous] = last === null ? [0, writer] : [last.sequence + 1, last.writer];
  return { name: `${digits(sequence, 9)}-${writer}-${previous}`, sequence, writer, previous };
}

export const folderOf = (chain: Chain): string => `${CHAINS}/${chain.name}`;

/** Lists the heads, oldest first. With `from`, the name of a chain, the heads of earlier chains are left out. */
export async function listHeads(store: ObjectStore, from?: string): Promise<Head[]> {
  return parsed(
    await listFrom(store, HEADS, from),
    HEAD,
    ([name = "", generation, cluster = "", writer = "", time, first = ""]) => ({
      name,
      chain: chainOf(Number(generation), cluster, first),
      writer,
      timeMs: Number(time),
    }),
  );
}

/** Lists the chains, oldest first, incomplete ones included. `from` is as in {@link listHeads}. */
export async function listChains(store: ObjectStore, from?: string): Promise<Chain[]> {
  return parsed(await listFrom(store, CHAINS, from), CHAIN, ([, generation, cluster = "", first = ""]) =>
    chainOf(Number(generation), cluster, first),
  );
}

async function listFrom(store: ObjectStore, folder: string, from = ""): Promise<readonly string[]> {
  // Drop the last character, because servers differ in whether they list the folder that has exactly the given name.
  const names = await store.list(folder, from.slice(0, -1) || undefined);
  return names.filter((name) => name >= from);
}

export interface ChainPath {
  /** The segments from the start to the newest writer's last one, without those that deposed writers appended. */
  readonly path: readonly Segment[];
  /** Describes a missing segment that cuts later ones off. The path ends before it. */
  readonly missing: string | null;
}

export async function listPath(store: ObjectStore, chain: Chain): Promise<ChainPath> {
  return pathOf(chain, await store.list(folderOf(chain)));
}

/** Finds the path through a chain's segments. `names` is the listing of the chain's folder. */
export function pathOf(chain: Chain, names: Iterable<string>): ChainPath {
  const all = parsed(names, SEGMENT, ([name = "", sequence, writer = "", previous = ""]) => ({
    name,
    sequence: Number(sequence),
    writer,
    previous,
  }));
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

/** Returns the last segment of the newest writer. `segments` must ascend by sequence. */
function newest(segments: Iterable<Segment>): Segment | undefined {
  let found: Segment | undefined;
  for (const segment of segments) if (found === undefined || segment.writer >= found.writer) found = segment;
  return found;
}

/** Parses the names that match `pattern`, in sorted order, and ignores the others. */
function parsed<Item>(
  names: Iterable<string>,
  pattern: RegExp,
  parse: (match: RegExpExecArray) => Item,
): Item[] {
  const matches = [...names].sort().map((name) => pattern.exec(name));
  return matches.flatMap((match) => (match === null ? [] : [parse(match)]));
}
