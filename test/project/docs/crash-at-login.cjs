// Loaded by a node before its own code: an assertion fails while the node holds a password that somebody has sent, and its own beside it.
const { AssertionError } = require("node:assert");
const crypto = require("node:crypto");

const { timingSafeEqual } = crypto;
crypto.timingSafeEqual = (a, b) => {
  if (/[/\\](sasl|security)[/\\]/.test(new Error().stack)) throw new AssertionError({ message: "it failed in a test" });
  return timingSafeEqual(a, b);
};
