/**
 * Which release each member runs, for people. A program says it in every handshake; of one that this node never spoke to,
 * gossip tells what it can speak, and with that how old it is at most.
 */

import { firstRelease } from "../../foundation/base/cluster-version.ts";
import type { BootNonce, NodeId } from "../../foundation/base/ids.ts";
import { MEMBERS_MAX } from "../../foundation/base/limits.ts";
import type { MemberMeta } from "../../network/swim/member.ts";
import type { Identity } from "../../network/transport/format/handshake-codec.ts";

export class MemberReleases {
  /** By node, the latest met last. What a process runs never changes. */
  readonly #met = new Map<NodeId, { readonly boot: BootNonce; readonly release: string }>();

  /** `remote` has shaken hands. `release` is empty where its program does not say it. */
  met({ node, boot }: Identity, release: string): void {
    if (release === "") return;
    this.#met.delete(node);
    this.#met.set(node, { boot, release });
    if (this.#met.size <= MEMBERS_MAX) return;
    const [oldest] = this.#met.keys();
    if (oldest !== undefined) this.#met.delete(oldest);
  }

  /** "0.9.0"; "0.9.0+" for that or a newer one; null for a process that gossip does not know. */
  of(meta: MemberMeta | undefined): string | null {
    if (meta === undefined) return null;
    const met = this.#met.get(meta.id);
    if (met?.boot === meta.nonce) return met.release;
    return `${firstRelease(meta.protocolMax)}+`;
  }
}
