/** The calls that `bench programs` compares with etcd, on a `CremaClient` and on etcd's gRPC API. Each resolves with whether its result was right. */
import { Buffer } from "node:buffer";
import { explainFailure } from "../load/etcd-call.ts";
import {
  field,
  fieldsOf,
  grpcMessage,
  numberField,
  PUT_PATH,
  putRequest,
  RANGE_PATH,
  TXN_PATH,
  txnRequest,
} from "../load/etcd-messages.ts";
import { Http2Connection } from "../load/http2-connection.ts";
import { built } from "./stores.ts";

export const PAGE_KEYS = 100;
const VALUE = "v".repeat(32);
/** Nothing renews the lease on etcd. */
const LEASE_SECONDS = 3_600;

export interface Coordinator {
  /** Stores the keys of one page. */
  fill(page: number): Promise<unknown>;
  page(page: number): Promise<boolean>;
  guardedWrite(number: number): Promise<boolean>;
  lease(): Promise<Lease>;
  /** Returns the number of leased keys. */
  countLeased(): Promise<number>;
}

interface Lease {
  put(number: number): Promise<unknown>;
  release(): Promise<unknown>;
}

const prefixOf = (page: number): string => `tenant:${page}:`;
const keysOf = (page: number): string[] => Array.from({ length: PAGE_KEYS }, (_, at) => prefixOf(page) + at);
const guardedKey = (number: number): string => `offset:${number % 1_000}`;
const LEASED = "online:";

export async function cremaCoordinator(port: number): Promise<Coordinator> {
  const { CremaClient } = await built("client.js");
  const crema = await CremaClient.connect({ nodes: [`127.0.0.1:${port}`] });
  const lock = await crema.lock("writer", { ttlMs: 1_000 * LEASE_SECONDS });
  return {
    fill: (page) => Promise.all(keysOf(page).map((key) => crema.put(key, VALUE))),
    page: async (page) =>
      (await crema.range({ prefix: prefixOf(page), limit: PAGE_KEYS })).entries.length === PAGE_KEYS,
    guardedWrite: async (number) =>
      (await crema.transaction([lock.ifHeld, { type: "put", key: guardedKey(number), value: VALUE }])) !==
      null,
    async lease() {
      const lease = await crema.lease({ ttlMs: 1_000 * LEASE_SECONDS });
      return {
        put: (number) => crema.put(LEASED + number, VALUE, { lease }),
        release: () => lease.release(),
      };
    },
    countLeased: () => crema.count(LEASED),
  };
}

/** The field numbers are those of etcd's `rpc.proto`. */
export async function etcdCoordinator(port: number): Promise<Coordinator> {
  const [range, txn, put, grant, revoke] = [
    RANGE_PATH,
    TXN_PATH,
    PUT_PATH,
    "/etcdserverpb.Lease/LeaseGrant",
    "/etcdserverpb.Lease/LeaseRevoke",
  ].map((path) => methodOf(port, path));
  const text = (number: number, value: string) => field(number, Buffer.from(value));
  const under = (prefix: string) => [text(1, prefix), text(2, `${prefix.slice(0, -1)};`)];
  const [header] = (await put(putRequest("writer", "")))[1];
  const [lockRevision] = fieldsOf(header as Buffer)[3];
  // The lock's key must still have its creation revision, as for etcd's own mutex.
  const ifHeld = field(
    1,
    Buffer.concat([numberField(2, 1), text(3, "writer"), numberField(5, lockRevision as number)]),
  );
  let leases = 0;
  return {
    fill: (page) => txn(txnRequest(keysOf(page).map((key) => putRequest(key, VALUE)))),
    async page(page) {
      const found = (await range(...under(prefixOf(page)), numberField(3, PAGE_KEYS)))[2] as Buffer[];
      const entries = found
        .map(fieldsOf)
        .map((entry) => ({ key: `${entry[1][0]}`, value: `${entry[5][0]}`, version: entry[3][0] }));
      return entries.length === PAGE_KEYS;
    },
    guardedWrite: async (number) =>
      (await txn(ifHeld, txnRequest([putRequest(guardedKey(number), VALUE)])))[2]?.[0] === 1,
    async lease() {
      const id = ++leases;
      await grant(numberField(1, LEASE_SECONDS), numberField(2, id));
      return {
        put: (number) => put(putRequest(LEASED + number, VALUE), numberField(3, id)),
        release: () => revoke(numberField(1, id)),
      };
    },
    countLeased: async () => Number((await range(...under(LEASED), numberField(9, 1)))[4]?.[0] ?? 0),
  };
}

/** Returns a function that calls a method with the given fields, and resolves with those of the response. */
function methodOf(port: number, path: string) {
  const connection = new Http2Connection(port, path, (error) => {
    throw error;
  });
  return (...fields: Buffer[]) =>
    new Promise<ReturnType<typeof fieldsOf>>((resolve, reject) =>
      connection.call(grpcMessage(Buffer.concat(fields)), (bytes, start, end) =>
        end === 0
          ? explainFailure(port, path, grpcMessage(Buffer.concat(fields))).catch(reject)
          : resolve(fieldsOf(Buffer.from(bytes.buffer, bytes.byteOffset + start, end - start))),
      ),
    );
}
