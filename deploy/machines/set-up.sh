#!/bin/sh
# Installs the files that install.sh has sent to this machine, and starts the units. The working folder has one folder for each unit.
set -eu

# Gives a unit its certificates. The unit may read its own folder, and change nothing in it: deliver UNIT nodes|users FILE…
deliver() {
  group=synod-$1 target=/etc/synod/$1 kind=$2
  shift 2
  install -d -m 750 -g "$group" "$target" "$target/$kind"
  install -m 640 -g "$group" host/ca.pem "$target"
  install -m 640 -g "$group" "$@" "$target/$kind"
}

# A machine that was set up before 0.3.0 has a unit and a data folder for each service. It keeps them, and gets only the certificates.
if [ -e /etc/synod/consensus/config.yaml ]; then
  for unit in consensus storage-shard txn-coordinator mapreduce-master mapreduce-worker console; do
    deliver $unit nodes ./*/nodes/$unit*
    systemctl enable --now --quiet synod@$unit
  done
  if [ -e backup/place.conf ]; then
    echo 'error: --backup needs the units of 0.3.0; run "synod backup follow" as a service of your own' >&2
    exit 1
  fi
  exit
fi

install -m 644 synod@.service /etc/systemd/system
install -D -m 644 console.conf /etc/systemd/system/synod@console.service.d/console.conf
systemctl daemon-reload
install -d -m 755 /etc/synod

# Gives a unit its account and its certificates, and its settings unless it has some: prepare UNIT nodes|users
prepare() {
  account=synod-$1
  id $account >/dev/null 2>&1 || useradd --system --user-group --home-dir /nonexistent --shell /usr/sbin/nologin $account
  deliver $1 $2 $1/$2/*
  for config in "$1"/config.*; do
    [ -e "/etc/synod/$config" ] || install -m 640 -g $account "$config" /etc/synod/$1
  done
}

for unit in host worker console; do
  prepare $unit nodes
  systemctl enable --now --quiet synod@$unit
done

if [ -e backup/place.conf ]; then
  prepare backup users
  folder=$(sed -n 's/^ReadWritePaths=//p' backup/place.conf)
  [ -z "$folder" ] || [ -e "$folder" ] || install -d -m 700 -o synod-backup -g synod-backup "$folder"
  if [ -n "$folder" ] && ! runuser -u synod-backup -- test -w "$folder"; then
    echo "error: the account synod-backup cannot write to $folder; it must own the folder, with the same user id on all machines" >&2
    exit 1
  fi
  install -D -m 644 -t /etc/systemd/system/synod@backup.service.d backup.conf backup/place.conf
  systemctl daemon-reload
  systemctl enable --quiet synod@backup
  systemctl restart synod@backup
elif [ -e backup ] && [ -e /etc/synod/backup ]; then
  deliver backup users backup/users/*
fi
