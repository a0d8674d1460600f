#!/bin/sh
# The first process of a user-mode Linux. Its root is the file system of this machine, read-only; all changes stay in memory.
# BUILT: the directory of build.sh. REPOSITORY, COMMAND: runs the shell script COMMAND there.
set -e
export PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin HOME=/root
modules=/usr/lib/uml/modules/$(uname -r)
mount -t tmpfs memory /run
insmod "$modules/kernel/fs/overlayfs/overlay.ko"
mkdir /run/upper /run/work /run/root
mount -t overlay -o lowerdir=/,upperdir=/run/upper,workdir=/run/work overlay /run/root
cd /run/root
mkdir -p lib/modules old
ln -s "$modules" lib/modules/
pivot_root . old
mount -t proc proc /proc
mount -t sysfs sys /sys
mount -t devtmpfs dev /dev
mkdir -p /dev/pts /dev/shm
mount -t devpts devpts /dev/pts
for dir in /dev/shm /tmp /run; do mount -t tmpfs memory $dir; done
modprobe nfnetlink
insmod "/old$BUILT/nf_tables.ko"
modprobe -a ipv6 nft_reject nft_numgen nf_reject_ipv4 nf_reject_ipv6
insmod "/old$BUILT/nft_reject_inet.ko"
insmod "/old$BUILT/nft_reject_ipv4.ko"
ip link set lo up
# Starting processes is slow here, and sshd runs this file for every command.
rm -f /root/.bashrc
cd "$REPOSITORY"
sh "/old$BUILT/command" </dev/null 2>&1 || true
echo o >/proc/sysrq-trigger
sleep 60
