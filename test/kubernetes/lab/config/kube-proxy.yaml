apiVersion: kubeproxy.config.k8s.io/v1alpha1
kind: KubeProxyConfiguration
mode: nftables
clientConnection: { kubeconfig: "@STATE@/pki/kube-proxy.kubeconfig" }
clusterCIDR: "@CLUSTER_CIDR@"
detectLocalMode: ClusterCIDR
bindAddress: "@IP@"
healthzBindAddress: "@IP@:10256"
metricsBindAddress: 127.0.0.1:10249
conntrack: { maxPerCore: 0 }
hostnameOverride: "@NAME@"
nodePortAddresses: ["@IP@/32"]
