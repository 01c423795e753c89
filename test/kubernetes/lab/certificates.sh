# Creates the lab's CA, and a key, certificate and kubeconfig for each component.

NEW_KEY=(-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes)

issue() { # NAME SUBJECT [ALTERNATIVE_NAMES]
  openssl req -new "${NEW_KEY[@]}" -keyout "$1.key" -subj "$2" 2>/dev/null |
    openssl x509 -req -CA ca.crt -CAkey ca.key -CAcreateserial -days 365 -out "$1.crt" \
      -extfile <(printf '%s\n' extendedKeyUsage=clientAuth,serverAuth "${3:+subjectAltName=$3}") 2>/dev/null
  cat >"$1.kubeconfig" <<END
apiVersion: v1
kind: Config
clusters: [{name: lab, cluster: {server: "https://$API", certificate-authority: "$PWD/ca.crt"}}]
users: [{name: $1, user: {client-certificate: "$PWD/$1.crt", client-key: "$PWD/$1.key"}}]
contexts: [{name: lab, context: {cluster: lab, user: $1}}]
current-context: lab
END
}

create_certificates() (
  mkdir -m 700 "$STATE/pki"
  cd "$STATE/pki"
  openssl req -x509 "${NEW_KEY[@]}" -keyout ca.key -out ca.crt -days 365 -subj /CN=kube-lab 2>/dev/null
  openssl genrsa -out sa.key 2048 2>/dev/null
  names=$(printf ',DNS:%s' kubernetes{,.default{,.svc{,.cluster.local}}})
  issue apiserver /CN=kube-apiserver "IP:$(ip_of control),IP:$API_SERVICE_IP,IP:127.0.0.1$names"
  issue admin /O=system:masters/CN=admin
  for name in kube-controller-manager kube-scheduler kube-proxy; do issue $name /CN=system:$name; done
  for name in $NODES; do issue "$name" "/O=system:nodes/CN=system:node:$name"; done
)
