apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
address: "@IP@"
authentication:
  anonymous: { enabled: false }
  webhook: { enabled: true }
  x509: { clientCAFile: "@STATE@/pki/ca.crt" }
authorization: { mode: Webhook }
cgroupDriver: cgroupfs
cgroupRoot: "@CGROUP@"
failCgroupV1: false
failSwapOn: false
containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
clusterDNS: ["@DNS_IP@"]
clusterDomain: cluster.local
resolvConf: /etc/resolv.conf
maxPods: 60
# The kubepods cgroup limits the pods to the memory that is not reserved.
systemReserved: { memory: "@RESERVED@" }
enforceNodeAllocatable: [pods]
evictionHard: { memory.available: "100Mi", nodefs.available: "10%", imagefs.available: "10%", nodefs.inodesFree: "5%" }
evictionPressureTransitionPeriod: 30s
