/** Makes every test fail that reads a pooled buffer after its release. */

import { poisonReleasedBuffers } from "../../src/foundation/base/buffers/buffer-pool.ts";

poisonReleasedBuffers();
