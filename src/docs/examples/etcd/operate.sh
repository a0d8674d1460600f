#!/bin/sh
# operate.sh ACTION ENDPOINTS [HOST [NAME]]: the actions for which etcdctl needs a revision or an id.
set -e
export ETCDCTL_API=3 ETCDCTL_ENDPOINTS="$2"
url="http://$3:2380"

if [ "$1" = compact ]; then
  exec etcdctl compact "$(etcdctl get any -w fields | sed -n 's/"Revision" : //p')"
fi

members=$(etcdctl member list)
id=$(echo "$members" | grep -F "$url" | cut -d, -f1)

# A change of members succeeds also if it has been made already.
case $1 in
  lead) unset ETCDCTL_ENDPOINTS && etcdctl --endpoints "$2" move-leader "$id" ;;
  remove) [ -z "$id" ] || etcdctl member remove "$id" ;;
  add) etcdctl member add "$4" --peer-urls "$url" 2>&1 | grep -q -e added -e "already exists" ;;
esac
