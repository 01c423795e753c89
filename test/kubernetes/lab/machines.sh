# Starts and stops the lab's machines. A machine is init.sh as process 1 of its own namespaces, in the cgroup
# /kube-lab/MACHINE. All machines are attached to a bridge in the namespace klab-fabric, which has no link to the host.

ip_of() { if [ "$1" = control ]; then echo "$NET.10"; else echo "$NET.$((10 + ${1#node}))"; fi; }

# Prints the single hierarchy of cgroup v2, or every hierarchy of cgroup v1.
cgroup_roots() {
  local dir
  if [ -f /sys/fs/cgroup/cgroup.controllers ]; then echo /sys/fs/cgroup; return; fi
  for dir in /sys/fs/cgroup/*; do
    if [ ! -L "$dir" ] && [ -f "$dir/cgroup.procs" ]; then echo "$dir"; fi
  done
}

find_in_cgroup() { # MACHINE EXPRESSION...
  local root
  for root in $(cgroup_roots); do find "$root/kube-lab/$1" "${@:2}" 2>/dev/null || true; done
}

cgroup_pids() { # MACHINE [CONTAINER_ID]
  find_in_cgroup "$1" -path "*${2-}/cgroup.procs" -exec cat {} + | sort -un
}

create_cgroup() { # MACHINE
  local root dir part controller
  for root in $(cgroup_roots); do
    dir=$root
    for part in kube-lab "$1" system; do
      if [ -f "$dir/cgroup.subtree_control" ]; then
        for controller in cpuset cpu io memory hugetlb pids; do
          echo +$controller >"$dir/cgroup.subtree_control" 2>/dev/null || true
        done
      fi
      mkdir -p "$dir/$part"
      if [ -f "$dir/cpuset.cpus" ] && [ -f "$dir/tasks" ]; then # in v1, a new cpuset is empty
        cat "$dir/cpuset.cpus" >"$dir/$part/cpuset.cpus"
        cat "$dir/cpuset.mems" >"$dir/$part/cpuset.mems"
      fi
      dir=$dir/$part
    done
    # By default, a busy host gives the whole lab the CPU share of one process. This gives it one for each machine.
    [ ! -f "$root/kube-lab/cpu.shares" ] || echo 4096 >"$root/kube-lab/cpu.shares"
    [ ! -f "$root/kube-lab/cpu.weight" ] || echo 400 >"$root/kube-lab/cpu.weight"
  done
}

remove_cgroup() { # MACHINE, or "" for the whole lab
  for _ in {1..10}; do
    find_in_cgroup "$1" -depth -type d -delete
    [ -n "$(find_in_cgroup "$1" -maxdepth 0)" ] || return 0
    sleep 0.2
  done
  echo "lab: cannot remove the cgroup /kube-lab/$1" >&2
}

# Prints the host's pid of a machine's process 1, and fails if it is not running.
init_pid() { # MACHINE
  local pid
  pid=$(cat "$STATE/machine/$1/pid" 2>/dev/null) || return 1
  grep -q "/kube-lab/$1/system" "/proc/$pid/cgroup" 2>/dev/null && echo "$pid"
}

on_machine() { # MACHINE COMMAND...
  local pid
  pid=$(init_pid "$1") || die "$1 is not running"
  nsenter -t "$pid" -m -u -i -n -p --wd=/ -- "${@:2}"
}

start_failed() { # MACHINE
  tail -n 5 "$STATE/log/$1"/*.log >&2
  die "$1 did not start: the last lines of its logs are above"
}

start_machine() { # MACHINE
  local name=$1 ns=klab-$1 other
  mkdir -p "$STATE"/{machine,log,volumes}/"$name"
  ip netns add "$ns"
  ip link add eth0 netns "$ns" type veth peer name "$name" netns klab-fabric
  ip -n klab-fabric link set "$name" master br0 up
  ip -n "$ns" link set lo up
  ip -n "$ns" addr add "$(ip_of "$name")/24" dev eth0
  ip -n "$ns" link set eth0 up
  for other in $NODES; do
    [ "$other" = "$name" ] || ip -n "$ns" route add "$POD_NET.${other#node}.0/24" via "$(ip_of "$other")"
  done
  ip netns exec "$ns" sysctl -qw net.ipv4.ip_forward=1 net.ipv4.conf.{all,default}.rp_filter=0
  create_cgroup "$name"
  NAME=$name IP=$(ip_of "$name") CGROUP_ROOTS=$(cgroup_roots) NO_PROXY='*' no_proxy='*' \
    setsid nsenter --net="/run/netns/$ns" unshare --mount --uts --ipc --pid --fork --kill-child --mount-proc \
    bash "$HERE/init.sh" </dev/null >"$STATE/log/$name/init.log" 2>&1 9>&- &
  for _ in {1..200}; do
    if pgrep -P $! >"$STATE/machine/$name/pid" && init_pid "$name" >/dev/null; then return; fi
    sleep 0.05
  done
  start_failed "$name"
}

# Acts as a power failure. The link is removed first, or the kernel would close the connections of killed processes.
stop_machine() { # MACHINE
  local pids
  ip -n klab-fabric link del "$1" 2>/dev/null || true
  for _ in {1..100}; do
    pids=$(cgroup_pids "$1")
    [ -n "$pids" ] || break
    kill -9 $pids 2>/dev/null || true
    sleep 0.1
  done
  rm -f "$STATE/machine/$1/pid"
  ip netns del "klab-$1" 2>/dev/null || true
  remove_cgroup "$1"
}
