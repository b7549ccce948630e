/** Names that users choose cannot control the terminal of an operator. */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { describe, expect, it, onTestFinished } from "vitest";
import { openLog } from "../../cli/daemon/log.ts";
import { ANSI } from "../../cli/terminal/colours.ts";
import { escapeOutput } from "../../cli/terminal/escaping.ts";
import { Screen } from "../../cli/terminal/screen.ts";
import { ROOT } from "../architecture/imports.ts";
import { packageProgram } from "../integration/package-program.ts";
import { exampleStatus } from "./example-status.ts";

const NAME = "a\x1b]0;x\x07\x1b[31m\r\nforged\x9b2J\x7f\u202e";
const CONTROL = /(?!\n)[\p{Cc}\u202e]|^forged/mu;

function escapedStream(isTTY: boolean) {
  const written: unknown[] = [];
  const stream = { isTTY, write: (chunk: unknown) => written.push(chunk) > 0 };
  escapeOutput(stream);
  return { stream, written };
}

describe("an escaped stream", () => {
  it("passes the program's own colours and redraws to a terminal, and no other sequence", () => {
    const { stream, written } = escapedStream(true);
    const coloured = Object.values(ANSI).map((paint) => paint("text"));
    const screen = new Screen(stream);
    screen.draw(coloured);
    screen.draw(["\x1b[8m\x1b[2J"]);
    expect(written).toEqual([`${coloured.join("\n")}\n`, "\x1b[6F\x1b[J\\u001b[8m\\u001b[2J\n"]);
  });

  it("passes no sequence to a pipe, and bytes as they are", () => {
    const { stream, written } = escapedStream(false);
    stream.write("\x1b[31mé\n");
    stream.write(Buffer.from(NAME));
    expect(written).toEqual(["\\u001b[31mé\n", Buffer.from(NAME)]);
  });
});

it.each(["json", "pretty"] as const)("a log in the format %s has no control characters", (format) => {
  const lines: string[] = [];
  openLog(format, "info", (line) => void lines.push(line)).info({ zone: NAME }, `member ${NAME} joined`);
  const text = lines.join("");
  expect(text).not.toMatch(CONTROL);
  if (format === "json") expect(JSON.parse(text).zone).toBe(NAME);
  else expect(text).toContain("member a\\u001b]0;x");
});

it("crema shows names escaped, and --json and get keep their content", async () => {
  const status = JSON.stringify(exampleStatus(), (field, value) =>
    field === "name" || field === "zone" ? NAME : value,
  );
  const node = createServer(({ url }, response) => {
    if (url === "/status") response.end(status);
    else if (url === "/kv/key") response.end(NAME);
    else response.writeHead(403).end(JSON.stringify({ message: `user ${NAME} may not do this` }));
  });
  await once(node.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void node.close());
  const crema = (...argv: string[]) =>
    new Promise<string>((resolve) => {
      const http = `127.0.0.1:${(node.address() as AddressInfo).port}`;
      const command = [packageProgram(ROOT, "crema"), ...argv, "--http", http];
      execFile(process.execPath, command, (_, stdout, stderr) => resolve(stdout + stderr));
    });
  for (const output of [await crema("status"), await crema("del", "other")]) {
    expect(output).not.toMatch(CONTROL);
    expect(output).toContain("a\\u001b]0;x");
  }
  const json = await crema("status", "--json");
  expect(json).not.toMatch(CONTROL);
  expect(JSON.parse(json).members[0]).toMatchObject({ name: NAME, zone: NAME });
  expect(await crema("get", "key")).toBe(`${NAME}\n`);
});
