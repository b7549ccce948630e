/** Turns the seeds of a `join` call into addresses. Providers are asked only during the call. */
import { setTimeout as delay } from "node:timers/promises";
import type { ClusterNode } from "../../control/node/cluster-node.ts";
import { LIST_TIMEOUT_MS, readAnswer } from "../../fleet/cluster/seeds/seed-poller.ts";
import { type Address, formatAddress } from "../../foundation/base/address.ts";
import { CloseStack } from "../../foundation/base/close-stack.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import { isSeedProvider, parseSeed } from "../../foundation/config/options.ts";
import type { SeedProvider } from "../../foundation/config/seed-provider.ts";
import { isProviderSeed, splitSeeds } from "../../foundation/config/seed-source.ts";
import { openProviders } from "../../network/discovery/open-providers.ts";

const PAUSE_MS = 1_000;

/** The node that joins. */
export interface JoiningNode {
  /** Returns its current instance. */
  readonly current: () => Pick<ClusterNode, "address" | "control" | "lifecycle">;
  /** @see SeedRequest.port */
  readonly port: number;
}

/**
 * Returns the addresses and names among `given`, and the addresses that its providers list. A list may lag, so the providers are asked until
 * all of them respond and another node is known. Rejects with `TypeError` for an invalid seed, CREMA_TIMEOUT or CREMA_CLOSED.
 */
export async function listSeeds(
  given: readonly (string | Address | SeedProvider)[],
  node: JoiningNode,
  timeoutMs: number,
): Promise<readonly Address[]> {
  const seeds = given.flatMap<string | Address | SeedProvider>((seed) =>
    typeof seed === "string" ? splitSeeds(seed).map((text) => text.trim()) : seed,
  );
  const names = seeds.filter((seed) => typeof seed === "string" && isProviderSeed(seed));
  const fixed = seeds.flatMap((seed) =>
    isSeedProvider(seed) || names.includes(seed) ? [] : parseSeed(seed),
  );
  if (fixed.length === seeds.length) return fixed;
  const opened = new CloseStack();
  try {
    // A program's own provider stays open, because the node may have it as a seed too.
    const providers = [...(await openProviders(names, opened)), ...seeds.filter(isSeedProvider)];
    for (const provider of providers) provider.announce?.(node.current().address);
    return await untilListed(providers, fixed, node, performance.now() + timeoutMs);
  } finally {
    await opened.close();
  }
}

async function untilListed(
  providers: readonly SeedProvider[],
  fixed: readonly Address[],
  { current, port }: JoiningNode,
  untilMs: number,
): Promise<readonly Address[]> {
  const leftMs = (): number => Math.max(0, untilMs - performance.now());
  let reason: string;
  do {
    const limitMs = Math.min(LIST_TIMEOUT_MS, leftMs());
    const answers = await Promise.all(providers.map((provider) => ask(provider, port, limitMs)));
    const { address, control, lifecycle } = current();
    if (lifecycle.isEnding)
      throw new CremaError("CREMA_CLOSED", "the node has left its cluster or is closed");
    const failures = answers.filter((answer) => typeof answer === "string");
    const all = [...fixed, ...answers.filter((answer) => typeof answer !== "string").flat()];
    // Another node may have brought this one into its cluster meanwhile.
    const known = [...all, ...(control.map?.members ?? []).map((member) => member.address)];
    const knowsOther = all.length > 0 && known.some((each) => formatAddress(each) !== formatAddress(address));
    if (failures.length === 0 && knowsOther) return all;
    reason = failures.join("; ") || `${providers.map(({ name }) => name).join(", ")} listed no other node`;
    await delay(Math.min(PAUSE_MS, leftMs()));
  } while (leftMs() >= PAUSE_MS);
  throw new CremaError("CREMA_TIMEOUT", `failed to join a cluster: ${reason}`, { retryable: true });
}

/** Returns the addresses that `provider` lists, or the reason why it has failed. */
async function ask(
  provider: SeedProvider,
  port: number,
  limitMs: number,
): Promise<readonly Address[] | string> {
  const call = new AbortController();
  const { signal } = call;
  const timedOut = delay(limitMs, undefined, { signal }).then(() => {
    throw new Error("no answer in time");
  });
  try {
    const listed = await Promise.race([timedOut, (async () => provider.list({ port, signal }))()]);
    return [...readAnswer(listed, port).values()];
  } catch (error) {
    return `${provider.name}: ${error instanceof Error ? error.message : String(error)}`;
  } finally {
    call.abort();
  }
}
