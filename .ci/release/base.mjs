/** The image's lowest layer: the packages and files of distroless/cc-debian12, with Debian's own updates. deploy/Dockerfile builds on its successor. */
import { file, folder, sorted } from "./entries.mjs";

export const DEBIAN = { version: 12, codename: "bookworm" };

export const BASE_PACKAGES = [
  ...["base-files", "ca-certificates", "media-types", "netbase", "tzdata"],
  ...["gcc-12-base", "libc6", "libgcc-s1", "libgomp1", "libssl3", "libstdc++6"],
];

const CERTIFICATES = "etc/ssl/certs/ca-certificates.crt";
export const BASE_ENV = [`SSL_CERT_FILE=/${CERTIFICATES}`];

const lines = (...all) => all.map((line) => `${line}\n`).join("");
const isCopyright = (path) => /^usr\/share\/doc\/[^/]+(\/copyright)?$/.test(path);
const isManual = (path) => /^usr\/share\/(doc|man|info|lintian)\//.test(path) && !isCopyright(path);

/** Where scanners look for the packages of an image without dpkg. */
export const statusOf = ({ name, control }) => file(`var/lib/dpkg/status.d/${name}`, control);

/** @param {{ name: string, control: string, entries: object[] }[]} packages those of BASE_PACKAGES */
export function baseEntries(packages) {
  return sorted([
    ...packages.flatMap(({ name, entries }) => (name === "ca-certificates" ? bundled(entries) : entries)),
    ...packages.map(statusOf),
    file(
      "etc/passwd",
      lines(
        "root:x:0:0:root:/root:/sbin/nologin",
        "nobody:x:65534:65534:nobody:/nonexistent:/sbin/nologin",
        "nonroot:x:65532:65532:nonroot:/home/nonroot:/sbin/nologin",
      ),
    ),
    file("etc/group", lines("root:x:0:", "nobody:x:65534:", "tty:x:5:", "staff:x:50:", "nonroot:x:65532:")),
    file("etc/nsswitch.conf", lines("passwd: files", "group: files", "hosts: files dns", "services: files")),
    folder("home/nonroot", 0o700, 65532),
  ]).filter(({ path }) => !isManual(path));
}

/** The one file that the package's installation would make of its certificates. */
function bundled(entries) {
  const certificates = sorted(entries).filter(({ path }) => /^usr\/share\/ca-certificates\/.*\.crt$/.test(path));
  const bundle = lines(...certificates.map(({ content }) => content.toString().trimEnd()));
  return [file(CERTIFICATES, bundle), ...entries.filter(({ path }) => isCopyright(path))];
}
