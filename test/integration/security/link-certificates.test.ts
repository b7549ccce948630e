/**
 * Nodes with certificates of one authority, and one of another authority that knows the secret.
 */
import { expect, it } from "vitest";
import { Authority, type CertificateFiles } from "../../support/certificates.ts";
import { RespClient } from "../../support/resp-client.ts";
import { newKey, SecretFile } from "../../support/secret-file.ts";
import { testFolder } from "../durability/backup-process.ts";
import { TestCluster } from "../harness.ts";
import { waitUntil } from "../wait-until.ts";

it("form a cluster, which refuses certificates of others although they know the secret", async () => {
  const folder = await testFolder();
  const [ours, theirs] = [new Authority(folder, "ours"), new Authority(folder, "theirs")];
  const secret = new SecretFile(newKey());
  const flags = ({ cert, key }: CertificateFiles, ca: Authority) => ({
    ...secret.flags,
    shards: "4",
    "tls-cert": cert,
    "tls-key": key,
    "tls-ca": ca.cert,
  });
  const cluster = new TestCluster();
  const first = cluster.launch(flags(ours.sign("one"), ours));
  const seed = (await first.untilReady()).cluster;
  const second = cluster.launch({ ...flags(ours.sign("two"), ours), seed });
  await second.untilReady();
  const [client, reader] = await Promise.all([first, second].map((node) => RespClient.open(node.respPort)));
  expect(await client?.ask("SET", "k", "v")).toBe("OK");
  expect(await reader?.ask("GET", "k")).toBe("v");
  for (const each of [client, reader]) each?.close();

  const strangers = new TestCluster();
  const foreign = strangers.launch({ ...flags(theirs.sign("three"), theirs), seed });
  const uncertified = strangers.launch({ ...secret.flags, seed });
  for (const stranger of [foreign, uncertified])
    await waitUntil(
      "the stranger says why it does not get in",
      20_000,
      () => stranger.lines.some((line) => line.includes("cannot be reached")) || null,
    );
  // The seed logs when the socket has closed, which may be after the stranger has reported the failure.
  await expect.poll(() => first.lines.join()).toContain("it has no trusted certificate");
  expect(foreign.lines.join()).toContain("its certificate is not trusted here");
  expect((await first.status()).members).toHaveLength(2);
  expect([foreign.isReady, uncertified.isReady]).toEqual([false, false]);
});
