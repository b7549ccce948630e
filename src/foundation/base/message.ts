/** A published message, in binary strings. All its subscribers on a node are given the same object. */
export interface Message {
  readonly kind: "channel" | "shard-channel";
  readonly channel: string;
  readonly text: string;
}
