/** Length-prefixed frames over TCP. Each connection reuses one read buffer and one write buffer. */
import net from "node:net";

/** Larger than any frame. Pages that are never touched cost nothing. */
const BUFFER_BYTES = 4 << 20;

/** The fields of a frame, which is valid until its handler returns. */
class Reader {
  constructor(buffer, at) {
    this.buffer = buffer;
    this.at = at;
  }
  skip(bytes) {
    return (this.at += bytes) - bytes;
  }
  i8() {
    return this.buffer[this.skip(1)];
  }
  i16() {
    return this.buffer.readInt16BE(this.skip(2));
  }
  i32() {
    return this.buffer.readInt32BE(this.skip(4));
  }
  i64() {
    return this.i32() * 2 ** 32 + (this.i32() >>> 0);
  }
  string() {
    const length = Math.max(0, this.i16());
    return this.buffer.latin1Slice(this.skip(length), this.at);
  }
  bytes() {
    return this.buffer.subarray(this.skip(this.i32()), this.at);
  }

  array(item) {
    const items = [];
    for (let left = this.i32(); left > 0; left--) items.push(item());
    return items;
  }
}

export class Link {
  #inbox = Buffer.allocUnsafeSlow(BUFFER_BYTES);
  #filled = 0;
  #frameAt = 0;
  out = Buffer.allocUnsafeSlow(BUFFER_BYTES);
  at = 0;
  onFrame = null;

  /** @param open creates the socket with these `onread` options */
  constructor(open) {
    this.socket = open({ buffer: () => this.#inbox.subarray(this.#filled), callback: (bytes) => this.#read(bytes) });
    this.socket.setNoDelay(true).on("error", () => {}); // A close event follows.
  }

  #read(bytes) {
    this.#filled += bytes;
    let at = 0;
    for (let end; at + 4 <= this.#filled && (end = at + 4 + this.#inbox.readUInt32BE(at)) <= this.#filled; at = end) {
      this.onFrame(new Reader(this.#inbox, at + 4));
    }
    if (at > 0 && at < this.#filled) this.#inbox.copyWithin(0, at, this.#filled);
    this.#filled -= at;
  }

  begin() {
    // A buffer that is still being sent cannot be reused.
    if (this.at === 0 && this.socket.writableLength > 0) this.out = Buffer.allocUnsafeSlow(BUFFER_BYTES);
    this.#frameAt = this.at;
    return this.i32(0);
  }

  i8(value) {
    this.out[this.at++] = value;
    return this;
  }
  i16(value) {
    this.at = this.out.writeInt16BE(value, this.at);
    return this;
  }
  i32(value) {
    this.at = this.out.writeInt32BE(value, this.at);
    return this;
  }
  i64(value) {
    return this.i32(Math.floor(value / 2 ** 32)).i32(value | 0);
  }
  string(text) {
    this.i16(text.length);
    this.at += this.out.latin1Write(text, this.at);
    return this;
  }
  array(items, item) {
    this.i32(items.length);
    items.forEach(item);
    return this;
  }
  end() {
    this.out.writeInt32BE(this.at - this.#frameAt - 4, this.#frameAt);
    return this;
  }

  /** Sends all complete frames with one system call. */
  flush() {
    if (this.at > 0) this.socket.write(this.out.subarray(0, this.at));
    this.at = 0;
  }
}

/** Only new sockets accept `onread`, so an accepted socket's handle is moved to a new one. */
export function listen(port, onLink) {
  net
    .createServer({ pauseOnConnect: true }, (accepted) => {
      const handle = accepted._handle;
      accepted._handle = null;
      onLink(new Link((onread) => new net.Socket({ handle, onread })));
    })
    .listen(port, "127.0.0.1");
}

/** Retries until the peer listens. */
export function connect(port, onLink) {
  const link = new Link((onread) => net.connect({ port, host: "127.0.0.1", onread }));
  const retry = () => setTimeout(connect, 50, port, onLink);
  link.socket.once("error", retry).once("connect", () => {
    link.socket.off("error", retry);
    onLink(link);
  });
}
