/** Reads the body of a request within the budget for requests in transit. */
import type { IncomingMessage } from "node:http";
import { CremaError } from "../../foundation/base/errors.ts";
import { VALUE_BYTES_MAX } from "../../foundation/base/limits.ts";
import {
  type TransitBudget,
  type TransitClaim,
  UNCLAIMED_BYTES_MAX,
} from "../../foundation/scheduler/transit-budget.ts";
import { outlivesClient } from "../../foundation/scheduler/waiting-line.ts";
import { PagedString } from "../../storage/store/collections/paged-string.ts";
import { HttpFailure } from "./http-failure.ts";

export class RequestBody {
  readonly #message: IncomingMessage;
  readonly #transit: TransitBudget;
  readonly #claim: TransitClaim;
  readonly #requestTimeoutMs: number;

  /** `onTooSlow` closes the connection. */
  constructor(
    message: IncomingMessage,
    transit: TransitBudget,
    requestTimeoutMs: number,
    onTooSlow: () => void,
  ) {
    this.#requestTimeoutMs = requestTimeoutMs;
    this.#message = message;
    this.#transit = transit;
    this.#claim = transit.claim({ onGranted: () => this.#resume(), onTooSlow });
  }

  /**
   * Reads the whole body. It rejects as soon as the body is known to exceed `bytesMax` or the node's memory, and then drops what still
   * comes. With `takesLongValue`, a body of more than 16 MiB is returned in pages.
   */
  async read(bytesMax: number, takesLongValue = false): Promise<Buffer | PagedString> {
    const message = this.#message;
    const announced = Number(message.headers["content-length"] ?? 0);
    const refused = this.#refusalOf(announced, bytesMax, `${announced}`);
    if (refused !== null) throw refused;
    const paged = new PagedString(announced);
    const chunks: Buffer[] = [];
    // A large body of a known length moves into one buffer, because thousands of retained chunks would fragment the allocator's heap.
    let whole: Buffer | null = null;
    let bytes = 0;
    await new Promise<void>((resolve, reject) => {
      const onData = (chunk: Buffer): void => {
        bytes += chunk.length;
        this.#claim.transferredBytes += chunk.length;
        const error = announced > 0 ? null : this.#refusalOf(bytes, bytesMax, `at least ${bytes}`);
        if (error !== null) {
          message.off("data", onData).resume();
          reject(error);
          return;
        }
        const expected = Math.max(announced, bytes);
        if (whole === null) chunks.push(chunk);
        else chunk.copy(whole, bytes - chunk.length);
        if (takesLongValue && expected > VALUE_BYTES_MAX)
          for (const each of chunks.splice(0)) paged.setBytes(paged.length, each);
        else if (announced > 0 && announced <= VALUE_BYTES_MAX && bytes > UNCLAIMED_BYTES_MAX)
          whole ??= Buffer.concat(chunks.splice(0), announced);
        if (!this.#claim.set(expected, true)) message.pause();
      };
      message.on("data", onData).on("end", resolve).on("error", reject);
      // The client may have gone while its user was checked.
      if (message.destroyed) reject(message.errored ?? new Error("the client has closed the connection"));
    });
    this.#claim.set(this.#claim.grantedBytes, false);
    if (!outlivesClient(this.#claim.waitedMs, this.#requestTimeoutMs)) await this.#expectClient();
    return paged.length > 0 ? paged : (whole ?? Buffer.concat(chunks.splice(0), bytes));
  }

  /** Ends the claim, when the body is no longer needed. */
  release(): void {
    this.#claim.release();
  }

  /** Rejects if the client has left. */
  async #expectClient(): Promise<void> {
    await new Promise<void>((resolve) => this.#transit.afterNextPoll(resolve));
    const { socket } = this.#message;
    if (socket.readable) return;
    socket.destroy();
    throw new CremaError("CREMA_CLOSED", "the client has closed the connection");
  }

  #resume(): void {
    this.#claim.set(this.#claim.grantedBytes, true);
    this.#message.resume();
  }

  #refusalOf(bytes: number, bytesMax: number, size: string): Error | null {
    if (bytes > bytesMax)
      return new HttpFailure(413, "TOO_LARGE", `the request body exceeds ${bytesMax} bytes: it has ${size}`);
    if (bytes <= VALUE_BYTES_MAX || bytes <= this.#transit.requestBytesMax) return null;
    return new CremaError(
      "CREMA_CAPACITY",
      `a request of ${size} bytes exceeds the memory limit of this node`,
    );
  }
}
