/** `crema-node/local`: stores that live in this process, without network or consensus. */

export { CremaError, type CremaErrorCode } from "../../foundation/base/errors.ts";
export type { Codec } from "../api/cache-api.ts";
export type { LoadOptions } from "../api/computed/load-wait.ts";
export type { CodecChoice } from "../api/value-codec.ts";
export type { CodecOptions } from "./codecs.ts";
export type { StoreHash } from "./collections/store-hash.ts";
export type { StoreList } from "./collections/store-list.ts";
export type { StoreSession } from "./collections/store-session.ts";
export type { StoreSet } from "./collections/store-set.ts";
export type {
  RankOptions,
  ScoreBounds,
  ScoredValue,
  StoreSortedSet,
} from "./collections/store-sorted-set.ts";
export type { EmbeddedStore } from "./embedded-store.ts";
export { KeyvLocal } from "./keyv-local.ts";
export type { NullableLoadOptions, StoreLoad, StoreLoadContext, StoreLoadOptions } from "./loads.ts";
export { LocalStore } from "./local-store.ts";
export type {
  LocalStoreOptions,
  PersistentStoreOptions,
  SetOptions,
  SharedStoreOptions,
  StoreOptions,
  TtlOptions,
} from "./options.ts";
export {
  type Packed,
  type PackedDescriptor,
  PackedValues,
  type PackedValuesOptions,
} from "./packed-values.ts";
export type { PartData } from "./part-data.ts";
export { partOf } from "./parts.ts";
export { SharedStore, type SharedStoreHandle } from "./shared-store.ts";
export type {
  EvictedEntry,
  LogStats,
  MaintainOptions,
  Part,
  PreparedKey,
  Routing,
  StoredType,
  StoreKey,
  StoreStats,
  StoreValue,
  StripeStats,
  VersionedValue,
} from "./store-types.ts";
export type { TypedStore } from "./typed-store.ts";
