/**
 * Web pages that try to use a node on the machine of whoever looks at them, in a real browser.
 */
// @tier full-browser
import { once } from "node:events";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { expect, it } from "vitest";
import { Chromium } from "../../support/chromium.ts";
import { freePorts } from "../../support/free-ports.ts";
import { lacksPrograms } from "../../support/requirements.ts";
import { NodeProcess } from "../node-process.ts";

const PAGE_NAME = "page.example";

/** What a page tries with the node at `node`; `tryAll` collects the texts that it could read. */
const SCRIPT = `
  const asJson = { "content-type": "application/json" };
  const attempts = (node) => [
    () => fetch(node + "/kv/user:1"),
    () => fetch(node + "/kv/user:1", { mode: "no-cors" }),
    () => fetch(node + "/status"),
    () => fetch(node + "/kv/user:1", { method: "DELETE" }),
    () => fetch(node + "/kv/user:1", { method: "PUT", body: "Mallory" }),
    () => fetch(node + "/rebalance/pause", { method: "POST", headers: asJson, body: "{}" }),
    () => fetch(node + "/rebalance/pause", { method: "POST", mode: "no-cors", body: "{}" }),
    () => submitted(node + "/rebalance/pause"),
  ];
  const tryAll = async (node) => {
    const got = [];
    for (const attempt of attempts(node))
      got.push(await attempt().then((answer) => answer.text()).catch(() => ""));
    return got;
  };
  /** Sends a form into a frame, and reads what is in it then. */
  const submitted = (action) => new Promise((done) => {
    const frame = document.createElement("iframe");
    frame.name = "answer";
    const form = Object.assign(document.createElement("form"), { action, method: "post", enctype: "text/plain", target: "answer" });
    document.body.append(frame, form);
    frame.onload = () => done({ text: async () => frame.contentDocument?.body.textContent ?? "" });
    form.submit();
  });
`;

/** A web server that hands out one page, and hears what it reports. */
class PageServer {
  readonly #server: Server;
  readonly reported: Promise<readonly string[]>;

  private constructor(server: Server, script: string) {
    this.#server = server;
    this.reported = new Promise((resolve) => {
      server.on("request", async (request, response) => {
        if (request.method === "POST") resolve(JSON.parse(await text(request)));
        response.setHeader("content-type", "text/html").setHeader("connection", "close");
        response.end(`<!doctype html><body><script type="module">${SCRIPT}${script}</script>`);
      });
    });
  }

  static async open(port: number, script: string): Promise<PageServer> {
    const server = createServer();
    const opened = new PageServer(server, script);
    server.listen(port, "127.0.0.1");
    await once(server, "listening");
    return opened;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  async close(): Promise<void> {
    const closed = once(this.#server, "close");
    this.#server.close();
    this.#server.closeAllConnections();
    await closed;
  }
}

it.skipIf(lacksPrograms("chromium"))(
  "a page of another origin reads nothing of a node, and changes nothing",
  async () => {
    const node = new NodeProcess("the node", { shards: "2" });
    const { http } = await node.untilReady();
    await fetch(`http://${http}/kv/user:1`, { method: "PUT", body: "Alice" });
    const pages = await PageServer.open(
      0,
      `const got = await tryAll("http://${http}");
     await fetch("/", { method: "POST", body: JSON.stringify(got) });`,
    );
    const browser = new Chromium(`http://127.0.0.1:${pages.port}/`);
    try {
      expect(await pages.reported).toEqual(Array(8).fill(""));
      expect(await node.httpText("/kv/user:1")).toBe("Alice");
      expect(JSON.parse(await node.httpText("/rebalance"))).toMatchObject({ paused: false });
    } finally {
      await Promise.all([browser.close(), pages.close(), node.kill()]);
    }
  },
);

/**
 * A page that comes from its own server under `PAGE_NAME`, whose name and port then lead to a node with `flags`. `got`: what it could read;
 * `value`: what the node holds afterwards.
 */
async function tryUnderOwnName(flags: Readonly<Record<string, string>>) {
  const [port = 0] = await freePorts(1);
  const ear = await PageServer.open(0, "");
  const pages = await PageServer.open(
    port,
    `await fetch("/", { method: "POST", body: "[]" });
     const answers = () => fetch("/readyz").then(({ status }) => status === 200 || status === 403, () => false);
     while (!(await answers())) await new Promise((resolve) => setTimeout(resolve, 100));
     const got = JSON.stringify(await tryAll(""));
     await fetch("http://127.0.0.1:${ear.port}/", { method: "POST", mode: "no-cors", body: got });`,
  );
  const browser = new Chromium(`http://${PAGE_NAME}:${port}/`, [PAGE_NAME]);
  let node: NodeProcess | null = null;
  try {
    await pages.reported;
    await pages.close();
    node = new NodeProcess("the node", { shards: "2", "http-port": String(port), ...flags });
    const { http } = await node.untilReady();
    const got = await ear.reported;
    return { got, value: await (await fetch(`http://${http}/kv/user:1`)).text() };
  } finally {
    await Promise.all([browser.close(), ear.close(), node?.kill()]);
  }
}

it.skipIf(lacksPrograms("chromium"))(
  "a page whose name is made to lead to a node reads no data of it, and changes nothing",
  async () => {
    const { got, value } = await tryUnderOwnName({});
    expect(got).toEqual(Array(8).fill(expect.stringContaining('"code":"UNKNOWN_NAME"')));
    expect(value).toContain("KEY_NOT_FOUND");
  },
);

it.skipIf(lacksPrograms("chromium"))(
  "a page under a name that an operator allows may use the node",
  async () => {
    const { got, value } = await tryUnderOwnName({ "http-name": PAGE_NAME });
    expect(got[2]).toContain('"clusterId"');
    expect(value).toBe("Mallory");
  },
);
