/** A password must not leave the cluster port open. */
import { expect, it, onTestFinished } from "vitest";
import { CremaClient } from "../../../src/crema-client.ts";
import { CremaNode } from "../../../src/index.ts";
import { waitUntil } from "../../integration/wait-until.ts";
import { newKey } from "../../support/secret-file.ts";

const REFUSED = { code: "CREMA_NOT_AUTHENTICATED", message: expect.stringContaining("crema secret") };

async function open(options = {}) {
  const node = await CremaNode.open({ port: 0, respPort: 0, ...options });
  onTestFinished(() => node.terminate());
  await node.waitUntilReady();
  return node;
}

async function connect(node, options = {}) {
  const client = await CremaClient.connect({
    nodes: [node.clusterAddress],
    requestTimeoutMs: 1_000,
    ...options,
  });
  onTestFinished(() => client.close());
  return client;
}

it("a node with a password starts only with a secret, or with insecure", async () => {
  for (const secret of [undefined, `${newKey()}\nplain`])
    await expect(open({ password: "own", secret })).rejects.toMatchObject({ code: "CREMA_INSECURE_HOST" });
  await open({ password: "own", secret: newKey() });
  await (await connect(await open({ password: "own", insecure: true }))).put("key", "value");
});

it.each([["resetpass", ">password"], ["off"], ["-@write", "nopass"], ["resetkeys", "~public:*", "nopass"]])(
  "the rule %s for the default user closes the port of every member to clients, also to connected ones",
  async (...rules) => {
    const first = await open();
    const withoutServers = await open({ respPort: null, seeds: [first.clusterAddress] });
    const client = await connect(first);
    await client.put("salary", "90000");
    await first.users.set("default", rules);
    await expect(client.put("salary", "0")).rejects.toThrow();
    for (const node of [first, withoutServers]) await expect(connect(node)).rejects.toMatchObject(REFUSED);
    expect(await first.consistentGet("salary")).toBe("90000");

    await first.users.delete("default");
    const later = await waitUntil("a client connects again", 10_000, () => connect(first));
    expect(await later.consistentGet("salary")).toBe("90000");
  },
);

it("further users leave the port open, and so does insecure", async () => {
  const plain = await open();
  await plain.users.set("app", ["on", ">password", "~app:*", "+@all"]);
  const insecure = await open({ insecure: true });
  await insecure.users.set("default", ["resetpass", ">password"]);
  for (const node of [plain, insecure]) await (await connect(node)).put("key", "value");
});
