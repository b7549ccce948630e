import dgram from "node:dgram";
import { EventEmitter } from "node:events";
import { syncBuiltinESMExports } from "node:module";
import os from "node:os";
import { expect, onTestFinished, test, vi } from "vitest";
import { MdnsProvider } from "../../../src/network/discovery/mdns-provider.ts";

/** Returns a socket that receives what it sends. */
function echoSocket() {
  const socket = Object.assign(new EventEmitter(), {
    bind: (_port, _host, done) => queueMicrotask(() => socket.once("listening", done).emit("listening")),
    send(bytes, _start, _length, _port, _host, done) {
      socket.emit("message", bytes, { address: "127.0.0.1" });
      done();
    },
    close: (done) => done(),
    addMembership() {},
    setMulticastTTL() {},
    setMulticastLoopback() {},
  });
  return socket;
}

test("responses and timers do not throw while no descriptor is left for listing the interfaces", async () => {
  vi.useFakeTimers({ toFake: ["setInterval", "setTimeout"] });
  onTestFinished(() => {
    vi.useRealTimers().restoreAllMocks();
    syncBuiltinESMExports();
  });
  vi.spyOn(dgram, "createSocket").mockImplementation(echoSocket);
  const provider = new MdnsProvider("lab");
  provider.announce({ host: "127.0.0.1", port: 7946 });
  // The signal ends only the wait for responses.
  const query = () => provider.list({ signal: AbortSignal.abort() });
  await expect(query()).rejects.toThrow("aborted");
  vi.spyOn(os, "networkInterfaces").mockImplementation(() => {
    throw new Error("uv_interface_addresses returned Unknown system error 24");
  });
  syncBuiltinESMExports();
  expect(() => vi.advanceTimersByTime(10_000)).not.toThrow();
  await expect(query()).rejects.toThrow("system error 24");
  await expect(query()).rejects.toThrow("aborted");
  await provider.close();
});
