/** A member of a cluster and a program that is none offer the same collections. */
import { beforeAll, describe, test } from "vitest";
import { SharedCache } from "../library/api/shared-cache.ts";
import { connected } from "../support/virtual-client.ts";
import { VirtualCluster, type VirtualMember } from "../support/virtual-cluster.ts";
import { COLLECTION_CLAIMS, type CollectionSubject } from "./collections.ts";

const subjects = new Map<string, CollectionSubject>();

beforeAll(async () => {
  for (const [at, name] of ["a node", "a client"].entries()) {
    const cluster = new VirtualCluster(31 + at);
    cluster.start(1, [], { shards: 4 });
    cluster.start(2, [1], { shards: 4 });
    await cluster.until(() => cluster.ready, 20_000);
    const nodes = cluster.members.map(({ node }: VirtualMember) => new SharedCache(node));
    const client = new SharedCache(await connected(cluster, 8));
    const [first, second] = nodes as [SharedCache, SharedCache];
    const pair = name === "a node" ? { one: first, other: second } : { one: client, other: first };
    subjects.set(name, { ...pair, settle: (work) => cluster.settle(work, 60_000) });
  }
});

describe.each(["a node", "a client"])("%s", (name) => {
  for (const { title, check } of COLLECTION_CLAIMS)
    test(title, () => check(subjects.get(name) as CollectionSubject));
});
