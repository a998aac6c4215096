#!/usr/bin/env bash
# Runs a command in a sandbox: namespaces and cgroups of its own, and a network without a way out. What it writes is kept
# in memory, and the machine's files and kernel settings are read-only. When the standard input closes, all of that ends
# and is removed. So nothing stays behind, even if the test is killed.
set -euo pipefail
project=$(realpath "$(dirname "$0")/../..")
has_one_hierarchy() { ! grep -qv '^0::' /proc/self/cgroup; }

create_cgroups() {
  local controller path parent group
  while IFS=: read -r _ controller path; do
    controller=${controller#name=}
    parent=/sys/fs/cgroup/${controller:-unified}$path
    # In cgroup v2, a group with processes cannot give controllers to groups below it.
    if has_one_hierarchy; then parent=/sys/fs/cgroup$(dirname "$path"); fi
    [ -d "$parent" ] || continue
    group=$(mktemp -d "$parent/verbatim-XXXXXX")
    groups+=("$group")
    chmod 755 "$group"
    if [ "$controller" = cpuset ]; then cp "$parent"/cpuset.{cpus,mems} "$group"; fi
    # By default, all its processes together would get as much CPU time as one other process.
    if [ -e "$group/cpu.shares" ]; then echo 4096 >"$group/cpu.shares"; fi
  done </proc/self/cgroup
}

remove_cgroups() {
  local group
  for group in "${groups[@]}"; do
    # The kernel needs a moment to release the processes that have ended.
    for _ in {1..50}; do find "$group" -depth -type d -exec rmdir {} + 2>/dev/null && break || sleep 0.1; done
  done
}

mount_files() {
  local path number=0
  for path in /run /var/lib /var/log; do mount -t tmpfs -o mode=755 tmpfs $path; done
  mkdir -m 1777 "$TMPDIR"
  for path in /etc /opt "$project"; do
    local layer=/run/layers/$((++number))
    mkdir -p $layer/{upper,work}
    mount -t overlay -o "lowerdir=$path,upperdir=$layer/upper,workdir=$layer/work" overlay "$path"
  done
  mount -o remount,bind,ro /
  rm -rf /etc/{docker,containerd,cni,hosts,resolv.conf}
  echo "127.0.0.1 localhost" >/etc/hosts
  echo 'nameserver 127.0.0.1' >/etc/resolv.conf
}

mount_cgroups() {
  local controller
  mount -t sysfs -o ro sysfs /sys
  if has_one_hierarchy; then
    mount -t cgroup2 cgroup2 /sys/fs/cgroup
    mkdir /sys/fs/cgroup/init
    echo 1 >/sys/fs/cgroup/init/cgroup.procs
    echo '+cpu +cpuset +memory +pids' >/sys/fs/cgroup/cgroup.subtree_control
    return
  fi
  mount -t tmpfs tmpfs /sys/fs/cgroup
  while IFS=: read -r _ controller _; do
    case $controller in
      '') mount --mkdir -t cgroup2 cgroup2 /sys/fs/cgroup/unified ;;
      name=*) mount --mkdir -t cgroup -o "none,$controller" cgroup "/sys/fs/cgroup/${controller#name=}" ;;
      *) mount --mkdir -t cgroup -o "$controller" cgroup "/sys/fs/cgroup/$controller" ;;
    esac
  done </proc/self/cgroup
}

protect_kernel_settings() {
  local path copy
  # The settings in /proc/sys/net belong to the sandbox's own network.
  for path in /proc/sys/{fs,kernel,vm}; do mount --bind -o ro $path $path; done
  # The engines set these for the whole machine, so they get copies.
  for path in /proc/sys/{vm/{overcommit_memory,panic_on_oom},kernel/{panic,panic_on_oops,keys/root_max{keys,bytes}}}; do
    copy=$(mktemp)
    cat $path >"$copy"
    mount --bind "$copy" $path
  done
}

if [ $$ != 1 ]; then
  groups=()
  trap remove_cgroups EXIT
  create_cgroups
  (
    for group in "${groups[@]}"; do echo $BASHPID >"$group/cgroup.procs"; done
    exec unshare --mount --net --pid --uts --ipc --cgroup --fork --kill-child "$0" "$@"
  )
  exit
fi

# This is the first process of the sandbox. /proc is still that of the machine, and has the ID by which others enter.
read -r pid _ </proc/self/stat
mount -t proc proc /proc
export TMPDIR=/run/tmp
mount_files
mount_cgroups
protect_kernel_settings
mount --make-rshared /
hostname sandbox
ip link set lo up
# With this variable, the engines load no profiles for AppArmor into the machine's kernel.
container=sandbox "$@" </dev/null >/var/log/sandbox.log 2>&1 &
echo "$pid"
exec tini -- cat >/dev/null
