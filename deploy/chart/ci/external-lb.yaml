# External clients reach each broker by its own name; external-dns creates the names.
listeners:
  external:
    enabled: true
    hostTemplate: b{id}.kafka.example.com
    trafficPolicy: Local
    annotationsTemplate: {external-dns.alpha.kubernetes.io/hostname: "b{id}.kafka.example.com"}
service:
  loadBalancerSourceRanges: [203.0.113.0/24]
