/**
 * Members list the protocols that they support, in order of preference; the group elects one that all have in common.
 * For consumers, protocols are assignors.
 */
import { assert } from "../../../platform/base/assert.js";
import { ProtocolError, Reader } from "../../../protocol/wire/message.js";
import { NO_BYTES, type Group, type Member, type Profile, type Protocol } from "./group.js";

/** Larger subscriptions are treated as unknown, because the decoded names would use many times the request's size. */
const TOPICS_MAX = 100_000;

type Members = Pick<Group, "common"> & { readonly members: ReadonlyMap<string, Member> };

/** Protocols that every member supports. They are cached, since each joining member is compared with them. */
function commonProtocols(group: Members): ReadonlySet<string> {
  return (group.common ??= findCommon(group));
}

function findCommon({ members }: Members): ReadonlySet<string> {
  let common: readonly string[] | null = null;
  for (const { profile } of members.values()) {
    const supports = (name: string) => profile.protocols.some((protocol) => protocol.name === name);
    common ??= profile.protocols.map(({ name }) => name);
    if (!common.every(supports)) common = common.filter(supports);
  }
  return new Set(common);
}

/** May a member with these protocols join the group? */
export function acceptsProtocols(
  group: Group,
  { protocolType, protocols }: { readonly protocolType: string; readonly protocols: readonly Protocol[] },
): boolean {
  if (group.members.size === 0) return protocolType !== "" && protocols.length > 0;
  if (group.current.protocolType !== protocolType) return false;
  const common = commonProtocols(group);
  return protocols.some((protocol) => common.has(protocol.name));
}

/** Asserts that the cached common protocols are correct. */
export function checkCommon(group: Group): void {
  const { common } = group;
  if (common === null) return;
  const found = findCommon(group);
  const same = found.size === common.size && [...found].every((name) => common.has(name));
  assert(same, `group ${group.id}: the cached common protocols are right`);
}

/**
 * Each member votes for its preferred protocol among those that all members support. The protocol with the most votes
 * wins, and ties go to the earlier candidate.
 */
export function electProtocol(group: Members): string {
  const common = commonProtocols(group);
  const votes = new Map<string, number>();
  for (const { profile } of group.members.values()) {
    const choice = profile.protocols.find((protocol) => common.has(protocol.name));
    assert(choice !== undefined, "every member supports a common protocol");
    votes.set(choice.name, (votes.get(choice.name) ?? 0) + 1);
  }
  let best: { readonly name: string; readonly votes: number } | null = null;
  for (const [name, count] of votes) if (best === null || count > best.votes) best = { name, votes: count };
  assert(best !== null, "a protocol is elected by members");
  return best.name;
}

export function metadataOf({ protocols }: Profile, protocolName: string | null): Uint8Array {
  return protocols.find((protocol) => protocol.name === protocolName)?.metadata ?? NO_BYTES;
}

export function sameNames(a: readonly Protocol[], b: readonly Protocol[]): boolean {
  return a.length === b.length && a.every((protocol, i) => protocol.name === b[i]?.name);
}

export function sameProtocols(a: readonly Protocol[], b: readonly Protocol[]): boolean {
  return (
    sameNames(a, b) && a.every((protocol, i) => Buffer.compare(protocol.metadata, b[i]?.metadata ?? NO_BYTES) === 0)
  );
}

/** The topics that the group's consumers subscribe to, by the metadata of the elected protocol; null if unknown. */
export function topicsOf({ current: { protocolType, protocol }, members }: Group): ReadonlySet<string> | null {
  if (protocolType !== "consumer" || protocol === null || members.size === 0) return null;
  const topics = new Set<string>();
  for (const { profile } of members.values()) {
    const wanted = subscribedTopics(metadataOf(profile, protocol));
    if (wanted === null) return null; // a custom format: the topics are unknown
    for (const topic of wanted) topics.add(topic);
    if (topics.size > TOPICS_MAX) return null;
  }
  return topics;
}

/**
 * Reads the topics of a ConsumerProtocolSubscription, the only part of a classic consumer's metadata that the broker
 * uses. Returns null if it is not a subscription. Versions differ only in what follows the topics.
 */
export function subscribedTopics(metadata: Uint8Array): readonly string[] | null {
  try {
    const reader = new Reader(metadata);
    if (reader.int16() < 0) return null;
    const count = reader.int32();
    if (count < 0 || count > TOPICS_MAX || count * 2 > reader.remaining) return null;
    const topics: string[] = [];
    for (let i = 0; i < count; i++) topics.push(reader.text(reader.int16()));
    return topics;
  } catch (error) {
    if (error instanceof ProtocolError) return null;
    throw error;
  }
}
