/** The Redis versions that Crema reports. Client libraries and scripts choose features by them. */

/** The newest Redis whose data commands Crema has. Replicas must agree on it in scripts, so a change needs a cluster version. */
export const REDIS_VERSION = Object.freeze({ text: "8.2.0", number: 0x080200 });
/** The Redis version that scripts see in entries before `STORED_SINCE.scriptInspection`, and function libraries when they first register. */
export const FORMER_REDIS_VERSION = Object.freeze({ text: "7.0.15", number: 0x07000f });
