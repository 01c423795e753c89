/** Parsing of zookeeper.connect values. */
import { expect, test } from "vitest";
import { readConnectString } from "../../../../src/controller/zookeeper/client/connect-string.js";

const at = (host: string, port = 2181) => ({ host, port });

test.each([
  ["zk1:2181", [at("zk1")], ""],
  ["zk1", [at("zk1")], ""],
  [" zk1:2182 , zk2 ,10.0.0.3:2183 ", [at("zk1", 2182), at("zk2"), at("10.0.0.3", 2183)], ""],
  ["zk1:2181,zk2:2181/kontiki/prod", [at("zk1"), at("zk2")], "/kontiki/prod"],
  ["zk1:2181/", [at("zk1")], ""],
  ["[::1]:2182,[fe80::1%eth0]/a", [at("::1", 2182), at("fe80::1%eth0")], "/a"],
])("%s is parsed", (text, servers, chroot) => {
  expect(readConnectString(text)).toEqual({ servers, chroot });
});

test.each([
  ["", 'no server is specified: write host:port, as in "zk1:2181,zk2:2181,zk3:2181/kontiki"'],
  ["zookeeper://zk1:2181/a", 'the value must not be a URL: write "zk1:2181/a"'],
  ["zk1:2181/a,zk2:2181/a", "the chroot must appear once, after the last server"],
  ["zk1:2181//a/b//", 'the chroot "//a/b//" ends with a slash: write "zk1:2181/a/b"'],
  ["zk1:2181//a", 'the chroot "//a" has two slashes in a row: write "zk1:2181/a"'],
  ["zk1:2181//", 'the chroot "//" ends with a slash: write "zk1:2181"'],
  ["zk1:2181/a/../b", 'the chroot "/a/../b" has a path component that consists only of dots: write "zk1:2181,'],
  ["/kontiki", "a server is missing"],
  ["zk1:2181,,zk2:2181", "a server is missing"],
  ["zk1:2181,", "a server is missing"],
  ["zk1:2181 zk2:2181", "contains a space: write commas between servers"],
  ["::1:2181", '"::1:2181" is an IPv6 address: write it in brackets, as in "[::1]:2181"'],
  ["zk1:", '"zk1:" has no port from 1 to 65535 after its colon: write "zk1:2181"'],
  ["zk1:0", "has no port from 1 to 65535"],
  ["zk1:65536", "has no port from 1 to 65535"],
  ["zk1:http", "has no port from 1 to 65535"],
  ["zk1]:2181", "is not a server: write host:port"],
  ["127.0.0.1;2181", '"127.0.0.1;2181" contains a character that is invalid in a host'],
  ["zk1\\kafka", "contains a character that is invalid in a host"],
  ["zk1:24181\\kafka", 'write "zk1:24181/kafka"'],
  ["zk1:24181kafka", 'write "zk1:24181/kafka"'],
  ['"zk1:2181/kafka"', 'write only "zk1:2181/kafka"'],
])("%s is rejected with a message that gives the expected format", (text, says) => {
  const read = readConnectString(text);
  expect("wrong" in read && read.wrong).toContain(says);
  expect("wrong" in read && read.wrong).toMatch(/write [^\n]*"[^"]+"$/);
});
