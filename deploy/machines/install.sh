#!/bin/sh
# Sets up and starts "synod host" and the console on each of the given machines, over SSH as root. See docs/operate/deployment.md.
#   SYNOD_CERTS_DIR=FOLDER deploy/machines/install.sh m1,m2,m3 [--join] [--backup PLACE]
# A second run copies the certificates and the unit again. It keeps the settings, and restarts nothing.
# With --join, a new machine takes the place of a lost one that had another name.
# With --backup, the machines take turns to keep a backup current in a shared folder or in S3. This restarts their followers.
set -eu

fail() {
  echo "error: $1" >&2
  exit 1
}

usage='name the machines as for "synod certs create --hosts", for example: install.sh m1,m2,m3 [--join] [--backup PLACE]'
case ${1-} in '' | -*) fail "$usage" ;; esac
list=$1 join=false place=''
shift
while [ $# -gt 0 ]; do
  case $1:${2-} in
    --join:*) join=true ;;
    # The place becomes part of a unit, in which other characters have a meaning.
    --backup:*[!A-Za-z0-9_./:-]*) fail 'the place of --backup may have only letters, digits and _ . / : -' ;;
    --backup:/?* | --backup:s3://?*) place=$2 && shift ;;
    --backup:*) fail '--backup needs an absolute path or s3://BUCKET/FOLDER' ;;
    *) fail "$usage" ;;
  esac
  shift
done
certs=${SYNOD_CERTS_DIR:?set it to the folder of "synod certs create"}
[ -z "$place" ] || [ -r "$certs/users/backup.key" ] ||
  fail '--backup needs a user: synod user add backup --role root --no-password && synod certs add user backup'
hosts=$(echo "$list" | tr , ' ')
members=3
here=$(dirname "$0")
stage=$(mktemp -d)
trap 'rm -r "$stage"' EXIT

# Copies the certificates of one unit of the current machine: keys UNIT NODE…
keys() {
  folder=$stage/$number/$1
  shift
  mkdir -p "$folder/nodes"
  for node in "$@"; do
    [ -r "$certs/nodes/$node.key" ] || fail "$certs has no key for $node; see: synod certs --help"
    cp "$certs/ca.pem" "$folder"
    cp "$certs/nodes/$node.pem" "$certs/nodes/$node.key" "$folder/nodes"
  done
}

# Writes the settings of one unit of the current machine: settings UNIT SERVICES
settings() {
  cat >"$stage/$number/$1/config.yaml" <<END
# All settings: synod host --help. After a change: systemctl restart synod@$1
hosts: '$list'
host: '$host'
join: $join
services: [$2]
dataDir: /var/lib/synod/$1
certsDir: /etc/synod/$1
END
}

# Prepares the follower of the current machine. Without --backup, a follower that is set up gets only its certificate.
follower() {
  folder=$stage/$number/backup
  mkdir -p "$folder/users"
  cp "$certs/users/backup.pem" "$certs/users/backup.key" "$folder/users"
  [ -n "$place" ] || return 0
  cat >"$folder/config.env" <<END
# For S3, add AWS_ACCESS_KEY_ID and the like. After a change: systemctl restart synod@backup
SYNOD_ENDPOINTS=$endpoints
BACKUP_FLAGS='--keep 7d'
END
  printf '[Service]\nEnvironment=BACKUP_PLACE=%s\n' "$place" >"$folder/place.conf"
  case $place in /*) echo "ReadWritePaths=$place" >>"$folder/place.conf" ;; esac
}

# Prepare and check all machines before the first one changes.
number=0 endpoints=''
for host in $hosts; do
  number=$((number + 1))
  services='storage-shard, txn-coordinator, mapreduce-master'
  if [ $number -le $members ]; then
    services="consensus, $services"
    case $host in *:*) address="[$host]" ;; *) address=$host ;; esac
    endpoints=${endpoints:+$endpoints,}$address:2379
  fi
  keys host consensus-$number storage-shard-$number txn-coordinator-$number mapreduce-master-$number
  settings host "$services"
  keys worker mapreduce-worker-$number
  settings worker mapreduce-worker
  keys console console
  ssh "root@$host" 'command -v synod' >/dev/null ||
    fail "root@$host does not answer, or lacks the package synod; no machine was changed"
done

number=0
for host in $hosts; do
  number=$((number + 1))
  echo "SYNOD_ENDPOINTS=$endpoints" >"$stage/$number/console/config.env"
  [ ! -r "$certs/users/backup.key" ] || follower
  cp "$here"/../systemd/* "$here/set-up.sh" "$stage/$number"
  tar -C "$stage/$number" -cf - . |
    ssh "root@$host" 'files=$(mktemp -d) && trap "rm -r $files" EXIT && mkdir $files/new && cd $files/new && tar -xof - && sh set-up.sh'
  echo "$host: the services are started"
done
echo "Clients use: export SYNOD_ENDPOINTS=$endpoints"
