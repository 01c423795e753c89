/** The version of this program, also in its ApiVersions requests. */
export const VERSION = "0.5.0";
