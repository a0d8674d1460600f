#!/bin/sh
# Builds what Debian's user-mode Linux lacks into the directory $1: the families `ip` and `inet` of nftables, and a library to preload.
set -eu
gcc -shared -fPIC -Wl,-z,now -o "$1/preload.so" "$(dirname "$0")"/*.c
mkdir "$1/source"
cd "$1/source"
# Sources of drivers and of other architectures are not needed, but all their Kconfig files are.
tar -x --strip-components=1 -f /usr/src/linux-source-*.tar.xz \
  --exclude='*/Documentation/*/*' --exclude='*/tools/*' --exclude='*.dts*' --exclude='*/fs/*.c' \
  --exclude='*/drivers/*.[chS]' --exclude='*/sound/*.[chS]' \
  --exclude='*/arch/a*/*.[chS]' --exclude='*/arch/[b-tv-w]*/*.[chS]'
zcat /usr/share/doc/user-mode-linux/config.gz >.config
printf '%s\n' CONFIG_LOCALVERSION_AUTO=n CONFIG_NF_TABLES_INET=y CONFIG_NFT_REJECT_INET=m >>.config
# The kernel itself is not built, so symbols are resolved when the modules are loaded.
export ARCH=um SUBARCH=x86_64 KBUILD_MODPOST_WARN=1
# Debian updates the sources more often than this kernel, which can load only modules of its own version.
version=$(ls /usr/lib/uml/modules)
if [ "$(make -s kernelversion)" != "$version" ]; then
  echo "the kernel is $version, and needs its own sources: apt-get install linux-source-${version%.*}=$version-1" >&2
  exit 1
fi
make olddefconfig modules_prepare
make -j2 net/netfilter/nf_tables.ko net/netfilter/nft_reject_inet.ko net/ipv4/netfilter/nft_reject_ipv4.ko
mv net/netfilter/*.ko net/ipv4/netfilter/*.ko ..
cd ..
rm -r source
