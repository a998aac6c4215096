#!/bin/bash
# Runs a machine of `machines.ts` until standard input closes, and then removes its cgroups.
#
#     machine.sh CGROUP NETWORK HOSTNAME NODE [NAME CHECKOUT]...
#
# The working directory is the machine's disk. CGROUP is a new folder in the hierarchy of version 2, NETWORK a network
# namespace, and each CHECKOUT appears as /opt/NAME. The script prints the ID that the machine's first process has outside.
set -eu
umask 022
cgroup=$1 network=$2 hostname=$3 node=$4
checkouts=("${@:5}")

# Only these units exist, so no service of the host's distribution starts.
write_units() {
  mkdir -p usr/local/lib/systemd/system/verbatim-.service.d
  cd usr/local/lib/systemd/system
  for target in sysinit basic network-online time-sync; do
    printf '[Unit]\nDefaultDependencies=no\nWants=systemd-journald.service\nAfter=systemd-journald.service\n' > $target.target
  done
  printf '[Unit]\nRequires=basic.target\nAfter=basic.target\nAllowIsolate=yes\n' > multi-user.target
  cat > systemd-journald.socket <<END
[Unit]
DefaultDependencies=no
[Socket]
ListenDatagram=/run/systemd/journal/socket
ListenStream=/run/systemd/journal/stdout
PassCredentials=yes
END
  cat > systemd-journald.service <<END
[Unit]
DefaultDependencies=no
Requires=systemd-journald.socket
After=systemd-journald.socket
[Service]
Type=notify
ExecStart=/lib/systemd/systemd-journald
StandardOutput=null
FileDescriptorStoreMax=64
END
  cat > sshd.service <<END
[Service]
Type=notify
ExecStart=/usr/sbin/sshd -D -e
RuntimeDirectory=sshd
[Install]
WantedBy=multi-user.target
END
  # ProtectProc gives a service a new /proc, in which it would see the host's boot ID.
  printf '[Service]\nBindReadOnlyPaths=/run/boot-id:/proc/sys/kernel/random/boot_id\n' > verbatim-.service.d/boot-id.conf
}

install_system() {
  chmod 755 .
  mkdir -p dev etc/{default,logrotate.d,pam.d,ssh,systemd/system} home opt proc run sys usr/local/bin var/{lib/logrotate,log}
  mkdir -m 700 root
  mkdir -m 1777 tmp var/tmp
  touch usr/local/bin/node root/.variables
  ln -s ../run var/run
  for name in alternatives ld.so.cache login.defs os-release; do [ ! -e /etc/$name ] || cp -a /etc/$name etc/; done
  echo root:x:0:0::/root:/bin/bash > etc/passwd
  echo root:x:0: > etc/group
  tr -d - < /proc/sys/kernel/random/uuid > etc/machine-id
  echo "$hostname" > etc/hostname
  # As Debian does, the machine gives its own name a loopback address.
  printf '127.0.0.1 localhost\n127.0.1.1 %s\n' "$hostname" > etc/hosts
  local number=0
  for letter in a b c d e f; do
    number=$((number + 1))
    [ h$number = "$hostname" ] || echo 10.0.0.$number h$number
    echo 10.0.0.$number $letter.example
  done >> etc/hosts
  printf '[Journal]\nStorage=volatile\nReadKMsg=no\nAudit=no\n' > etc/systemd/journald.conf
  (write_units)
}

# The machine can write to its disk, its cgroup and its own temporary file systems, and to nothing else of the host.
mount_system() {
  mount --bind . .
  cd "$PWD"
  mount --bind usr/local mnt --mkdir
  for name in usr bin sbin lib lib64; do
    if [ -L /$name ]; then ln -sfn "$(readlink /$name)" $name
    elif [ -d /$name ]; then mount --bind -o ro --mkdir /$name $name
    fi
  done
  mount --move mnt usr/local
  mount --bind -o ro "$node" usr/local/bin/node
  set -- "${checkouts[@]}"
  while [ $# -gt 0 ]; do
    mount --bind -o ro --mkdir "$2" "opt/$1"
    [ ! -e "opt/$1/.verbatim" ] || mount -t tmpfs none "opt/$1/.verbatim"
    shift 2
  done

  for name in dev run; do mount -t tmpfs -o mode=755 none $name; done
  for device in 'null c 1 3' 'zero c 1 5' 'full c 1 7' 'random c 1 8' 'urandom c 1 9' 'tty c 5 0'; do mknod -m 666 dev/$device; done
  mount -t devpts -o newinstance,ptmxmode=666 --mkdir none dev/pts
  ln -s pts/ptmx dev/ptmx
  mount -t proc none proc
  mount --bind -o ro proc/sys proc/sys
  cat proc/sys/kernel/random/uuid > run/boot-id
  mount --bind -o ro run/boot-id proc/sys/kernel/random/boot_id
  mount -t sysfs -o ro none sys
  mount -t cgroup2 none sys/fs/cgroup
}

# Runs as the first process of the new namespaces.
boot() {
  local pid
  read -r pid _ < /proc/self/stat
  [ -e etc/machine-id ] || install_system
  mount_system
  pivot_root . mnt
  umount --lazy /mnt
  echo "$pid"
  # No namespace limits what these capabilities allow.
  exec setpriv --bounding-set=-sys_boot,-sys_module,-sys_time,-sys_rawio,-syslog,-audit_control,-audit_read \
    env -i container=other SYSTEMD_UNIT_PATH=/etc/systemd/system:/run/systemd/transient:/usr/local/lib/systemd/system \
    SYSTEMD_GENERATOR_PATH=/run/none SYSTEMD_ENVIRONMENT_GENERATOR_PATH=/run/none \
    /lib/systemd/systemd --system --unit=multi-user.target
}

# A cgroup can be removed only when its last process has ended.
power_off() {
  set +e
  kill -KILL $(jobs -p) 2> /dev/null
  wait 2> /dev/null
  until [ ! -e "$cgroup" ] || find "$cgroup" -depth -type d -delete 2> /dev/null; do sleep 0.02; done
}

if [ $$ = 1 ]; then boot; fi
trap power_off EXIT
# After an interruption nobody reads the output, and a message must not end the script before it has cleaned up.
trap : PIPE
mkdir "$cgroup"
(
  echo $BASHPID > "$cgroup/cgroup.procs"
  exec setpriv --pdeathsig KILL nsenter --net="$network" \
    unshare --mount --pid --uts --ipc --cgroup --fork --kill-child bash "$0" "$@"
) &
cat <&0 > /dev/null &
wait -n
