/** The first byte of every frame between nodes. A number never gets a second meaning. */

/** Raft messages. They may be dropped, because Raft repeats them. */
export const FRAME_RAFT = 1;
/** Forwarded client requests. */
export const FRAME_REQUESTS = 2;
/** Answers to them, on the same channel. */
export const FRAME_RESPONSES = 3;
/** A control-plane call. */
export const FRAME_CALL = 4;
/** Its answer, on the same channel. */
export const FRAME_CALL_RESULT = 5;
/** Asks for a sign of life. Answered by {@link FRAME_PONG} at once. */
export const FRAME_PING = 6;
export const FRAME_PONG = 7;
/** Change streams. */
export const FRAME_WATCH = 8;
/** The sender closes this link on purpose, so its silence afterwards is no sign of death. */
export const FRAME_GOODBYE = 9;
/** Messages of clients to each other, and who listens to what. */
export const FRAME_MESSAGES = 10;
/** Writes of eventual keyspaces, and the repair of what was missed. */
export const FRAME_EVENTUAL = 11;
/** Requests the confirmation of linearizable reads at the sender's replica. */
export const FRAME_CONFIRM_READ = 12;
/** Its response, on the same channel. */
export const FRAME_READ_CONFIRMED = 13;

/** The first frame of a connection, from the side that opened it. */
export const FRAME_HELLO = 16;
/** Accepts a hello. */
export const FRAME_WELCOME = 17;
/** Refuses a hello, with the reason. The connection is closed afterwards. */
export const FRAME_REFUSAL = 18;

/** Opens a bulk stream: its number, whether it continues from an earlier connection, and its header. */
export const FRAME_BULK_OPEN = 32;
/** The receiver accepts it, and says how many of its bytes it has taken in. */
export const FRAME_BULK_ACCEPTED = 33;
/** A piece of the stream. */
export const FRAME_BULK_DATA = 34;
/** The receiver has taken in this many bytes, and the sender may send a window more. */
export const FRAME_BULK_CREDIT = 35;
/** The sender has sent everything: this many bytes. */
export const FRAME_BULK_FINISH = 36;
/** The receiver's result, which ends a successful stream. */
export const FRAME_BULK_RESULT = 37;
/** Either side gives up or refuses a stream, with the reason. */
export const FRAME_BULK_ABORT = 38;

/** The first frame on a connection of purpose `relay`: the node at which the tunnel ends. */
export const FRAME_TUNNEL_OPEN = 48;
/** Bytes of the relayed connection. */
export const FRAME_TUNNEL_DATA = 49;
/** The other end of the tunnel may send this many bytes more. */
export const FRAME_TUNNEL_CREDIT = 50;
