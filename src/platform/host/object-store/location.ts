/** Validates the location of an object store, without I/O. */
import { join, sep } from "node:path";
import { absolutePath, homePath } from "../process/args-env-stdio.js";
import { isKey } from "./keys-and-errors.js";

export const isBucketUrl = (url: string): boolean => /^\s*s3:\/\//i.test(url);

export const isBucketName = (name: string): boolean => /^[a-z\d][\w.-]{1,254}$/i.test(name);

/**
 * A mistyped URL must not create a directory named `s3:` in a short-lived container. A single letter is a Windows
 * drive.
 */
export const isDirectoryName = (url: string): boolean => !/^\s*($|[a-z][a-z\d+.-]+:[/\\]|s3(:|\/\/))/i.test(url);

/** A relative path starts at the working directory, which the nodes of a development cluster share. */
export const directoryOf = (url: string): string => absolutePath(homePath(url));

/** The result does not quote a malformed URL, which may contain a secret. */
export function locationProblem(url: string, logDirectories: readonly string[] = []): string | null {
  const expected =
    "expected s3://bucket/prefix or a directory, without quotes; specify the server in AWS_ENDPOINT_URL_S3, and credentials in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY";
  if (/^\s*["']|[?\p{Cc}]/u.test(url.trim())) return expected;
  if (isBucketUrl(url)) {
    const [, , bucket = "", ...names] = url.trim().split("/");
    return isBucketName(bucket) && names.every((name) => name === "" || isKey(name)) ? null : expected;
  }
  if (!isDirectoryName(url) || url.includes("://")) return expected;
  const directory = directoryOf(url);
  const outer = logDirectories.find((path) => join(directory, sep).startsWith(join(absolutePath(path), sep)));
  return outer === undefined
    ? null
    : `${directory} is inside the log directory ${outer}: choose a separate directory that all brokers share`;
}
