/**
 * An OCI image layout. Its one tag names an index of an image for each processor, and of an attestation with the SBOM of each, as BuildKit attaches them.
 *
 * @see OCI Image Format Specification 1.1: image-layout, image-index, manifest, config; in-toto Statement v0.1
 */
import { file, sha256, sorted, withParents } from "./entries.mjs";

const INDEX = "application/vnd.oci.image.index.v1+json";
const MANIFEST = "application/vnd.oci.image.manifest.v1+json";
const CONFIG = "application/vnd.oci.image.config.v1+json";
const LAYER = "application/vnd.oci.image.layer.v1.tar+gzip";
const SPDX = "https://spdx.dev/Document";

/**
 * @param release `{ name, version, description, license, commit: { id, time } }`
 * @param images  `{ arch, config, sbom, layers: { comment, diffId, gzipped }[] }`; a diffId is the SHA-256 of the plain tar
 * @returns the layout's files, and the digest that a registry will give the tag
 */
export function layout(release, images) {
  const blobs = [];
  const put = (mediaType, value) => {
    const content = Buffer.isBuffer(value) ? value : Buffer.from(JSON.stringify(value));
    const hash = sha256(content);
    blobs.push(file(`blobs/sha256/${hash}`, content));
    return { mediaType, digest: `sha256:${hash}`, size: content.length };
  };
  const runnable = images.map((image) => putImage(put, release, image));
  const attestations = images.map(({ sbom }, i) => putAttestation(put, release, runnable[i], sbom));
  const manifests = [...runnable, ...attestations];
  const index = put(INDEX, { schemaVersion: 2, mediaType: INDEX, manifests, annotations: labels(release) });
  const annotations = {
    "org.opencontainers.image.ref.name": release.version,
    "io.containerd.image.name": loadedName(release),
  };
  const top = { schemaVersion: 2, mediaType: INDEX, manifests: [{ ...index, annotations }] };
  const files = [file("oci-layout", '{"imageLayoutVersion":"1.0.0"}'), file("index.json", JSON.stringify(top))];
  return { files: sorted([...files, ...blobs]), digest: index.digest };
}

/**
 * The files of an archive for `docker load`. Docker's classic image store reads neither an OCI layout nor a tag with
 * several platforms.
 */
export function dockerArchive(release, image) {
  const blob = (content) => file(`blobs/sha256/${sha256(content)}`, content);
  const config = blob(JSON.stringify(configOf(release, image)));
  const layers = image.layers.map(({ gzipped }) => blob(gzipped));
  const manifest = { Config: config.path, RepoTags: [loadedName(release)], Layers: layers.map(({ path }) => path) };
  return withParents([file("manifest.json", JSON.stringify([manifest])), config, ...layers]);
}

const loadedName = ({ name, version }) => `docker.io/library/${name}:${version}`;
const platformOf = ({ arch }) => ({ architecture: arch, os: "linux" });

function configOf(release, image) {
  const { config, layers } = image;
  const created = release.commit.time;
  return {
    created,
    ...platformOf(image),
    config: { ...config, Labels: { ...labels(release), ...config.Labels } },
    rootfs: { type: "layers", diff_ids: layers.map(({ diffId }) => `sha256:${diffId}`) },
    history: layers.map(({ comment }) => ({ created, created_by: comment })),
  };
}

function putImage(put, release, image) {
  const config = put(CONFIG, configOf(release, image));
  const layers = image.layers.map(({ gzipped }) => put(LAYER, gzipped));
  return { ...put(MANIFEST, { schemaVersion: 2, mediaType: MANIFEST, config, layers }), platform: platformOf(image) };
}

/** No runtime chooses the platform "unknown", and whoever copies the index copies this too. */
function putAttestation(put, { name, version }, image, sbom) {
  const platform = { architecture: "unknown", os: "unknown" };
  const subject = {
    name: `pkg:docker/${name}@${version}?platform=linux%2F${image.platform.architecture}`,
    digest: { sha256: image.digest.slice("sha256:".length) },
  };
  const statement = {
    _type: "https://in-toto.io/Statement/v0.1",
    predicateType: SPDX,
    subject: [subject],
    predicate: sbom,
  };
  const layer = {
    ...put("application/vnd.in-toto+json", statement),
    annotations: { "in-toto.io/predicate-type": SPDX },
  };
  const config = put(CONFIG, { ...platform, config: {}, rootfs: { type: "layers", diff_ids: [layer.digest] } });
  return {
    ...put(MANIFEST, { schemaVersion: 2, mediaType: MANIFEST, config, layers: [layer] }),
    platform,
    annotations: { "vnd.docker.reference.type": "attestation-manifest", "vnd.docker.reference.digest": image.digest },
  };
}

function labels({ name, version, description, license, commit }) {
  const all = { title: name, description, version, licenses: license, revision: commit.id, created: commit.time };
  return Object.fromEntries(Object.entries(all).map(([key, value]) => [`org.opencontainers.image.${key}`, value]));
}
