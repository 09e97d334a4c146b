#!/bin/sh
# Installs the files that install.sh has sent to this machine, and starts the units. The working folder has one folder for each unit.
set -eu

# Gives a unit its certificates. The unit may read its own folder, and change nothing in it: deliver UNIT FILE…
deliver() {
  group=synod-$1 target=/etc/synod/$1
  shift
  install -d -m 750 -g "$group" "$target" "$target/nodes"
  install -m 640 -g "$group" host/ca.pem "$target"
  install -m 640 -g "$group" "$@" "$target/nodes"
}

# A machine that was set up before 0.3.0 has a unit and a data folder for each service. It keeps them, and gets only the certificates.
if [ -e /etc/synod/consensus/config.yaml ]; then
  for unit in consensus storage-shard txn-coordinator mapreduce-master mapreduce-worker console; do
    deliver $unit ./*/nodes/$unit*
    systemctl enable --now --quiet synod@$unit
  done
  exit
fi

install -m 644 synod@.service /etc/systemd/system
install -D -m 644 console.conf /etc/systemd/system/synod@console.service.d/console.conf
systemctl daemon-reload
install -d -m 755 /etc/synod
for unit in host worker console; do
  account=synod-$unit
  id $account >/dev/null 2>&1 || useradd --system --user-group --home-dir /nonexistent --shell /usr/sbin/nologin $account
  deliver $unit $unit/nodes/*
  for config in "$unit"/config.*; do
    [ -e "/etc/synod/$config" ] || install -m 640 -g $account "$config" /etc/synod/$unit
  done
  systemctl enable --now --quiet synod@$unit
done
