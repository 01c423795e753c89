/** Of a client, over all of its connections. */
export class Counters {
  requests = 0;
  /** Of those requests. */
  writes = 0;
  pings = 0;
  sentBytes = 0;
  receivedBytes = 0;
  events = 0;
  reconnects = 0;
}
