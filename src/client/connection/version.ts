/** Kontiki's version, which ApiVersions requests also report. */
export const VERSION = "0.5.0";
