/** Configuration files in TOML and YAML, as people write them and editors save them. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as fc from "fast-check";
import { afterAll, describe, expect, test } from "vitest";
import { configText } from "../../cli/daemon/config-output.ts";
import { resolveDaemonSettings } from "../../cli/daemon/settings.ts";
import { escapeLines } from "../../cli/terminal/escaping.ts";
import { UsageError } from "../../cli/usage-error.ts";

const directory = mkdtempSync(join(tmpdir(), "crema-formats-"));
afterAll(() => rmSync(directory, { recursive: true }));

const settings = (argv, environment = {}) => resolveDaemonSettings({ argv, environment, onTerminal: false });

function fromFile(name, content, ...words) {
  writeFileSync(join(directory, name), content);
  return settings(["--config", join(directory, name), ...words]);
}

function refusal(name, content) {
  try {
    fromFile(name, content);
  } catch (error) {
    expect(error).toBeInstanceOf(UsageError);
    return error.message;
  }
  throw new Error("the file was accepted");
}

const TEXTS = {
  toml: '# first\nname = "Zoë"\nport = 7000\nseed = [\n  "a:1",\n  "b:2",\n]\nno-http = true\n',
  yaml: "# first\nname: Zoë\nport: 7000\nseed:\n  - a:1\n  - b:2\nno-http: yes\n",
};
const MEANT = { name: "Zoë", port: 7000, seeds: ["a:1", "b:2"], httpPort: null };

describe.each(Object.entries(TEXTS))("%s", (format, text) => {
  test.each([
    ["no change", text],
    ["a byte order mark", `\uFEFF${text}`],
    ["UTF-16 and CRLF", Buffer.from(`\uFEFF${text.replaceAll("\n", "\r\n")}`, "utf16le")],
    ["big-endian UTF-16", Buffer.from(`\uFEFF${text}`, "utf16le").swap16()],
    ["CR alone", text.replaceAll("\n", "\r")],
    ["tabs before values", text.replace(/([=:]) /g, "$1\t")],
  ])("with %s is read under any name", (_, content) => {
    for (const name of [`crema.${format}`, `CREMA.${format.toUpperCase()}`, `crema.${format}.txt`])
      expect(fromFile(name, content).node).toMatchObject(MEANT);
  });

  test("with comments alone sets nothing", () => {
    expect(fromFile(`crema.${format}`, "# port\n").node).toEqual(settings([]).node);
  });

  test("as the extension of a JSON file changes nothing", () => {
    expect(fromFile(`crema.${format}`, '// old\n{ "port": 1, }').node.port).toBe(1);
  });

  test("is printed without secrets, and loads again with any text", async () => {
    const unit = fc.constantFrom(..."a0 :#'\"\\\n\t\u0085\u202e\u007fé-[]!&*~");
    const names = fc.oneof(
      fc.constantFrom("no", "null", "1:30", "010", "1.10"),
      fc.string({ unit, minLength: 1 }),
    );
    await fc.assert(
      fc.property(names, (name) => {
        fc.pre(name.trim() !== "" && !name.trim().startsWith("~"));
        const given = settings(
          ["--print-config", format, "--seed", "[::1]:1,b:2", "--weight", "2.5", "--no-http"],
          {
            CREMA_BACKUP_KEY_FILE: name,
            CREMA_PASSWORD: "Qx7Private",
          },
        );
        const printed = escapeLines(configText(given));
        expect(printed).not.toMatch(/Qx7Private|^\{/);
        const { password: _, ...rest } = given.node;
        expect(fromFile(`printed.${format}`, printed).node).toMatchObject(rest);
      }),
    );
  });

  test("with random damage is read or refused, and the message holds no secret", async () => {
    const secret = format === "toml" ? 'password = "Qx7Private"\n' : "password: Qx7Private\n";
    const unit = fc.constantFrom(..."\n\t :=#'\"\\[]{}!&*?|>-,%");
    await fc.assert(
      fc.property(fc.nat(text.length), fc.string({ unit, maxLength: 3 }), (at, noise) => {
        try {
          fromFile(`crema.${format}`, secret + text.slice(0, at) + noise + text.slice(at));
        } catch (error) {
          expect(error).toBeInstanceOf(UsageError);
          expect(error.message).toMatch(/crema\.\w+: /);
          expect(error.message).not.toMatch(/Qx7Private|Cannot read prop/);
        }
      }),
      { numRuns: 500 },
    );
  });
});

test.each(["no", "on", "1:30", "010", "0x10", "1.10", "1e3", "2026-01-01"])(
  "YAML keeps the text %s",
  (text) => {
    expect(fromFile("crema.yml", `%YAML 1.1\n---\nzone: ${text}`).node.zone).toBe(text);
  },
);

test("YAML follows aliases", () => {
  expect(fromFile("crema.yml", "zone: &z east\nname: *z").node.name).toBe("east");
});

test.each([
  ["toml", "port = 1\nport = 2", /line 2, column 1: .*given twice/],
  ["toml", "\nmax-memory = 256mb", /line 2, .*in straight quotes/],
  ["toml", "password = Qx7Private", /line 1, .*in straight quotes/],
  ["json", '{ "password": Qx7Private }', /line 1, column 15: invalid symbol/],
  ["json", '{ "password" "Qx7Private" }', /line 1, column 14: colon expected/],
  ["json", '{ "password": "Qx7Private\\q" }', /line 1, .*invalid escape/],
  ["yaml", "{ password:Qx7Private }", /line 1/],
  ["yaml", "password=Qx7Private: x", /line 1: unknown field "password..."/],
  ["toml", "port: 1", /line 1, .*name = value/],
  ["toml", "\nname = 1.10", /line 2: "name" is text: put its value in quotes/],
  ["toml", "\n[server]\nport = 1", /line 2: unknown field "server"; settings belong at the top level/],
  ["toml", "\nresp_port = 1", /line 2: .*did you mean resp-port/],
  ["toml", 'data-dir = "C:\\Users"', /line 1, .*single quotes/],
  ["toml", 'data-dir = "C:\\new"', /line 1: .*single quotes/],
  ["yaml", 'data-dir: "C:\\ProgramData"', /line 1: .*single quotes/],
  ["yaml", 'data-dir: "C:\\data"', /line 1, .*single quotes/],
  ["yaml", "port: 1\nport: 2", /line 2, column 1: .*given twice/],
  ["yaml", "seed:\n\t- a:1", /line 2, .*use spaces/],
  ["yaml", "\nidle-ttl: 1:30", /line 2: "idle-ttl": '1:30' .*like 250ms/],
  ["yaml", "port: 0o17", /line 1: "port": '0o17' is not an integer/],
  ["yaml", "\npassword: #Qx7Private", /line 2: .*no value/],
  ["yaml", "password: !Qx7Private", /line 1, .*in quotes/],
  ["yaml", "password: *Qx7Private", /line 1: .*in quotes/],
  ["yaml", "zone: null", /line 1: .*no value/],
  ["yaml", "zone: \u201ceast\u201d", /line 1: .*straight quotes/],
  ["yaml", "insecure: maybe", /line 1: .*neither true nor false/],
  ["yaml", "port: 1\n---\nport: 2", /line 2, .*second document/],
  ["yaml", "port:1", /line 1, .*name: value/],
  ["yaml", Buffer.from("port: 1", "utf16le"), /save it as UTF-8/],
  ["json", "port = 1", /\*\.toml/],
  ["json", '{\n"port": "x"}', /line 2: "port"/],
])("%s %j is refused with its place and a remedy", (format, content, message) => {
  const text = refusal(`crema.${format}`, content);
  expect(text).toContain(`crema.${format}: `);
  expect(text).toMatch(message);
  expect(text).not.toContain("Qx7Private");
});

test("--print-config is still a switch that prints JSON", () => {
  expect(settings(["--print-config", "--port", "1"]).printFormat).toBe("json");
  expect(fromFile("crema.toml", "port = 1", "--print-config").printFormat).toBe("json");
  expect(settings([], { CREMA_PRINT_CONFIG: "1" }).printFormat).toBe("json");
  expect(settings(["--print-config=false"], { CREMA_PRINT_CONFIG: "1" }).printFormat).toBe(null);
  expect(() => settings(["--print-config", "xml"])).toThrow("not one of json, toml, yaml");
});

test.each(["toml", "yaml"])("a file in %s without settings gives a warning", (format) => {
  for (const content of ["", "# nothing\n"])
    expect(fromFile(`empty.${format}`, content).warnings).toEqual([
      expect.stringContaining("has no settings"),
    ]);
  expect(fromFile(`crema.${format}`, TEXTS[format]).warnings).toEqual([]);
});

test("restore-at takes TOML's own date-time, if it has a zone and its day exists", () => {
  const file = (time) => `restore-from = "/backups"\nrestore-at = ${time} # before the flush\n`;
  for (const time of ["2025-01-31T09:15:00Z", "2025-01-31 10:15:00.5+01:00"])
    expect(fromFile("crema.toml", file(time)).node.restoreAt).toBe(time);
  for (const time of ["2025-01-31T09:15:00", "2025-01-31"])
    expect(refusal("crema.toml", file(time))).toContain("with a zone");
  refusal("crema.toml", file("2025-02-30T09:15:00Z"));
});
