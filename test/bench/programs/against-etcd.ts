/** The rows of `bench programs` beside etcd. Both sides have three nodes that sync every write, and this process is the client of both. */
import { startCrema } from "../clusters/crema.ts";
import { startEtcd } from "../clusters/etcd.ts";
import { sampleCpu } from "../machine.ts";
import { median } from "../pairing.ts";
import { table } from "../table.ts";
import { TemporaryDirectory } from "../temporary-directory.ts";
import { type Coordinator, cremaCoordinator, etcdCoordinator, PAGE_KEYS } from "./coordination.ts";

const LEASED_KEYS = 20_000;
const CALLERS = 64;
const WARM_UP_SECONDS = 10;
/** Their requests fit into the initial window of an HTTP/2 connection. */
const FILLERS = 8;

export interface Plan {
  readonly seconds: number;
  readonly rounds: number;
  /** The keys among which pages are read. */
  readonly keys: number;
}

/** Makes calls on one side, and resolves with their number. */
type Work = (side: Coordinator) => Promise<number>;

/** Returns the table. The servers end with this process. */
export async function againstEtcd(program: string, { seconds, rounds, keys }: Plan): Promise<string> {
  const etcd = await startEtcd(program, new TemporaryDirectory().path);
  const crema = await startCrema({
    nodes: 3,
    shards: "auto",
    flags: { preset: "store" },
    dataDirectory: new TemporaryDirectory().path,
    profileDirectory: null,
  });
  const sides = [
    { pids: etcd.pids, calls: await etcdCoordinator(etcd.ports[0]) },
    { pids: crema.pids, calls: await cremaCoordinator(crema.clusterPorts[0]) },
  ];
  const pages = Math.ceil(keys / PAGE_KEYS);
  const timed =
    (
      callers: number,
      call: (side: Coordinator, number: number) => Promise<boolean>,
      forSeconds = seconds,
    ): Work =>
    (side) => {
      const endMs = performance.now() + 1_000 * forSeconds;
      return repeat(
        callers,
        () => performance.now() < endMs,
        (number) => call(side, number),
      );
    };
  const rows: string[][] = [];
  const compare = async (name: string, callers: number, work: Work): Promise<void> => {
    const [theirs, ours] = sides.map(() => [] as Awaited<ReturnType<typeof measure>>[]);
    for (const { calls } of sides) await work(calls);
    for (let round = 0; round < rounds; round++)
      for (const at of round % 2 === 0 ? [0, 1] : [1, 0])
        [theirs, ours][at].push(await measure(sides[at], work));
    const cells = (["rate", "cpuUs"] as const).flatMap((unit) => {
      const [baseline, own] = [theirs, ours].map((all) => median(all.map((each) => each[unit])));
      return [whole(baseline), `${whole(own)} (${(own / baseline).toFixed(2)})`];
    });
    rows.push([name, `${callers}`, ...cells]);
  };

  for (const { calls } of sides)
    for (const callers of [CALLERS, 1])
      await timed(callers, (side, number) => side.guardedWrite(number), WARM_UP_SECONDS / 2)(calls);
  for (const callers of [1, CALLERS])
    await compare(
      "guarded write",
      callers,
      timed(callers, (side, number) => side.guardedWrite(number)),
    );
  await compare(`key of ${whole(LEASED_KEYS)} on a lease, with its release`, CALLERS, leaseKeys);
  for (const { calls } of sides) {
    await repeat(
      FILLERS,
      (page) => page < pages,
      (page) => calls.fill(page),
    );
    // The first page builds Crema's index.
    await calls.page(0);
  }
  for (const callers of [1, CALLERS])
    await compare(
      `page of ${PAGE_KEYS} among ${whole(keys)} keys`,
      callers,
      timed(callers, (side) => side.page(Math.floor(Math.random() * pages))),
    );
  const heading = [
    "call",
    "callers",
    "etcd, per second",
    "Crema (ratio)",
    "etcd, µs of processor time",
    "Crema (ratio)",
  ];
  return table(heading, rows);
}

async function leaseKeys(side: Coordinator): Promise<number> {
  const lease = await side.lease();
  await repeat(
    CALLERS,
    (number) => number < LEASED_KEYS,
    (number) => lease.put(number),
  );
  await lease.release();
  while ((await side.countLeased()) > 0) await new Promise((resolve) => setTimeout(resolve, 5));
  return LEASED_KEYS;
}

/** The processor time is that of the three servers and of this process, for each call. */
async function measure({ pids, calls }: { pids: readonly number[]; calls: Coordinator }, work: Work) {
  const cpuSeconds = () =>
    [...sampleCpu([...pids, process.pid]).ofProcess.values()].reduce((sum, each) => sum + each);
  const [cpuBefore, beganMs] = [cpuSeconds(), performance.now()];
  const count = await work(calls);
  return {
    rate: (1_000 * count) / (performance.now() - beganMs),
    cpuUs: (1e6 * (cpuSeconds() - cpuBefore)) / count,
  };
}

/** Makes numbered calls in several loops while `continues` holds, and returns their number. */
async function repeat(
  callers: number,
  continues: (number: number) => boolean,
  call: (number: number) => Promise<unknown>,
): Promise<number> {
  let numbers = 0;
  await Promise.all(
    Array.from({ length: callers }, async () => {
      while (continues(numbers))
        if ((await call(numbers++)) === false) throw new Error("a call gave a wrong result");
    }),
  );
  return numbers;
}

function whole(value: number): string {
  return Math.round(value).toLocaleString("en");
}
