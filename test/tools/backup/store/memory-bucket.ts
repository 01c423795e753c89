/** A bucket in memory, on loopback, with the settings that buckets have at Amazon, Google and Backblaze. */
import { once } from "node:events";
import { createServer, type IncomingMessage, type OutgoingHttpHeaders } from "node:http";
import type { AddressInfo } from "node:net";
import { onTestFinished } from "vitest";
import { openBucket } from "../../../../src/tools/backup/store/s3/bucket-store.js";

interface Stored {
  readonly body: Buffer;
  readonly atMs: number;
  storageClass: string;
  isArchived: boolean;
}

type Reply = readonly [status: number, body: string | Buffer, headers?: OutgoingHttpHeaders];

const error = (status: number, code: string): Reply => [status, `<Error><Code>${code}</Code></Error>`];

export async function memoryBucket({ isWriteOnce = false, isVersioned = false, wallMs = Date.now } = {}) {
  const objects = new Map<string, Stored>();
  /** The keys of unfinished multipart uploads, which are all reported as old. */
  const uploads = new Set<string>();
  const asked: string[] = [];
  const reply = ({ method, url = "" }: IncomingMessage, body: Buffer): Reply => {
    const { pathname, searchParams: query } = new URL(url, "http://bucket");
    const key = decodeURIComponent(pathname.slice("/shop/".length));
    const found = objects.get(key);
    asked.push(`${method} ${key}`);
    if (query.has("uploadId")) return [uploads.delete(key) ? 204 : 404, ""];
    if (query.has("uploads")) {
      const all = [...uploads].map((one) => `<Upload><Key>${one}</Key><Initiated>2020-01-01</Initiated></Upload>`);
      return [200, `<ListMultipartUploadsResult>${all.join("")}</ListMultipartUploadsResult>`];
    }
    if (key === "") {
      const all = [...objects].map(
        ([name, one]) =>
          `<Contents><Key>${name}</Key><Size>${one.body.length}</Size><LastModified>${new Date(one.atMs).toISOString()}</LastModified><StorageClass>${one.storageClass}</StorageClass></Contents>`,
      );
      return [200, `<ListBucketResult>${all.join("")}</ListBucketResult>`];
    }
    if (method === "PUT" || method === "DELETE") {
      if (isWriteOnce && found !== undefined) return error(403, "RetentionPolicyNotMet");
      if (method === "DELETE") objects.delete(key);
      else objects.set(key, { body, atMs: wallMs(), storageClass: "STANDARD", isArchived: false });
      return [200, "", { "x-amz-version-id": isVersioned ? "v1" : "null" }];
    }
    if (found === undefined) return error(404, "NoSuchKey");
    if (method === "HEAD") return [200, "", found.isArchived ? { "x-amz-archive-status": "ARCHIVE_ACCESS" } : {}];
    return found.isArchived ? error(403, "InvalidObjectState") : [200, found.body];
  };
  const server = createServer((request, response) => {
    void request.toArray().then((parts) => {
      const [status, body, headers] = reply(request, Buffer.concat(parts));
      response.writeHead(status, { etag: '"1"', ...headers }).end(body);
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close().closeAllConnections());
  const keys = { AWS_ACCESS_KEY_ID: "id", AWS_SECRET_ACCESS_KEY: "secret" };
  const s3Endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return {
    objects,
    uploads,
    asked,
    keys,
    s3Endpoint,
    /** Opens a new store, as each command does. */
    open: () => openBucket("s3://shop", { s3Endpoint }, keys, { wallMs }),
    /** Changes the storage class of objects, as a lifecycle rule does. */
    move(prefix: string, storageClass: string, isArchived = true) {
      for (const [key, one] of objects) if (key.startsWith(prefix)) Object.assign(one, { storageClass, isArchived });
    },
  };
}
