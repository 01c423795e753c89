# The console on one node, without changes.
controller: {replicas: 1}
console: {enabled: true, changes: false}
