#!/usr/bin/env bash
# Runs a command in a virtual machine with a soft-RoCE device: rxe0, at 10.9.9.1. The host's files
# have the same paths there; changes to them are discarded at the end. Needs neither root nor KVM nor
# a network.
#
#   run.sh COMMAND...        exits with the status of the command, or with 125 if it did not start
#
# The machine is emulated, so it is of no use for benchmarks. GUEST_SECONDS (1500) is its time limit.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
cache=${VERBATIM_GUEST_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/verbatim-guest}
"$here/setup.sh"

exchange=$(mktemp -d)
trap 'rm -rf "$exchange"' EXIT
# The current folder is copied to a disk image: its many small files would take 100 ms each over 9p.
# Tests that run on the host meanwhile change .tap/.
mkdir "$exchange/files"
tar -c --exclude=./.tap --exclude=./.git . | tar -x -C "$exchange/files"
truncate -s $(($(du -sm "$exchange/files" | cut -f1) * 5 / 4 + 64))M "$exchange/here"
mke2fs -q -t ext4 -O ^has_journal -d "$exchange/files" "$exchange/here"
rm -rf "$exchange/files"
{
  cat <<'BEGIN'
ip link set lo up
ip link add veth0 type veth peer name veth1
ip address add 10.9.9.1/24 dev veth0
ip link set veth0 up
ip link set veth1 up
rdma link add rxe0 type rxe netdev veth0 || exit
# Wait until the address is in the GID table of the device.
for _ in $(seq 100); do
  grep -qs ':ffff:0a09:0901' /sys/class/infiniband/rxe0/ports/1/gids/* && break
  sleep 0.1
done
ulimit -l unlimited
export TERM=dumb
BEGIN
  printf 'export PATH=%q HOME=%q\n' "$PATH:/usr/sbin:/sbin" "$HOME"
  printf 'mount /dev/vda %q && cd %q || exit\n' "$PWD" "$PWD"
  printf '%q ' "$@"
  printf '\necho $? > /run/guest/status\n'
} > "$exchange/begin"

timeout --foreground "${GUEST_SECONDS:-1500}" qemu-system-x86_64 \
  -nodefaults -no-user-config -display none -serial stdio -no-reboot \
  -M q35 -accel tcg,thread=multi -cpu Nehalem -smp 2 -m 3072 \
  -kernel "$cache/kernel" -initrd "$cache/initramfs" -append 'console=ttyS0 quiet panic=-1 mitigations=off' \
  -device virtio-rng-pci -drive "file=$exchange/here,format=raw,if=virtio,cache=unsafe" \
  -fsdev local,id=host,path=/,security_model=none,readonly=on,multidevs=remap \
  -device virtio-9p-pci,fsdev=host,mount_tag=host \
  -fsdev "local,id=exchange,path=$exchange,security_model=none" \
  -device virtio-9p-pci,fsdev=exchange,mount_tag=exchange \
  </dev/null | sed -u 's/\r$//' || true
exit "$(cat "$exchange/status" 2>/dev/null || echo 125)"
