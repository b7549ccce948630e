/** What a node on real sockets and a real disk leaves open when opening or closing fails: nothing. */
import { mkdtemp, rm } from "node:fs/promises";
import { type AddressInfo, createServer, type Server } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { RunningNode } from "../../../src/runtime/run/running-node.ts";

const HOST = "127.0.0.1";

function listen(port = 0): Promise<Server> {
  return new Promise((resolve, reject) => {
    const server = createServer().on("error", reject);
    server.listen(port, HOST, () => resolve(server));
  });
}

const close = (server: Server) => new Promise((resolve) => server.close(resolve));

async function durableOptions() {
  const dataDir = await mkdtemp(join(tmpdir(), "crema-lifecycle-"));
  onTestFinished(() => rm(dataDir, { recursive: true, force: true }));
  return { host: HOST, port: 0, respPort: 0, httpPort: 0, shards: 1, dataDir, minFreeDiskBytes: 0 };
}

/** Opens and ends a node, which fails if the data directory is still locked. */
async function reopen(options: Parameters<typeof RunningNode.open>[0]): Promise<void> {
  await (await RunningNode.open(options, {})).shutdown.terminate();
}

test.each(["port", "respPort", "httpPort"])(
  "a node whose %s is taken closes what it has opened",
  async (name) => {
    const options = await durableOptions();
    const taken = await listen();
    onTestFinished(() => void taken.close());
    const eventualStorage = {
      load: async function* () {},
      write: async () => {},
      close: vi.fn(async () => {}),
    };
    const { port } = taken.address() as AddressInfo;
    await expect(RunningNode.open({ ...options, [name]: port }, { eventualStorage })).rejects.toThrow(
      String(port),
    );
    expect(eventualStorage.close).toHaveBeenCalledTimes(1);
    await reopen(options);
  },
);

test.each(["terminate", "stop", "close"] as const)(
  "%s() reports a part that fails to close, and closes the rest",
  async (request) => {
    const options = await durableOptions();
    const lines: string[] = [];
    const running = await RunningNode.open(options, { onLog: (_level, line) => void lines.push(line) });
    const ports = [
      running.node.boundPort,
      running.servers.respAddress?.port,
      running.servers.httpAddress?.port,
    ];
    vi.spyOn(running.node.automaticBackups, "close").mockImplementation(() => {
      throw new Error("cannot close");
    });
    const ending = running.shutdown[request]();
    if (request === "close") {
      await ending;
      expect(lines.join("\n")).toContain("cannot close");
    } else await expect(ending).rejects.toThrow("cannot close");
    for (const port of ports) await close(await listen(port));
    await reopen(options);
  },
);
