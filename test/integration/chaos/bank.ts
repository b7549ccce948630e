/** Transfers between accounts on any shards, and audits that read all accounts at once. The balances must always add up to zero. */
import { type RespClient, RespError, type RespValue } from "../../support/resp-client.ts";
import type { LoopingClients } from "./looping-clients.ts";

const ACCOUNTS = Array.from({ length: 20 }, (_, number) => `account:${number}`);
const TRANSFER_CLIENTS = 4;

export class Bank {
  transfers = 0;
  audits = 0;
  refused = 0;
  /** The sums and balances of failed audits. */
  readonly wrong: string[] = [];

  constructor(clients: LoopingClients, pauseMs: number) {
    const reads = ACCOUNTS.map((account) => ["GET", account]);
    for (let count = 0; count < TRANSFER_CLIENTS; count++)
      clients.add(pauseMs, (client) => this.#transfer(client));
    clients.add(pauseMs, async (client) => this.#audit(await client.send("MGET", ...ACCOUNTS)));
    clients.add(pauseMs, async (client) => this.#audit(await transaction(client, reads)));
  }

  async #transfer(client: RespClient): Promise<void> {
    const from = Math.floor(Math.random() * ACCOUNTS.length);
    const to = (from + 1 + Math.floor(Math.random() * (ACCOUNTS.length - 1))) % ACCOUNTS.length;
    const amount = 1 + Math.floor(Math.random() * 100);
    const replies = await transaction(client, [
      ["DECRBY", ACCOUNTS[from] ?? "", String(amount)],
      ["INCRBY", ACCOUNTS[to] ?? "", String(amount)],
    ]);
    if (replies instanceof RespError) this.refused++;
    else this.transfers++;
  }

  #audit(balances: RespValue): void {
    if (!Array.isArray(balances)) {
      this.refused++;
      return;
    }
    this.audits++;
    const sum = balances.reduce((total, balance) => total + Number(balance ?? 0), 0);
    if (sum !== 0) this.wrong.push(`${sum}: ${JSON.stringify(balances)}`);
  }
}

async function transaction(client: RespClient, commands: readonly (readonly string[])[]): Promise<RespValue> {
  const replies = await Promise.all([["MULTI"], ...commands, ["EXEC"]].map((each) => client.send(...each)));
  return replies.at(-1) ?? null;
}
