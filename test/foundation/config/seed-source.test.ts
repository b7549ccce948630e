import * as fc from "fast-check";
import { expect, it } from "vitest";
import { configText } from "../../../cli/daemon/config-output.ts";
import { resolveDaemonSettings } from "../../../cli/daemon/settings.ts";
import { UsageError } from "../../../cli/usage-error.ts";
import { fixedSeeds, resolveNodeOptions } from "../../../src/foundation/config/options.ts";
import { parseSeedSource } from "../../../src/foundation/config/seed-source.ts";

const settings = (seed) =>
  resolveDaemonSettings({ argv: [`--seed=${seed}`], environment: {}, onTerminal: false });

it.each(["file", "exec", "aws", "k8s", "mdns", "provider"])("a host named %s is still a seed", (host) => {
  expect(fixedSeeds(resolveNodeOptions(settings(`${host}:7000,${host},b:1`).node))).toEqual([
    { host, port: 7000 },
    { host, port: 7946 },
    { host: "b", port: 1 },
  ]);
});

it.each([
  ["file:C:\\crema\\seeds.txt", { path: "C:\\crema\\seeds.txt" }],
  ["file:./7946", { path: "./7946" }],
  [
    `exec:"C:\\my tools\\ls" --filter='a=b c' '' $HOME "|"`,
    { program: "C:\\my tools\\ls", args: ["--filter=a=b c", "", "$HOME", "|"] },
  ],
  [
    "aws:tag=aws:group=a=b;tag=x=y;region=eu-west-1;port=1",
    {
      tags: [
        ["aws:group", "a=b"],
        ["x", "y"],
      ],
      region: "eu-west-1",
      port: 1,
    },
  ],
  ["k8s:a.io/b=c,d in (e, f);namespace=n", { selector: "a.io/b=c,d in (e, f)", namespace: "n", port: null }],
  ["mdns:Lab-1", { name: "lab-1" }],
])("%s is parsed, and survives the command line and --print-config", (seed, source) => {
  expect(parseSeedSource(seed)).toMatchObject(source);
  expect(JSON.parse(configText(settings(`a:1,file:x,${seed}`))).seed).toEqual(["a:1", "file:x", seed]);
});

it.each([
  ["file:", "write file:PATH"],
  ["file:///etc/seeds", "write file:PATH"],
  ["exec:", "write exec:COMMAND"],
  ["exec:ls | sort", "no shell"],
  ["exec:ls 'a", "quote is not closed"],
  ["aws:crema=prod", "write aws:tag=KEY=VALUE"],
  ["aws:tag=a=b,region=c", ";region=NAME"],
  ["aws:tag=a=b;port=0", "1 .. 65535"],
  ["k8s:a=b;ns=c", ";namespace=NAME"],
  ["mdns:a.b", "letters, digits and hyphens"],
  ["gcp:tag=a", "not host:port"],
])("%s is refused with the right form", (seed, advice) => {
  expect(() => settings(seed)).toThrow(advice);
  expect(() => resolveNodeOptions({ seeds: [seed] })).toThrow(TypeError);
});

it("any seed is either refused as a usage error or accepted by the node too", async () => {
  const unit = fc.constantFrom(
    "file:",
    "exec:",
    "aws:",
    "k8s:",
    "mdns:",
    "provider://",
    "tag=",
    "port=",
    ..."a1=,;:'\" \0\n",
  );
  await fc.assert(
    fc.property(fc.string({ unit }), (seed) => {
      try {
        resolveNodeOptions(settings(seed).node);
      } catch (error) {
        expect(error).toBeInstanceOf(UsageError);
      }
    }),
    { numRuns: 1_000 },
  );
});

it("a provider object needs a name and a sensible interval", () => {
  const list = async () => [];
  expect(() => resolveNodeOptions({ seeds: [{ list }] })).toThrow("needs a name");
  expect(() => resolveNodeOptions({ seeds: [{ name: "a", list, intervalMs: 0 }] })).toThrow(RangeError);
});
