/** What a user may be allowed at the Redis door, told from the commands themselves. */

import type { Right } from "../../execution/access/rights.ts";
import type { Subcommand } from "../../execution/commands/command-spec.ts";
import type { Category } from "../../foundation/base/categories.ts";
import type { ServerCommand } from "./command-table.ts";

/** What a group says about its commands, unless they say otherwise. */
const GROUP_CATEGORIES: Readonly<Record<ServerCommand["group"], readonly Category[]>> = Object.freeze({
  string: ["string"],
  generic: ["keyspace"],
  bitmap: ["bitmap"],
  hyperloglog: ["hyperloglog"],
  geo: ["geo"],
  hash: ["hash"],
  list: ["list"],
  set: ["set"],
  "sorted-set": ["sortedset"],
  stream: ["stream"],
  connection: ["connection"],
  pubsub: ["pubsub"],
  scripting: ["scripting"],
  server: [],
  transactions: ["transaction"],
});

/** The rights of all `specs`: one for each command and subcommand. */
export function rightsOf(specs: readonly ServerCommand[]): readonly Right[] {
  return specs.flatMap((spec) => {
    const members = Object.entries(spec.subcommands?.() ?? {});
    if (members.length === 0) return [{ name: spec.name, categories: categoriesOf(spec) }];
    const rights = members.map(([name, member]) => ({
      name: `${spec.name}|${name}`,
      categories: memberCategories(spec, member),
    }));
    return [
      { name: spec.name, categories: categoriesOf(spec) },
      { name: `${spec.name}|help`, categories: ["slow", ...ownCategories(spec)] },
      ...rights,
    ];
  });
}

/** Those that Redis gives it. */
export function categoriesOf(spec: ServerCommand): readonly Category[] {
  const { flags } = spec;
  // By itself a family does nothing, unless it says what it is.
  if (spec.subcommands !== undefined) return ["slow", ...(spec.categories ?? [])];
  return [
    ...(flags.includes("readonly") && spec.group !== "scripting" ? (["read"] as const) : []),
    ...(flags.includes("write") ? (["write"] as const) : []),
    ...(flags.includes("admin") ? (["admin", "dangerous"] as const) : []),
    flags.includes("fast") ? "fast" : "slow",
    ...ownCategories(spec),
  ];
}

function memberCategories(
  spec: ServerCommand,
  { isAdmin, reads, writes }: Subcommand<never>,
): readonly Category[] {
  const administers = isAdmin ?? spec.flags.includes("admin");
  return [
    ...((reads ?? spec.flags.includes("readonly")) ? (["read"] as const) : []),
    ...((writes ?? spec.flags.includes("write")) ? (["write"] as const) : []),
    "slow",
    ...(administers ? (["admin", "dangerous"] as const) : []),
    ...ownCategories(spec),
  ];
}

function ownCategories({ group, categories }: ServerCommand): readonly Category[] {
  return categories ?? GROUP_CATEGORIES[group];
}
