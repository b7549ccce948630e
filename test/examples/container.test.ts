/**
 * The image and the fleet of three, as far as they can be tried without an engine: the Dockerfile is carried out, step by step, in
 * folders of this machine, with the node modules that are here in place of `npm ci`.
 */
// @tier long
import { execFile, spawn } from "node:child_process";
import { cpSync, existsSync, mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { createInterface } from "node:readline";
import { promisify } from "node:util";
import { describe, expect, it, onTestFinished } from "vitest";
import { readCommandLine } from "../../cli/operator/command-line.ts";
import { parseDurationMs } from "../../src/foundation/config/duration.ts";
import { ROOT, readSource } from "../architecture/imports.ts";
import { startBucket } from "../support/mock-bucket.ts";
import { memoryNeededBy, readEnvironmentFile, settingsOf } from "./example-settings.ts";
import { readYaml } from "./read-yaml.ts";

const run = promisify(execFile);

/** One instruction, its continued lines joined. */
interface Instruction {
  readonly word: string;
  readonly rest: string;
}

const instructions: readonly Instruction[] = readSource("examples/container/Dockerfile")
  .replace(/^#.*\n/gm, "")
  .replace(/\\\n/g, " ")
  .split("\n")
  .filter((line) => line.trim() !== "")
  .map((line) => {
    const [, word = "", rest = ""] = /^(\w+)\s+(.*)$/.exec(line) ?? [];
    return { word, rest: rest.replace(/\s+/g, " ") };
  });
const stages = instructions.reduce<Instruction[][]>((all, instruction) => {
  if (instruction.word === "FROM") all.push([]);
  all.at(-1)?.push(instruction);
  return all;
}, []);
const [build = [], image = []] = stages;

/** Sources and target of every COPY of `stage`; `from` is null for what comes from the repository. */
function copies(stage: readonly Instruction[]) {
  return stage
    .filter(({ word }) => word === "COPY")
    .map(({ rest }) => {
      const words = rest.split(" ");
      const from = words[0]?.startsWith("--from=") ? words.shift()?.slice("--from=".length) : undefined;
      return { from: from ?? null, sources: words.slice(0, -1), target: words.at(-1) ?? "" };
    });
}

const jsonOf = (word: string): readonly string[] => {
  const { rest } = image.findLast((each) => each.word === word) ?? { rest: "" };
  return JSON.parse(rest.slice(rest.indexOf("[")));
};

describe("the Dockerfile", () => {
  it("copies from the repository only what is there and not ignored", () => {
    const ignored = readSource("examples/container/Dockerfile.dockerignore").split("\n");
    const sources = copies(build).flatMap(({ sources }) =>
      sources.map((source) => source.replace(/^\.\//, "")),
    );
    expect(sources).toContain("src");
    expect(sources.filter((source) => !existsSync(join(ROOT, source)))).toEqual([]);
    expect(sources.filter((source) => ignored.includes(source.split("/")[0] ?? ""))).toEqual([]);
  });

  it("makes an image whose commands run and back up to S3, from nothing but what it copies", async () => {
    const root = realpathSync(mkdtempSync(join(tmpdir(), "crema-image-")));
    onTestFinished(() => rmSync(root, { recursive: true, force: true }));
    const built = join(root, "build");
    for (const { sources, target } of copies(build)) {
      for (const source of sources) {
        const into = target.endsWith("/") ? join(target, source) : target;
        mkdirSync(dirname(join(built, into)), { recursive: true });
        cpSync(join(ROOT, source), join(built, into), { recursive: true });
      }
    }
    symlinkSync(realpathSync(`${ROOT}node_modules`), join(built, "node_modules"));
    const runs = build.filter(({ word }) => word === "RUN").map(({ rest }) => rest);
    const [install, compile, ...others] = runs;
    expect([install, others]).toEqual(["npm ci --ignore-scripts", []]);
    await run("sh", ["-c", compile], { cwd: built });
    for (const { from, sources, target } of copies(image)) {
      expect(from).toBe("build");
      cpSync(join(root, sources[0]), join(root, target), { recursive: true, verbatimSymlinks: true });
    }
    rmSync(built, { recursive: true });
    for (const command of [jsonOf("ENTRYPOINT")[0], jsonOf("HEALTHCHECK")[0]]) {
      const { stdout } = await run(join(root, "usr/local/bin", command ?? ""), ["--version"]);
      expect(stdout.trim()).toBe(JSON.parse(readSource("package.json")).version);
    }

    const bucket = await startBucket();
    const program = join(root, "usr/local/bin", jsonOf("ENTRYPOINT")[0] ?? "");
    const flags = "--port 0 --no-resp --no-http --shards 1 --backup-to s3://bucket".split(" ");
    const env = {
      HOME: root,
      AWS_ENDPOINT_URL: bucket.url,
      AWS_ACCESS_KEY_ID: "dummy",
      AWS_SECRET_ACCESS_KEY: "dummy",
      AWS_EC2_METADATA_DISABLED: "true",
    };
    const node = spawn(program, flags, { env });
    onTestFinished(() => void node.kill("SIGKILL"));
    let log = "";
    for await (const line of createInterface(node.stdout)) {
      log += line;
      if (/full backup|failed/.test(line)) break;
    }
    expect(log).toContain("completed the full backup");
    expect([...bucket.objects.keys()]).toContainEqual(expect.stringMatching(/^heads\//));
  });

  it("checks its health by a command of crema, in less time than the engine allows it", async () => {
    const [program, ...argv] = jsonOf("HEALTHCHECK");
    expect(program).toBe("crema");
    const { command, given } = await readCommandLine(argv);
    expect(command.name).toBe("health");
    const [, allowed = ""] =
      /--timeout=(\S+)/.exec(image.find(({ word }) => word === "HEALTHCHECK")?.rest ?? "") ?? [];
    expect(parseDurationMs(given.flags.timeout ?? "")).toBeLessThan(parseDurationMs(allowed) ?? 0);
  });

  it("declares its state folder as a volume, after the step that gives it to the node's user", () => {
    const at = image.findIndex(({ word }) => word === "VOLUME");
    expect(image.map(({ rest }) => rest)).toContain(`STATE_DIRECTORY=${image[at].rest}`);
    expect(at).toBeGreaterThan(image.findLastIndex(({ word }) => word === "RUN"));
  });

  it("runs as nobody special, on the Node.js that the package asks for, and opens the ports of crema-node", () => {
    const engine = JSON.parse(readSource("package.json")).engines.node;
    const least = Number(/\d+/.exec(engine)?.[0]);
    expect(Number(/^node:(\d+)-/.exec(build[0]?.rest ?? "")?.[1])).toBeGreaterThanOrEqual(least);
    expect(image.find(({ word }) => word === "USER")?.rest).toMatch(/^[1-9]\d*:[1-9]\d*$/);
    const { node } = settingsOf({});
    expect(image.find(({ word }) => word === "EXPOSE")?.rest).toBe(
      `${node.port}/tcp ${node.port}/udp ${node.respPort}/tcp ${node.httpPort}/tcp`,
    );
  });
});

interface Service {
  readonly environment: Readonly<Record<string, string>>;
  readonly env_file: string;
  readonly secrets: readonly string[];
  readonly build: { readonly context: string; readonly dockerfile: string };
  readonly ports: readonly string[];
  readonly volumes: readonly string[];
  readonly stop_grace_period: string;
  readonly mem_limit: string;
}

describe("compose.yaml", () => {
  const [compose] = readYaml(readSource("examples/container/compose.yaml")) as unknown as readonly {
    readonly services: Readonly<Record<string, Service>>;
    readonly secrets: Readonly<Record<string, { readonly file: string }>>;
  }[];
  const services = Object.entries(compose?.services ?? {});

  it.each(services)(
    "gives %s settings that crema-node takes, its own name and volume, and time to drain",
    (name, service) => {
      const common = readEnvironmentFile(readSource(`examples/container/${service.env_file}`));
      const environment = { ...common, ...service.environment };
      const { node } = settingsOf(environment);
      expect(node.seeds).toEqual(services.map(([other]) => `${other}:7946`));
      expect(node).toMatchObject({
        advertise: name,
        name,
        preset: "cache",
        host: "0.0.0.0",
        insecure: false,
      });
      expect(service.volumes).toEqual([`${name}:${node.dataDir}`]);
      expect(service.secrets.map((secret) => `/run/secrets/${secret}`)).toEqual([node.secretFile]);
      expect(parseDurationMs(service.stop_grace_period)).toBeGreaterThan((node.drainTimeoutMs ?? 0) + 5_000);
      expect(service.ports.map((port) => Number(port.split(":").at(-1)))).toEqual([
        node.respPort,
        node.httpPort,
      ]);
      expect(Number.parseInt(service.mem_limit, 10) * 2 ** 20).toBeGreaterThan(
        memoryNeededBy(settingsOf({ ...environment, CREMA_MAX_MEMORY: "256mb" })),
      );
      const context = join("examples/container", service.build.context);
      expect(existsSync(join(ROOT, context, service.build.dockerfile))).toBe(true);
    },
  );

  it("takes the secret from a file that neither git nor the image gets", () => {
    const files = Object.values(compose?.secrets ?? {}).map(({ file }) => file);
    expect(files).toEqual(["cluster.key"]);
    expect(readSource("examples/container/.gitignore").split("\n")).toContain("cluster.key");
    expect(readSource("examples/container/Dockerfile.dockerignore").split("\n")).toContain("**/*.key");
  });

  it("opens each port of this machine once, and to this machine only", () => {
    const ports = services.flatMap(([, service]) => service.ports);
    expect(services).toHaveLength(3);
    expect(new Set(ports.map((port) => port.split(":")[1])).size).toBe(6);
    expect(ports.every((port) => port.startsWith("127.0.0.1:"))).toBe(true);
  });
});
