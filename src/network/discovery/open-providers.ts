/** Turns the seeds of a node or client into providers. Each kind is loaded when a seed names it, and contacts nothing before `list`. */

import type { Address } from "../../foundation/base/address.ts";
import { unreachable } from "../../foundation/base/assert.ts";
import type { CloseStack } from "../../foundation/base/close-stack.ts";
import { isSeedProvider } from "../../foundation/config/options.ts";
import type { SeedProvider } from "../../foundation/config/seed-provider.ts";
import { isProviderSeed, parseSeedSource } from "../../foundation/config/seed-source.ts";

/** Opens the providers among `seeds`, and registers them in `resources`. Rejects with `TypeError` if one cannot work in this process. */
export async function openProviders(
  seeds: readonly (string | Address | SeedProvider)[],
  resources: CloseStack,
): Promise<readonly SeedProvider[]> {
  const providers: SeedProvider[] = [];
  for (const seed of new Set(seeds)) {
    const provider = typeof seed === "string" && isProviderSeed(seed) ? await builtIn(seed) : seed;
    if (!isSeedProvider(provider)) continue;
    providers.push(provider);
    resources.defer(async () => provider.close?.());
  }
  return providers;
}

async function builtIn(seed: string): Promise<SeedProvider> {
  const source = parseSeedSource(seed);
  switch (source.kind) {
    case "file":
      return (await import("./file-provider.ts")).fileProvider(source.path);
    case "exec":
      return (await import("./exec-provider.ts")).execProvider(source.program, source.args);
    case "aws":
      return (await import("./aws-provider.ts")).awsProvider(seed, source);
    case "k8s":
      return (await import("./kubernetes-provider.ts")).kubernetesProvider(seed, source);
    case "mdns":
      return new (await import("./mdns-provider.ts")).MdnsProvider(source.name);
    default:
      return unreachable(source);
  }
}
