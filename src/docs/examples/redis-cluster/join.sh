#!/bin/sh
# join.sh HOST PORT ADDRESS...: forms the cluster, unless the node at HOST:PORT is in it already.
redis-cli -h "$1" -p "$2" cluster info | grep -q 'cluster_known_nodes:1.$' || exit 0
shift 2
exec redis-cli --cluster create "$@" --cluster-replicas 1 --cluster-yes
