/** Kontiki's version, which ApiVersions requests also report. */
export const VERSION = "0.7.0";
