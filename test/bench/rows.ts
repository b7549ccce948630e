/**
 * What is compared with what. A row is the same work for two systems; those who use the same clusters stand together, because
 * clusters are started when they are needed and ended when they are not.
 */
import type { ClusterKind } from "./clusters/cluster.ts";
import {
  DEFAULT_DATA,
  type DeedName,
  type EmbeddedWork,
  type EtcdWork,
  type RespWork,
  type Work,
} from "./job.ts";
import { APPLICATION_NAMES } from "./load/applications.ts";

export interface Side {
  readonly cluster: ClusterKind;
  readonly work: Work;
  /** Only the first door, where a side could use all of them. */
  readonly oneDoor: boolean;
  /** What is done once for every key before, so that there is something to read. */
  readonly stored?: DeedName;
}

export interface Row {
  readonly name: string;
  /** `rate`: operations a second. `latency`: p50 and p99 in milliseconds. */
  readonly figure: "rate" | "latency";
  readonly ours: Side;
  /** null: there is a goal, and nothing to compare with. */
  readonly peer: Side | null;
}

/** etcd has no pipeline: what stands against one is so many clients, near which it gives most. */
const ETCD_CLIENTS_FOR_PIPELINE = 256;

const against = {
  etcd: (name: string, ours: Side, command: EtcdWork["command"], clients: number): Row => ({
    name: `${name}, against etcd${clients === 1 ? "" : `, ${clients} clients`}`,
    figure: clients === 1 ? "latency" : "rate",
    ours,
    peer: { cluster: "etcd", work: { type: "etcd", command, clients }, oneDoor: false },
  }),
  redisWait: (
    name: string,
    ours: Side,
    cluster: "redis" | "redis-cache" | "redis-durable",
    work: RespWork,
    waits: "with-batch" | "when-answered",
  ): Row => ({
    name: `${name}, against ${waits === "with-batch" ? "Redis + WAIT 1" : "Redis, then WAIT 1"}`,
    figure: "rate",
    ours,
    peer: { cluster, work: { ...work, waitForReplica: waits }, oneDoor: false },
  }),
};

/** This workload has few connections, as most programs do. It is not part of the applications' geometric mean. */
export const READ_MOSTLY = { ...resp("read-mostly", 3, 1), data: { ...DEFAULT_DATA, keys: 1_600 } };

export const APPLICATION_ROWS: readonly Row[] = APPLICATION_NAMES.filter(
  (name) => name !== READ_MOSTLY.command,
).flatMap((name) =>
  [1, 16].map((pipeline) => {
    const work = { ...resp(name, 64, pipeline), data: { ...DEFAULT_DATA, keys: 1_600 } };
    const title = `application: ${name}, ${shapeText(64, pipeline)}`;
    return against.redisWait(title, side("crema-cache", work), "redis-cache", work, "with-batch");
  }),
);

export const ROWS: readonly Row[] = [
  against.redisWait(
    `read-mostly, ${shapeText(3, 1)}`,
    side("crema-cache", READ_MOSTLY),
    "redis-cache",
    READ_MOSTLY,
    "with-batch",
  ),
  ...APPLICATION_ROWS,
  ...writesAgainstEtcd("SET in memory", "crema"),
  ...readsAgainstEtcd(),
  ...writesAgainstRedis("SET in memory", "crema", "redis", [
    [64, 1, "with-batch"],
    [64, 1, "when-answered"],
    [64, 16, "with-batch"],
    [64, 16, "when-answered"],
    [256, 1, "with-batch"],
  ]),
  // What encryption between nodes takes.
  ...setAndGet(" with a secret", "crema-secret", "without one", "crema"),
  ...followed(),
  ...localReads(),
  ...direct(),
  ...clientAgainstEtcd(),
  ...byRedisBenchmark(),
  ...collections(),
  ...transactions(),
  ...messages(),
  ...writesAgainstEtcd("SET synced", "crema-durable"),
  ...writesAgainstRedis("SET synced", "crema-durable", "redis-durable", [
    [64, 1, "with-batch"],
    [64, 16, "with-batch"],
  ]),
  ...storeWithDisks(),
  ...embedded(),
];

/** The rows of `release.ts`, which runs each on two builds. Every interface has at least one. */
export const RELEASE_ROWS: Readonly<Record<string, Side>> = {
  "Redis SET, 64 x P=1": side("crema", resp("SET", 64, 1)),
  "Redis SET, 64 x P=16": side("crema", resp("SET", 64, 16)),
  "Redis GET, 64 x P=1": side("crema", resp("GET", 64, 1)),
  "Redis GET, 64 x P=16": side("crema", resp("GET", 64, 16)),
  "Redis HSET": side("crema", resp("HSET", 64, 1)),
  "Redis MULTI of two shards": side("crema", resp("MULTI of two shards", 64, 1)),
  "Redis EVAL": side("crema", resp("EVAL", 64, 1)),
  "Redis PUBLISH": side("crema", { ...resp("PUBLISH", 8, 1), subscribers: 100 }),
  "HTTP PUT": side("crema", { type: "library", library: "http", command: "SET", tasks: 16 }),
  "HTTP GET": side("crema", { type: "library", library: "http", command: "GET", tasks: 16 }),
  "CremaClient put()": side("crema", { type: "library", library: "crema", command: "SET", tasks: 64 }),
  "CremaClient consistentGet()": side("crema", {
    type: "library",
    library: "crema",
    command: "GET",
    tasks: 64,
  }),
  "SET with a change stream": side("crema-followed", resp("SET", 64, 16)),
  "synced SET of 4 KiB": side("crema-durable", {
    ...resp("SET", 64, 1),
    data: { ...DEFAULT_DATA, keys: 10_000, valueBytes: 4_096, isRandom: true },
  }),
  "CremaNode put()": side("embedded-three", inProcess("put", 64)),
  "CremaNode get()": side("embedded-three", inProcess("get", 1)),
  "eventual put(), none": side("embedded-three", { ...inProcess("put", 64), eventual: "none" }),
  "eventual put(), quorum": side("embedded-three", { ...inProcess("put", 64), eventual: "quorum" }),
  "LocalStore set()": side("local-store", inProcess("put", 1)),
  "LocalStore get()": side("local-store", inProcess("peek", 1)),
};

function inProcess(command: EmbeddedWork["command"], outstanding: number): EmbeddedWork {
  return { type: "embedded", command, outstanding, eventual: null };
}

function writesAgainstEtcd(name: string, cluster: ClusterKind): readonly Row[] {
  const shapes = [
    [1, 1, 1],
    [64, 1, 64],
    [64, 16, ETCD_CLIENTS_FOR_PIPELINE],
    [256, 1, 256],
  ] as const;
  return shapes.map(([connections, pipeline, clients]) =>
    against.etcd(
      `${name}, ${shapeText(connections, pipeline)}`,
      side(cluster, resp("SET", connections, pipeline)),
      "put",
      clients,
    ),
  );
}

function readsAgainstEtcd(): readonly Row[] {
  const shapes = [
    [64, 1, 64],
    [64, 16, ETCD_CLIENTS_FOR_PIPELINE],
  ] as const;
  return shapes.map(([connections, pipeline, clients]) =>
    against.etcd(
      `linearizable GET, ${shapeText(connections, pipeline)}`,
      side("crema", resp("GET", connections, pipeline)),
      "range",
      clients,
    ),
  );
}

function writesAgainstRedis(
  name: string,
  ours: ClusterKind,
  peer: "redis" | "redis-durable",
  shapes: readonly (readonly [connections: number, pipeline: number, "with-batch" | "when-answered"])[],
): readonly Row[] {
  return shapes.map(([connections, pipeline, waits]) => {
    const work = resp("SET", connections, pipeline);
    const title = `${name}, ${shapeText(connections, pipeline)}`;
    return against.redisWait(title, side(ours, work), peer, work, waits);
  });
}

/** Both sides reply when two of three copies are synced. The large values overwrite 156 MiB, so that their row includes checkpoints. */
function storeWithDisks(): readonly Row[] {
  const large = { ...DEFAULT_DATA, keys: 40_000, valueBytes: 4_096, isRandom: true };
  const shapes = [
    ["SET", 64, 1, DEFAULT_DATA],
    ["SET", 64, 16, DEFAULT_DATA],
    ["SET of 4 KiB", 48, 4, large],
  ] as const;
  return shapes.map(([name, connections, pipeline, data]): Row => {
    const work = { ...resp("SET", connections, pipeline), data };
    const filled = data === large ? ({ stored: "SET" } as const) : {};
    return {
      name: `store with disks: ${name}, ${shapeText(connections, pipeline)}, against Redis + WAITAOF 1 1`,
      figure: "rate",
      ours: { ...side("crema-store", work), ...filled },
      peer: { ...side("redis-durable", { ...work, waitForReplica: "until-synced" }), ...filled },
    };
  });
}

/** The commonest work on two clusters of ours. */
function setAndGet(how: string, ours: ClusterKind, title: string, peer: ClusterKind): readonly Row[] {
  return (["SET", "GET"] as const).flatMap((command) =>
    [1, 16].map((pipeline) => {
      const work = resp(command, 64, pipeline);
      return {
        name: `${command}${how}, ${shapeText(64, pipeline)}, against ${title}`,
        figure: "rate" as const,
        ours: side(ours, work),
        peer: side(peer, work),
      };
    }),
  );
}

/** What a program gets that asks the leaders itself. */
function direct(): readonly Row[] {
  return (["SET", "GET"] as const).map((command) => {
    const work = { type: "library", command, tasks: 64 } as const;
    return {
      name: `${command} by the client, ${shapeText(64, 1)}, against ioredis`,
      figure: "rate",
      ours: side("crema", { ...work, library: "crema" }),
      peer: side("crema", { ...work, library: "ioredis" }),
    };
  });
}

/** The same program against etcd, which always syncs its writes. */
function clientAgainstEtcd(): readonly Row[] {
  const work = { type: "library", library: "crema", tasks: 64 } as const;
  return [
    against.etcd("synced put() by the client", side("crema-durable", { ...work, command: "SET" }), "put", 64),
    against.etcd("consistentGet() by the client", side("crema", { ...work, command: "GET" }), "range", 64),
  ];
}

/** Redis' other types, beside SET in the same minutes. Elements are read after a hundred of them were stored under each of some keys. */
function collections(): readonly Row[] {
  const writes = (["SET", "HSET", "LPUSH", "SADD and SREM", "ZADD INCR", "XADD"] as const).flatMap(
    (command) =>
      [1, 16].flatMap((pipeline): Row[] => {
        const work = resp(command, 64, pipeline);
        const name = `types: ${command}, ${shapeText(64, pipeline)}`;
        const ours = side("crema", work);
        return [
          against.redisWait(name, ours, "redis", work, "with-batch"),
          { name: `${name}, against Redis without WAIT`, figure: "rate", ours, peer: side("redis", work) },
        ];
      }),
  );
  const reads = (
    [
      ["LRANGE 100", "RPUSH 100"],
      ["ZRANGE 100", "ZADD 100"],
    ] as const
  ).flatMap(([command, stored]) =>
    [1, 16].map((pipeline): Row => {
      const work = { ...resp(command, 64, pipeline), data: { ...DEFAULT_DATA, keys: 1_600 } };
      return {
        name: `types: ${command}, ${shapeText(64, pipeline)}, against redis-server`,
        figure: "rate",
        ours: { ...side("crema", work), stored },
        peer: { ...side("redis", work), stored },
      };
    }),
  );
  return [...writes, ...reads];
}

/** What it costs that several commands happen at one moment. */
function transactions(): readonly Row[] {
  const limiter = resp("EVAL", 64, 1);
  const pair = (
    name: string,
    figure: Row["figure"],
    command: DeedName,
    peer: DeedName,
    clients: number,
  ): Row => ({
    name: `${name}, ${shapeText(clients, 1)}`,
    figure,
    ours: side("crema", resp(command, clients, 1)),
    peer: side("crema", resp(peer, clients, 1)),
  });
  return [
    pair("MULTI of three SET, against them alone", "rate", "MULTI of three SET", "three SET", 64),
    pair("MULTI of two shards, against SET", "latency", "MULTI of two shards", "SET", 1),
    pair("MULTI of two shards, against SET", "rate", "MULTI of two shards", "SET", 64),
    against.redisWait(
      `EVAL of a rate limiter, ${shapeText(64, 1)}`,
      side("crema", limiter),
      "redis",
      limiter,
      "with-batch",
    ),
  ];
}

/** What the change stream costs the writers. The floor is 0.8. */
function followed(): readonly Row[] {
  return [1, 16].map((pipeline) => ({
    name: `SET with one subscriber of the change stream, ${shapeText(64, pipeline)}, against none`,
    figure: "rate",
    ours: side("crema-followed", resp("SET", 64, pipeline)),
    peer: side("crema", resp("SET", 64, pipeline)),
  }));
}

function messages(): readonly Row[] {
  const work = { ...resp("PUBLISH", 8, 1), subscribers: 100 };
  return [
    {
      name: `PUBLISH to 100 subscribers, ${shapeText(8, 1)}, against redis-server`,
      figure: "rate",
      ours: side("crema", work),
      peer: side("redis", work),
    },
  ];
}

function localReads(): readonly Row[] {
  return [1, 16].map((pipeline) => {
    const work = resp("GET", 64, pipeline);
    return {
      name: `local GET of one node, ${shapeText(64, pipeline)}, against redis-server`,
      figure: "rate",
      ours: { ...side("crema", { ...work, readOnly: true }), oneDoor: true },
      peer: side("redis", work),
    };
  });
}

/** Whether our own load is to be trusted, and what Redis' own makes of one door. */
function byRedisBenchmark(): readonly Row[] {
  return [1, 16].flatMap((pipeline) => {
    const shape = shapeText(64, pipeline);
    const work: Work = { type: "redis-benchmark", command: "GET", connections: 64, pipeline };
    const checked: Row = {
      name: `the load itself: GET of redis-server, ${shape}, against redis-benchmark`,
      figure: "rate",
      ours: side("redis", resp("GET", 64, pipeline)),
      peer: side("redis", work),
    };
    return [
      checked,
      ...(["SET", "GET"] as const).map((command) => ({
        name: `${command} at one node by redis-benchmark, ${shape}, against redis-server`,
        figure: "rate" as const,
        ours: { ...side("crema", { ...work, command }), oneDoor: true },
        peer: side("redis", { ...work, command }),
      })),
    ];
  });
}

function embedded(): readonly Row[] {
  const get: Work = { type: "embedded", command: "get", outstanding: 1, eventual: null };
  const peek: Work = { type: "embedded", command: "peek", outstanding: 1, eventual: null };
  const put: Work = { type: "embedded", command: "put", outstanding: 256, eventual: null };
  return [
    {
      name: "get() in process, against Map",
      figure: "rate",
      ours: side("embedded-one", get),
      peer: side("map", get),
    },
    {
      name: "peek() in process, against Map",
      figure: "rate",
      ours: side("embedded-one", peek),
      peer: side("map", peek),
    },
    {
      name: "get() of what is kept near, against lru-cache",
      figure: "rate",
      ours: side("embedded-near", get),
      peer: side("lru-cache", get),
    },
    {
      name: "peek() of what is kept near, against lru-cache",
      figure: "rate",
      ours: side("embedded-near", peek),
      peer: side("lru-cache", peek),
    },
    {
      name: "put() in process, one node, 256 outstanding",
      figure: "rate",
      ours: side("embedded-one", put),
      peer: null,
    },
    {
      name: "put() in process, three nodes, 256 outstanding",
      figure: "rate",
      ours: side("embedded-three", put),
      peer: null,
    },
    ...eventual(),
    {
      name: "consistentGet() on a follower, against get()",
      figure: "rate",
      ours: side("embedded-follower", { ...get, command: "consistentGet" }),
      peer: side("embedded-follower", get),
    },
  ];
}

/** What a write costs without a leader, by how many members it waits for. */
function eventual(): readonly Row[] {
  const put = { type: "embedded", command: "put", outstanding: 64, eventual: null } as const;
  return (["none", "one", "quorum", "all"] as const).map((consistency) => ({
    name: `eventual put() in process, ${consistency}, three nodes, 64 outstanding, against put()`,
    figure: "rate",
    ours: side("embedded-three", { ...put, eventual: consistency }),
    peer: side("embedded-three", put),
  }));
}

function side(cluster: ClusterKind, work: Work): Side {
  return { cluster, work, oneDoor: false };
}

function resp(command: RespWork["command"], connections: number, pipeline: number): RespWork {
  return {
    type: "resp",
    command,
    connections,
    pipeline,
    waitForReplica: "no",
    readOnly: false,
    perSecond: null,
    data: DEFAULT_DATA,
  };
}

function shapeText(connections: number, pipeline: number): string {
  return connections === 1 ? "one client" : `${connections} x P=${pipeline}`;
}
