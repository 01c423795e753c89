# The schema registry on one node, beside the console.
controller: {replicas: 1}
console: {enabled: true}
schemas: {enabled: true}
