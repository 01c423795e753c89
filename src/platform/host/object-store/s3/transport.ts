/** HTTP helpers shared by the S3 and STS clients. */
import type { Http, HttpRequest, HttpResponse } from "../../http/client.js";
import { notS3, transportFault } from "./errors.js";

/** The client's external dependencies. */
export interface Surroundings {
  readonly http: Http;
  wallMs(): number;
  sleep(delayMs: number): Promise<void>;
  /** Shows a status message to the user. */
  note(text: string): void;
}

/** Large enough for a listing of 1,000 escaped keys of maximum length. */
const TEXT_MAX_BYTES = 16 * 1024 * 1024;

/** @throws S3Fault */
export function send(http: Http, request: HttpRequest): Promise<HttpResponse> {
  return http.send(request).catch((error: unknown) => Promise.reject(transportFault(error, request.origin)));
}

/** @throws S3Fault */
export async function* chunksOf(response: HttpResponse, origin: string): AsyncIterable<Uint8Array> {
  try {
    yield* response.body;
  } catch (error) {
    throw transportFault(error, origin);
  }
}

/** @throws S3Fault */
export async function readText(response: HttpResponse, origin: string): Promise<string> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of chunksOf(response, origin)) {
    chunks.push(chunk);
    bytes += chunk.length;
    if (bytes > TEXT_MAX_BYTES) throw notS3(origin, `more than ${TEXT_MAX_BYTES} bytes`);
  }
  return Buffer.concat(chunks).toString();
}
