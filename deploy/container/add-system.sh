#!/bin/sh
# Creates the system of the image in the folder $1: Node, and the files of a few Debian packages.
set -eu
image=$1
# Node needs libatomic1 from version 25 on. The libraries of HSMs, such as SoftHSM's, need libssl3.
packages='base-files busybox libc6 libatomic1 libgcc-s1 libstdc++6 libssl3
  libibverbs1 ibverbs-providers librdmacm1 libnl-3-200 libnl-route-3-200
  libcap2 libcap2-bin libcap-ng0 tini'

mkdir -p "$image/var/lib/dpkg/status.d" "$image/usr/local/bin"
cd "$(mktemp -d)"
# shellcheck disable=SC2086
apt-get download $packages
for file in *.deb; do
  dpkg-deb --extract "$file" "$image"
  # Scanners for vulnerabilities read the versions here.
  dpkg-deb --field "$file" >"$image/var/lib/dpkg/status.d/${file%%_*}"
done
rm -rf "$image"/usr/lib/*/gconv "$image/usr/bin/tini-static" "$image/usr/share/man" "$image/usr/share/lintian"
find "$image/usr/share/doc" -type f ! -name copyright -delete
for name in $("$image/bin/busybox" --list); do
  [ -e "$image/bin/$name" ] || ln -s busybox "$image/bin/$name"
done

cp "$(command -v node)" "$image/usr/local/bin/node"
strip "$image/usr/local/bin/node"
for name in verbatim orderer; do
  ln -s "/opt/verbatim/deploy/container/$name.sh" "$image/usr/local/bin/$name"
done
# A container's capabilities are lost when a user other than root starts a program, unless the file
# of the program has them, too. Node with IPC_LOCK would not start in containers without it. So this
# copy of setpriv has it, and passes it on.
cp /usr/bin/setpriv "$image/usr/local/bin/with-ipc-lock"

printf '%s\n' 'root:x:0:0::/root:/bin/sh' 'verbatim:x:10001:10001::/home/verbatim:/bin/sh' \
  'verbatim-counter:x:10002:10001::/var/lib/verbatim-counter:/bin/sh' >"$image/etc/passwd"
printf '%s\n' 'root:x:0:' 'verbatim:x:10001:' >"$image/etc/group"
echo 'hosts: files dns' >"$image/etc/nsswitch.conf"
