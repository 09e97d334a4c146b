#!/bin/sh
# Sets up and starts all five services and the console on each of the given machines, over SSH as root. See docs/deployment.md.
#   SYNOD_CERTS_DIR=FOLDER deploy/machines/install.sh m1,m2,m3
# A second run copies the certificates and the unit again. It keeps the settings, and restarts nothing.
set -eu

fail() {
  echo "error: $1" >&2
  exit 1
}

[ $# = 1 ] || fail 'name the machines as for "synod certs create --hosts", for example: install.sh m1,m2,m3'
certs=${SYNOD_CERTS_DIR:?set it to the folder of "synod certs create"}
hosts=$(echo "$1" | tr , ' ')
services='consensus storage-shard txn-coordinator mapreduce-master mapreduce-worker'
here=$(dirname "$0")

# Check all machines before the first one changes.
count=0 members='' endpoints=''
for host in $hosts; do
  count=$((count + 1))
  case $host in *:*) address="[$host]" ;; *) address=$host ;; esac
  members=${members:+$members,}consensus-$count=$address:2380
  endpoints=${endpoints:+$endpoints,}$address:2379
  for service in $services; do
    [ -r "$certs/nodes/$service-$count.key" ] ||
      fail "$certs has no key for $service-$count; run: synod certs create --hosts $1"
  done
  ssh "root@$host" 'command -v synod-consensus' >/dev/null ||
    fail "root@$host does not answer, or lacks the package synod; no machine was changed"
done

[ -r "$certs/nodes/console.key" ] || fail "$certs has no key for the console; run: synod certs add console --host HOST"

stage=$(mktemp -d)
trap 'rm -r "$stage"' EXIT
number=0
for host in $hosts; do
  number=$((number + 1))
  for service in $services; do
    folder=$stage/$number/$service
    mkdir -p "$folder/nodes"
    cp "$certs/ca.pem" "$folder"
    cp "$certs/nodes/$service-$number.pem" "$certs/nodes/$service-$number.key" "$folder/nodes"
    {
      echo "# All settings: synod-$service --help. After a change: systemctl restart synod@$service"
      echo "nodeId: $service-$number"
      echo "host: '$host'"
      echo "dataDir: /var/lib/synod/$service"
      echo "certsDir: /etc/synod/$service"
      if [ "$service" = consensus ]; then
        echo "initialCluster: $members"
        echo "foundingStorageNodes: $count"
      else
        echo "consensus: '$endpoints'"
      fi
    } >"$folder/config.yaml"
  done
  folder=$stage/$number/console
  mkdir -p "$folder/nodes"
  cp "$certs/ca.pem" "$folder"
  cp "$certs/nodes/console.pem" "$certs/nodes/console.key" "$folder/nodes"
  echo "SYNOD_ENDPOINTS=$endpoints" >"$folder/config.env"
  cp "$here"/../systemd/* "$here/set-up.sh" "$stage/$number"
  tar -C "$stage/$number" -cf - . |
    ssh "root@$host" 'files=$(mktemp -d) && trap "rm -r $files" EXIT && mkdir $files/new && cd $files/new && tar -xof - && sh set-up.sh'
  echo "$host: the services are started"
done
echo "Clients use: export SYNOD_ENDPOINTS=$endpoints"
