/** Code for old programs does not accumulate, and the rules of stored data stay where that data is read. */
import { expect, test } from "vitest";
import {
  CLUSTER_VERSION_MAX,
  CLUSTER_VERSION_MIN,
  firstRelease,
  SINCE,
} from "../../src/foundation/base/cluster-version.ts";
import { importedModules, readSource, sourceFiles } from "./imports.ts";

/** The code that applies log entries or reads stored formats. */
const READS_STORED_DATA =
  /^src\/(storage\/(shard|shard-codec|store)\/|execution\/|consensus\/disk\/open-store\.ts|fleet\/cluster\/(cluster-codec|split-commands)\.ts|requests\/replica\/shard-machine\.ts)|\/migration\//;

test("a release speaks its own cluster version and the previous one", () => {
  expect(firstRelease(CLUSTER_VERSION_MAX).split(".", 2)).toEqual(
    JSON.parse(readSource("package.json")).version.split(".", 2),
  );
  expect(CLUSTER_VERSION_MIN).toBe(CLUSTER_VERSION_MAX - 1);
});

test("no gate of the wire is at or below the oldest version that is spoken", () => {
  expect(Object.entries(SINCE).filter(([, version]) => version <= CLUSTER_VERSION_MIN)).toEqual([]);
});

test("only code that reads stored data uses its table", () => {
  const users = ["src", "cli"]
    .flatMap(sourceFiles)
    .filter((file) => importedModules(readSource(file)).some((name) => name.endsWith("/stored-versions.ts")));
  expect(users).toContain("src/storage/shard/current-entry.ts");
  expect(users.filter((file) => !READS_STORED_DATA.test(file))).toEqual([]);
});
