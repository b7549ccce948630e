import { CremaClient } from "crema-node/client";
import { cremaCacheHandler } from "crema-node/next";

const { CREMA_ADDRESS, CREMA_PREFIX } = process.env;

export default cremaCacheHandler(() => CremaClient.connect({ nodes: [CREMA_ADDRESS] }), {
  prefix: CREMA_PREFIX,
});
