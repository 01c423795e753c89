/**
 * Events that programs may look for in a node's log, by the field `event`. These names are part of the released interface; the text of a line is not.
 */
export const EVENTS = {
  "cluster-founded": "This node has bootstrapped the cluster.",
  "cluster-joined": "This node has joined the cluster as a controller.",
  "controller-claimed": "This broker has won the controller election in ZooKeeper and loads the metadata.",
  "controller-elected": "This node has become the active controller.",
  "controller-resigned": "This node is no longer the active controller.",
  "voter-added": "An administrator has added a voter to the metadata quorum.",
  "voter-removed": "An administrator has removed a voter from the metadata quorum.",
  "voter-returned": "A voter whose disk was missing votes again, with a new disk or the old one.",
  "voter-disk-removed": "The lost disk of a voter was removed from the quorum, because its new disk has caught up.",
  "learner-added": "A node whose disk is not a voter follows the quorum as a learner.",
  "broker-registered": "A broker has registered with the controller. It stays fenced until it has caught up.",
  "broker-unfenced": "A broker has been unfenced: it serves clients and may lead partitions.",
  "broker-fenced": "A broker has lost its session and been fenced. Its partitions get other leaders where possible.",
  "broker-drained-of-leaders": "A broker that is shutting down no longer leads any partition.",
  "broker-disk-stalled": "The disk of a broker hangs, and leadership of its partitions has moved to other brokers.",
  "disk-full": "A log directory has reached its reserve: producers are refused, or other brokers lead in its place.",
  "disk-has-room": "A log directory that was full takes records again.",
  "disk-failed": "A log directory of this broker is offline. The broker goes on with the others.",
  "disk-replaced": "An empty disk has taken the place of a failed one, and its replicas are fetched again.",
  "deleted-under-pressure": "A segment was deleted before its time, because its disk is near the reserve.",
  "deletes-by-default": "The cluster deletes records under pressure because an earlier build stored that default.",
  "disk-pressure-remains": "A disk is near its reserve, and nothing may be deleted, or deleting has freed no room.",
  "broker-silent":
    "A broker has missed heartbeats, and leadership of its partitions has moved to other brokers. If it stays silent, it is fenced soon.",
  "broker-resumed":
    "A broker may lead partitions again: it is not shutting down after all, sends heartbeats again, or its disk has recovered.",
  "upgrade-complete": "All nodes run the new build. The cluster can be downgraded for another `undoMs` milliseconds.",
  "feature-level-raised": "The cluster has a new feature level: nodes of older builds can no longer join.",
  "zookeeper-session-expired": "The broker's ZooKeeper session has expired, and it registers again.",
  "leader-elected": "This broker has become leader of a partition, with the leader epoch in `epoch`.",
  "isr-shrank": "A replica has fallen behind and left the ISR of a partition.",
  "isr-grew": "A replica has caught up and joined the ISR of a partition.",
  "topic-created": "A topic was created.",
  "topic-deleted": "A topic was deleted.",
  "dead-letters-blocked":
    "Dead letters of a share group cannot be written. Their records are kept, and the partition's queue stops once its in-flight limit is reached.",
  "dead-letters-resumed": "Dead letters that were blocked are written again.",
  "access-denied": "A request was denied: its client is not authorized.",
  "access-denials-left-out": "This many more requests were denied within a second, and are not logged one by one.",
  "certificates-renewed": "Changed certificate files were loaded for new connections to `listener`.",
  "authentication-bypass":
    "The cluster authenticates clients, but `listener` accepts peers without credentials. `detail` has the fix.",
  "runtime-outdated": "This version of Node.js has known memory errors in HTTP/2. `use` is the release to upgrade to.",
  "node-ready": "The node serves clients.",
  "node-stopping": "The node is shutting down, and hands over its leadership first.",
  "node-failed": "The node terminates because of the fault in `reason` and `cause`.",
  "role-stopped": "The broker or the controller of the node, as `role` says, has shut down on request.",
  "event-loop-stalled":
    "A thread served nothing for `stalledMs`, at least 250 ms. `reason` and `detail` give the cause.",
  "memory-share-full":
    "The broker rejects requests that need more of the memory `share`. `detail` names the client responsible.",
  "role-halted": "The broker or the controller of the node has stopped because of the fault in `reason` and `cause`.",
} as const;

export type EventName = keyof typeof EVENTS;
