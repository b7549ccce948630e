/**
 * Money goes from account to account, on any shards, while nodes are killed, stand still and are cut off. Whoever reads all accounts at one
 * moment finds as much as there was in the beginning: nothing is ever lost, doubled or seen on its way.
 */
import { setTimeout as delay } from "node:timers/promises";
import { expect } from "vitest";
import { ConnectionLost, RespClient, RespError, type RespValue } from "../integration/resp-client.ts";
import { LONG, Stopwatch, tell } from "./figures.ts";
import { HostFleet } from "./host-fleet.ts";
import { itOnHosts } from "./hosts.ts";

const ACCOUNTS = Array.from({ length: 20 }, (_, number) => `account:${number}`);
const HOSTS = [0, 1, 2];
const CLERKS = 4;
const TROUBLE_MS = 2_000;
/** Troubles go on for so long at least, each kind at least once. */
const LEAST_MS = LONG ? 60_000 : 0;
const THINK_MS = 5;

itOnHosts("the sum of all accounts is exact at every read, whatever happens to the nodes", async () => {
  const { fleet } = await HostFleet.start(HOSTS.length);
  const bank = new Bank(() =>
    HOSTS.map((host) => fleet.node(host)).flatMap((node) => (node.isReady ? [node.ready.resp] : [])),
  );
  for (let clerk = 0; clerk < CLERKS; clerk++) bank.employ(clerk, transfer);
  bank.employ(0, auditAtOnce);
  bank.employ(1, auditInTransaction);
  const since = new Stopwatch();
  do
    for (const host of HOSTS) {
      await cause(fleet, host);
      await fleet.cluster.untilSettled();
    }
  while (since.ms < LEAST_MS);
  await bank.close();
  const { transfers, audits, refused } = bank;
  tell(`bank: ${transfers} transfers and ${audits} audits in ${since.ms} ms, ${refused} requests refused`);
  expect(bank.wrong).toEqual([]);
  expect(Math.min(transfers, audits)).toBeGreaterThan(0);
});

/** Something else on each host. */
async function cause(fleet: HostFleet, host: number): Promise<void> {
  const node = fleet.node(host);
  if (host === 0) {
    await node.kill();
    await fleet.launch(host, { seed: fleet.seeds([1, 2]) }).untilReady();
  } else if (host === 1) {
    node.signal("SIGSTOP");
    await delay(TROUBLE_MS);
    node.signal("SIGCONT");
  } else {
    fleet.hosts.split([host], [0, 1]);
    await delay(TROUBLE_MS);
    fleet.hosts.heal();
  }
}

class Bank {
  transfers = 0;
  audits = 0;
  refused = 0;
  /** What an audit found that was not as it should be. */
  readonly wrong: string[] = [];
  readonly #doors: () => readonly string[];
  readonly #clerks: Promise<void>[] = [];
  #isOpen = true;

  constructor(doors: () => readonly string[]) {
    this.#doors = doors;
  }

  /** Somebody does `work` again and again until the bank closes, at another node whenever a connection is lost. */
  employ(number: number, work: (client: RespClient, bank: Bank) => Promise<void>): void {
    this.#clerks.push(this.#employ(number, work));
  }

  async close(): Promise<void> {
    this.#isOpen = false;
    await Promise.all(this.#clerks);
  }

  audited(balances: RespValue): void {
    if (!Array.isArray(balances)) {
      this.refused++;
      return;
    }
    this.audits++;
    const sum = balances.reduce((total, balance) => total + Number(balance ?? 0), 0);
    if (sum !== 0) this.wrong.push(`${sum}: ${balances.join(" ")}`);
  }

  async #employ(number: number, work: (client: RespClient, bank: Bank) => Promise<void>): Promise<void> {
    let turn = number;
    while (this.#isOpen) {
      const doors = this.#doors();
      const client = await RespClient.open(doors[turn++ % doors.length] ?? "").catch(lost);
      while (client !== null && this.#isOpen && !client.closed) {
        await work(client, this).catch(lost);
        await delay(THINK_MS);
      }
      client?.close();
      if (client === null) await delay(THINK_MS * 10);
    }
  }
}

async function transfer(client: RespClient, bank: Bank): Promise<void> {
  const from = Math.floor(Math.random() * ACCOUNTS.length);
  const to = (from + 1 + Math.floor(Math.random() * (ACCOUNTS.length - 1))) % ACCOUNTS.length;
  const amount = 1 + Math.floor(Math.random() * 100);
  const replies = await together(client, [
    ["DECRBY", ACCOUNTS[from] ?? "", String(amount)],
    ["INCRBY", ACCOUNTS[to] ?? "", String(amount)],
  ]);
  if (replies instanceof RespError) bank.refused++;
  else bank.transfers++;
}

async function auditAtOnce(client: RespClient, bank: Bank): Promise<void> {
  bank.audited(await client.send("MGET", ...ACCOUNTS));
}

async function auditInTransaction(client: RespClient, bank: Bank): Promise<void> {
  bank.audited(
    await together(
      client,
      ACCOUNTS.map((account) => ["GET", account]),
    ),
  );
}

async function together(client: RespClient, commands: readonly (readonly string[])[]): Promise<RespValue> {
  const replies = await Promise.all([["MULTI"], ...commands, ["EXEC"]].map((each) => client.send(...each)));
  return replies.at(-1) ?? null;
}

function lost(error: unknown): null {
  if (error instanceof ConnectionLost || (error instanceof Error && "code" in error)) return null;
  throw error;
}
