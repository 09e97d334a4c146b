#!/bin/sh
# Installs the files that install.sh has sent to this machine, and starts the services. The working folder has one folder for each service.
set -eu

install -m 644 synod@.service /etc/systemd/system
install -D -m 644 console.conf /etc/systemd/system/synod@console.service.d/console.conf
systemctl daemon-reload
install -d -m 755 /etc/synod
for folder in */; do
  service=${folder%/}
  account=synod-$service
  target=/etc/synod/$service
  id "$account" >/dev/null 2>&1 || useradd --system --user-group --home-dir /nonexistent --shell /usr/sbin/nologin "$account"
  # A service may read its own folder, and change nothing in it.
  install -d -m 750 -g "$account" "$target" "$target/nodes"
  install -m 640 -g "$account" "$service/ca.pem" "$target"
  install -m 640 -g "$account" "$service"/nodes/* "$target/nodes"
  for config in "$service"/config.*; do
    [ -e "/etc/synod/$config" ] || install -m 640 -g "$account" "$config" "$target"
  done
  systemctl enable --now --quiet "synod@$service"
done
