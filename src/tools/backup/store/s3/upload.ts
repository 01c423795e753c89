/** Writes an object with a single PUT or a multipart upload. Every request can be retried. */
import { toHex } from "../../../../platform/base/bytes.js";
import { SYSTEM_RANDOM } from "../../../../platform/host/random.js";
import { StoreError } from "../store.js";
import type { S3Client, S3Request } from "../../../../platform/host/object-store/s3/client.js";
import { notS3, S3Fault } from "../../../../platform/host/object-store/s3/errors.js";
import { escaped, textOf } from "../../../../platform/host/object-store/s3/xml.js";

/** An upload holds two parts in memory: one is filled while the other is sent. */
export const PART_BYTES = 16 * 1024 * 1024;
/** S3's limit on the number of parts, which allows objects of 156 GiB. */
const PARTS_MAX = 10_000;
const FIRST_BUFFER_BYTES = 256 * 1024;
/** A metadata header that identifies this upload's object if the CompleteMultipartUpload response is lost. */
const MARK = "x-amz-meta-kontiki-upload";

export class Upload {
  readonly #mark = toHex(SYSTEM_RANDOM.bytes(16));

  /** @param what describes the operation in error messages */
  constructor(
    private readonly client: S3Client,
    private readonly key: string,
    private readonly what: string,
  ) {}

  async run(content: Uint8Array | AsyncIterable<Uint8Array>, partBytes: number): Promise<void> {
    if (Symbol.asyncIterator in content) await this.#send(content, partBytes);
    else if (content.length > 2 * partBytes) await this.#send([content], partBytes);
    else await this.#put({ body: content }); // avoids copying the content
  }

  async #send(content: Iterable<Uint8Array> | AsyncIterable<Uint8Array>, partBytes: number): Promise<void> {
    let uploadId: string | null = null;
    const etags: Promise<string>[] = [];
    try {
      for await (const { body, isLast } of partsOf(content, partBytes)) {
        if (isLast && uploadId === null) return void (await this.#put({ body }));
        uploadId ??= await this.#create();
        await etags.at(-1);
        if (etags.length === PARTS_MAX)
          throw new StoreError("too-large", `cannot ${this.what}: the object exceeds ${PARTS_MAX * partBytes} bytes`);
        const etag = this.#put({ body, query: { uploadId, partNumber: String(etags.length + 1) } });
        etag.catch(() => undefined); // awaited once the next part is filled
        etags.push(etag);
      }
      await this.#complete(uploadId ?? "", await Promise.all(etags));
    } catch (error) {
      await Promise.allSettled(etags);
      // Try the abort only once, because `removeUnfinished` cleans up any remaining parts.
      if (uploadId !== null) await abortUpload(this.client, this.key, uploadId).catch(() => undefined);
      throw error;
    }
  }

  /** @returns the ETag */
  #put(request: Pick<S3Request, "body" | "query">): Promise<string> {
    return this.client.retrying(this.what, async () => {
      const etag = (await this.client.headers(this.#request("PUT", request))).header("etag");
      if (etag === null) throw notS3(this.client.origin, "no ETag");
      return etag;
    });
  }

  #create(): Promise<string> {
    const request = this.#request("POST", { query: { uploads: "" }, headers: { [MARK]: this.#mark } });
    return this.client.retrying(this.what, async () => {
      const uploadId = textOf(await this.client.xml(request, "InitiateMultipartUploadResult"), "UploadId");
      if (uploadId === "") throw notS3(this.client.origin, "no UploadId");
      return uploadId;
    });
  }

  #complete(uploadId: string, etags: readonly string[]): Promise<void> {
    const parts = etags.map((etag, i) => `<Part><PartNumber>${i + 1}</PartNumber><ETag>${escaped(etag)}</ETag></Part>`);
    const body = Buffer.from(`<CompleteMultipartUpload>${parts.join("")}</CompleteMultipartUpload>`);
    const request = this.#request("POST", {
      query: { uploadId },
      headers: { "content-type": "application/xml" },
      body,
    });
    return this.client.retrying(this.what, async () => {
      try {
        await this.client.xml(request, "CompleteMultipartUploadResult");
      } catch (error) {
        if (!(error instanceof S3Fault && error.code === "NoSuchUpload" && (await this.#isStored()))) throw error;
      }
    });
  }

  async #isStored(): Promise<boolean> {
    try {
      const { header } = await this.client.headers({ method: "HEAD", key: this.key, permission: "s3:GetObject" });
      return header(MARK) === this.#mark;
    } catch (error) {
      if (error instanceof S3Fault && error.retry === "no") return false;
      throw error;
    }
  }

  #request(method: "PUT" | "POST", rest: Pick<S3Request, "body" | "query" | "headers">): S3Request {
    return { method, key: this.key, permission: "s3:PutObject", ...rest };
  }
}

/** One attempt. @throws S3Fault */
export async function abortUpload(client: S3Client, key: string, uploadId: string): Promise<void> {
  try {
    await client.headers({ method: "DELETE", key, query: { uploadId }, permission: "s3:AbortMultipartUpload" });
  } catch (error) {
    if (!(error instanceof S3Fault && error.code === "NoSuchUpload")) throw error;
  }
}

/** Copies the content into parts of `partBytes`. The last part may be smaller, and is empty only if the content is. */
async function* partsOf(content: Iterable<Uint8Array> | AsyncIterable<Uint8Array>, partBytes: number) {
  let part = Buffer.allocUnsafeSlow(Math.min(partBytes, FIRST_BUFFER_BYTES));
  let filled = 0;
  for await (const chunk of content) {
    for (let position = 0; position < chunk.length;) {
      if (filled === partBytes) {
        yield { body: part, isLast: false };
        [part, filled] = [Buffer.allocUnsafeSlow(partBytes), 0];
      } else if (filled === part.length) {
        const small = part;
        part = Buffer.allocUnsafeSlow(partBytes);
        part.set(small);
      }
      const piece = chunk.subarray(position, position + part.length - filled);
      part.set(piece, filled);
      filled += piece.length;
      position += piece.length;
    }
  }
  yield { body: part.subarray(0, filled), isLast: true };
}
