/**
 * Events that programs may look for in a node's log, by the field `event`. These names are part of the released
 * interface; the text of a line is not.
 */
export const EVENTS = {
  "cluster-founded": "This node has bootstrapped the cluster.",
  "cluster-joined": "This node has joined the cluster as a controller.",
  "controller-claimed": "This broker has won the controller election in ZooKeeper and is loading the metadata.",
  "controller-elected": "This node has become the active controller.",
  "controller-missing": "This broker has found that the controller's session with ZooKeeper has ended.",
  "controller-resigned": "This node is no longer the active controller.",
  "voter-added": "An administrator has added a voter to the metadata quorum.",
  "voter-removed": "An administrator has removed a voter from the metadata quorum.",
  "voter-returned": "A controller that lost its disk is a voter again, with either a new disk or the original disk.",
  "voter-disk-removed":
    "The directory id of a voter's lost disk was removed from the quorum, because the node has caught up on its new disk.",
  "learner-added":
    "A node whose metadata directory id is not in the voter set has joined the quorum as a non-voting learner.",
  "broker-registered": "A broker has registered with the controller. It stays fenced until it has caught up.",
  "broker-unfenced": "A broker has been unfenced: it serves clients and may lead partitions.",
  "broker-fenced":
    "A broker has lost its session and been fenced. New leaders are elected for its partitions if possible.",
  "broker-drained-of-leaders": "A broker that is shutting down no longer leads any partition.",
  "broker-disk-stalled":
    "A broker's disk is unresponsive, and leadership of its partitions has moved to other brokers.",
  "disk-full":
    "Free disk space in a log directory is below the reserve. Writes to its partitions are rejected, or their leadership moves to other brokers.",
  "disk-has-room": "A log directory that was full accepts writes again.",
  "disk-degraded":
    "A log directory's fsyncs are persistently much slower than those of other brokers. Its replicas give up leadership, and leave the ISR where enough others remain.",
  "disk-recovered": "A log directory that was slow has recovered, and its replicas rejoin the ISR.",
  "disk-failed": "A log directory of this broker is offline. The broker continues with its remaining log directories.",
  "scrub-completed":
    "The background scrub has read all logs. Logged for the first pass after startup, and then at most once a day.",
  "disk-replaced":
    "A failed disk was replaced with an empty disk, and its replicas are being fetched from their leaders.",
  "deleted-under-pressure": "A segment was deleted before its retention expired, because the disk is nearly full.",
  "disk-pressure-remains":
    "A disk is nearly full, and either no segment is eligible for deletion or deleting segments freed no disk space.",
  "broker-silent":
    "A broker has missed heartbeats, and leadership of its partitions has moved to other brokers. The broker will be fenced unless its heartbeats resume.",
  "broker-resumed":
    "A broker is eligible for partition leadership again, because its shutdown was cancelled, its heartbeats resumed, or its disk recovered.",
  "upgrade-complete": "All nodes run the new build. The cluster can be downgraded for another `undoMs` milliseconds.",
  "feature-level-raised": "The cluster has a new feature level: nodes of older builds can no longer join.",
  "zookeeper-session-expired": "The broker's ZooKeeper session has expired, and the broker is registering again.",
  "corruption-found": "A log has corrupt or missing records. They are not served until they have been repaired.",
  "corruption-repaired": "Corrupt or missing records were replaced with intact copies from the replicas in `sources`.",
  "leader-elected": "This broker has become leader of a partition, with the leader epoch in `epoch`.",
  "leader-resigned":
    "This broker has handed the leadership of a partition to another replica, because its disk is slow or no follower can connect to it.",
  "isr-shrank": "A replica has fallen behind and left the ISR of a partition.",
  "isr-grew": "A replica has caught up and joined the ISR of a partition.",
  "topic-created": "A topic was created.",
  "topic-deleted": "A topic was deleted.",
  "dead-letters-blocked":
    "A share group cannot write to its dead-letter topic. The affected records remain pending, and delivery from the partition stops once its in-flight limit is reached.",
  "dead-letters-resumed": "Writes to a dead-letter topic have resumed after being blocked.",
  "unsupported-version":
    "The client `clientId` was disconnected, because the broker does not support its `version` of the API in `request`. Logged once per hour for each client address and API.",
  audit: "`principal` requested an administrative change of `resource`, with the result in `outcome`.",
  "audit-suppressed": "`count` repeated or excess audit events of one client were not logged in the last minute.",
  "access-denied": "A request was denied: its client is not authorized.",
  "access-denials-left-out":
    "Reports the number of additional requests that were denied within one second and not logged individually.",
  "certificates-renewed": "Changed certificate files were loaded for new connections to `listener`.",
  "authentication-bypass":
    "The cluster authenticates clients, but `listener` accepts peers without credentials. `detail` explains how to secure the listener.",
  "sockets-untuned":
    "Socket buffers are not limited and connections are accepted one at a time, because the node does not run on 64-bit Linux or `koffi` is missing.",
  "runtime-outdated":
    "This version of Node.js is unsupported or has security bugs. `use` is the release to upgrade to.",
  "memory-limit":
    "The node's memory limit in `limitBytes`, its `source`, and the heap limit in `heapBytes`. `detail` explains how to raise a heap limit that is below half of the memory.",
  "node-ready": "The node is ready to serve clients.",
  "node-stopping": "The node has started a controlled shutdown, and transfers leadership before it exits.",
  "node-failed": "The node is exiting because of the fatal error in `reason` and `cause`.",
  "role-stopped": "The node's broker or controller, identified by `role`, has completed a requested shutdown.",
  "event-loop-stalled":
    "A thread's event loop was blocked for `stalledMs` milliseconds (at least 250). `reason` and `detail` give the cause.",
  "memory-share-full":
    "The memory budget named in `share` is exhausted, and the broker rejects requests that require more of it. `detail` identifies the responsible client.",
  "role-halted": "The node's broker or controller has stopped because of the fatal error in `reason` and `cause`.",
} as const;

export type EventName = keyof typeof EVENTS;
