/** CRC-32C, the checksum of backups, checkpoints and logs. This file declares its type, which `@types/node` lacks. */
export { crc32c } from "node:zlib";

declare module "node:zlib" {
  function crc32c(data: Uint8Array): number;
}
