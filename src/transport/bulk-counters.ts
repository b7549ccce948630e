/** What happened in the bulk streams of a node. Each number only grows. */
export interface BulkCounters {
  /** Of pieces, those that had to be sent again included. */
  bytesSent: number;
  bytesReceived: number;
  /** Streams of this node that went on over another connection, each time. */
  resumed: number;
}
