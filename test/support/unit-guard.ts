/** Setup file of the `unit` tier: a test that opens a socket or starts a process fails, even if it catches the error. */
import childProcess from "node:child_process";
import dgram from "node:dgram";
import { syncBuiltinESMExports } from "node:module";
import net from "node:net";
import { afterAll } from "vitest";

const violations: Error[] = [];

function forbid(owner: object, ...methods: readonly string[]): void {
  for (const method of methods)
    Reflect.set(owner, method, () => {
      const error = new Error(
        `a unit test called ${method}(); state another tier in its file, such as "// @tier main-timing"`,
      );
      violations.push(error);
      throw error;
    });
}

forbid(net.Server.prototype, "listen");
forbid(net.Socket.prototype, "connect");
forbid(dgram.Socket.prototype, "bind");
forbid(childProcess.ChildProcess.prototype, "spawn");
forbid(childProcess, "spawnSync", "execSync", "execFileSync");
syncBuiltinESMExports();

afterAll(() => {
  if (violations.length > 0) throw violations[0];
});
