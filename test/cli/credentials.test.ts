/** Who `crema` says it is, to whom, and what it says when a node does not know it. */
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type RequestListener, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { ClusterHttp } from "../../cli/operator/cluster-http.ts";
import { readCommandLine } from "../../cli/operator/command-line.ts";
import { Credentials } from "../../cli/operator/credentials.ts";
import { httpAddresses } from "../../cli/operator/http-addresses.ts";
import { PLAIN } from "../../cli/terminal/colours.ts";
import { exampleMember, exampleStatus, NODE_A, NODE_B } from "./example-status.ts";

let folder: string;
let servers: Server[];

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "crema-credentials-"));
  servers = [];
});

afterEach(async () => {
  for (const server of servers) {
    server.closeAllConnections();
    await new Promise((resolve) => server.close(resolve));
  }
  rmSync(folder, { recursive: true });
});

/** The port of a server of this test. */
async function listening(answer: RequestListener): Promise<number> {
  const server = createServer(answer);
  servers.push(server);
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  return (server.address() as AddressInfo).port;
}

/** What `header` says, in plain text. */
function plain(header: string | null | undefined): string | null {
  return header == null ? null : Buffer.from(header.replace("Basic ", ""), "base64").toString();
}

describe("credentials", () => {
  it.each([
    [undefined, {}, null],
    [undefined, { CREMA_PASSWORD: "a:b\n" }, "default:a:b"],
    [undefined, { CREMA_USER: "ops", CREMA_PASSWORD: "pässword" }, "ops:pässword"],
    ["app", { CREMA_USER: "ops", CREMA_PASSWORD: "word" }, "app:word"],
    ["app", {}, "app:"],
    [undefined, { CREMA_USER: "", CREMA_PASSWORD: "" }, null],
  ])("--user %s with %j are '%s'", (user, environment, expected) => {
    expect(plain(new Credentials(user, environment).authorization)).toBe(expected);
  });

  it("take the first line of a file, and say why it cannot be read", () => {
    const file = join(folder, "password");
    writeFileSync(file, "\ufeff\nnew one\r\nold one\n");
    expect(plain(new Credentials("ops", { CREMA_PASSWORD_FILE: file }).authorization)).toBe("ops:new one");
    const missing = new Credentials("ops", { CREMA_PASSWORD_FILE: join(folder, "none") });
    expect(() => missing.authorization).toThrow(/^CREMA_PASSWORD_FILE cannot be read: ENOENT/);
  });

  it("do not belong into an address, which would show them", () => {
    expect(() => httpAddresses(undefined, "http://ops:secret@10.0.0.5:7980")).toThrow(
      expect.objectContaining({ message: expect.not.stringContaining("secret") }),
    );
  });
});

describe("a node that does not know who asks", () => {
  const refuse: RequestListener = (_request, response) => void response.writeHead(401).end("{}");

  it.each([
    [
      {},
      /requires the password of user default\.\nSet CREMA_PASSWORD or CREMA_PASSWORD_FILE, or .*CREMA_SECRET_FILE .* Use --user or CREMA_USER/,
    ],
    [{ CREMA_USER: "ops" }, /requires the password of user ops\./],
    [
      { CREMA_USER: "ops", CREMA_PASSWORD: "word" },
      /rejected user ops with the password in CREMA_PASSWORD\./,
    ],
  ])("with %j", async (environment, message) => {
    const cluster = new ClusterHttp(
      `127.0.0.1:${await listening(refuse)}`,
      new Credentials(undefined, environment),
    );
    for (const asking of [
      () => cluster.status(),
      () => cluster.backupCut().next(),
      () => cluster.events().next(),
    ])
      await expect(asking()).rejects.toThrow(message);
  });
});

it("a place that an answer names does not hear who asks", async () => {
  const heard: (string | undefined)[] = [];
  const elsewhere = await listening(({ headers }, response) => {
    heard.push(headers.authorization);
    response.end("{}");
  });
  const port = await listening(({ url }, response) => {
    response.writeHead(307, { location: `http://127.0.0.1:${elsewhere}${url}` }).end();
  });
  const cluster = new ClusterHttp(`127.0.0.1:${port}`, new Credentials("ops", { CREMA_PASSWORD: "word" }));
  await expect(cluster.status()).rejects.toThrow("HTTP 307");
  await expect(cluster.set("k", "v", null)).rejects.toThrow("HTTP 307");
  expect(heard).toEqual([]);
});

it("crema debug tells all members who asks, and which of them do not know it", async () => {
  const heard = new Set<string | null>();
  const members = [exampleMember(0), exampleMember(1)];
  const second = await listening(({ headers }, response) => {
    heard.add(plain(headers.authorization));
    response.writeHead(401).end("{}");
  });
  const first = await listening(({ url, headers }, response) => {
    heard.add(plain(headers.authorization));
    const [one, other] = members;
    const status = exampleStatus({
      members: [one, { ...other, address: "127.0.0.1:7947", httpPort: second }] as typeof members,
    });
    response.end(
      url === "/metrics"
        ? "crema_ready 1\n"
        : JSON.stringify(url === "/status" ? status : { nodeId: NODE_A }),
    );
  });
  const { command, given } = await readCommandLine(["debug", "--json", "--out", join(folder, "a.tgz")]);
  let output = "";
  const write = (text: string): void => {
    output += text;
  };
  const stdout = { write } as never;
  const cluster = new ClusterHttp(`127.0.0.1:${first}`, new Credentials("ops", { CREMA_PASSWORD: "word" }));
  await command.run(given, { cluster, colours: PLAIN, stdout, stdin: process.stdin });
  expect([...heard]).toEqual(["ops:word"]);
  expect(JSON.parse(output).nodes).toEqual([
    expect.objectContaining({ nodeId: NODE_A, missing: [] }),
    expect.objectContaining({
      nodeId: NODE_B,
      missing: [expect.stringContaining("rejected the credentials")],
    }),
  ]);
});
