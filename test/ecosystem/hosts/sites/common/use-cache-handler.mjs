import { CremaClient } from "crema-node/client";
import { cremaUseCacheHandler } from "crema-node/next";

const { CREMA_ADDRESS, CREMA_PREFIX } = process.env;

export default cremaUseCacheHandler(() => CremaClient.connect({ nodes: [CREMA_ADDRESS] }), {
  prefix: CREMA_PREFIX,
});
