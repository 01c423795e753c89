/**
 * Imported first by the package's entry points. In Jest's jsdom environment our dependencies resolve to their builds
 * for browsers, and fail with errors that explain nothing.
 */
const { navigator } = globalThis as { readonly navigator?: { readonly userAgent?: string } };

if (process.env["JEST_WORKER_ID"] !== undefined && navigator?.userAgent?.includes("jsdom") === true)
  throw new Error(
    "kontiki does not run in Jest's jsdom environment: begin this test file with the comment /** @jest-environment node */",
  );

export {}; // a module, so that `navigator` is not declared in the programs of users
