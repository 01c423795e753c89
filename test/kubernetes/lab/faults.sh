# Injects the faults that `lab --help` lists.

fault() {
  local name
  case "$# $*" in
    "3 kill9 "*) signal_pod KILL "$2" "$3" ;;
    "3 freeze "*) signal_pod STOP "$2" "$3" ;;
    "3 fill "*) # dd takes the blocks that fallocate leaves, and must end with ENOSPC
      in_volume "$2" "$3" 'fallocate -l $(df --output=avail -B1 . | tail -1) .lab-fill
        LC_ALL=C dd if=/dev/zero of=.lab-fill2 bs=4k 2>&1 | grep "No space left"' ;;
    "3 unfill "*) in_volume "$2" "$3" 'rm -f .lab-fill .lab-fill2' ;;
    "2 dns off")
      for name in $NODES; do
        on_machine "$name" nft 'table inet klab_dns { chain in { type filter hook prerouting priority -350;
          meta l4proto { tcp, udp } th dport 53 drop; }; }'
      done ;;
    "2 dns on") for name in $NODES; do on_machine "$name" nft delete table inet klab_dns; done ;;
    "2 off node"[1-3]) stop_machine "$2" ;;
    "2 boot node"[1-3]) init_pid "$2" >/dev/null || start_machine "$2" ;;
    *) usage >&2; exit 2 ;;
  esac
}

signal_pod() { # SIGNAL NAMESPACE POD
  local found node ids id pids
  found=$(kubectl -n "$2" get pod "$3" -o jsonpath='{.spec.nodeName} {.status.containerStatuses[*].containerID}')
  read -r node ids <<<"$found"
  pids=$(for id in $ids; do cgroup_pids "$node" "${id#containerd://}"; done)
  [ -n "$pids" ] || die "pod $2/$3 has no running container"
  kill "-$1" $pids
}

in_volume() { # NAMESPACE CLAIM SCRIPT
  local volume node
  volume=$(kubectl -n "$1" get pvc "$2" -o jsonpath='{.spec.volumeName}')
  node=$(kubectl get pv "$volume" -o jsonpath='{.spec.nodeAffinity..values[0]}')
  on_machine "$node" sh -c "cd /var/lib/kube-lab/volumes/$volume || exit; $3"
}
