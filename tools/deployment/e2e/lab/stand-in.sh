#!/bin/bash
# Makes a stand-in for the base image from Debian and this machine's Node.js, and serves Docker's API with Podman. Runs in the lab.
#   stand-in.sh DEBIAN.tar
# The stand-in also has systemd and an SSH server, so that it can play a machine.
set -euo pipefail
debian=$1
work=$(mktemp -d)
trap 'rm -r "$work"' EXIT

if [ ! -e "$debian" ]; then
  debootstrap --variant=minbase --include=systemd,systemd-sysv,dbus,openssh-server,libstdc++6,libatomic1 bookworm "$work/debian"
  tar -C "$work/debian" --exclude='*.deb' -cf "$debian.part" . && mv "$debian.part" "$debian"
fi

mkdir -p "$work/node/"{usr/local/{bin,lib/node_modules},root}
cp "$(node -p process.execPath)" "$work/node/usr/local/bin"
cp -r "$(dirname "$(readlink -f "$(command -v npm)")")/.." "$work/node/usr/local/lib/node_modules/npm"
ln -s ../lib/node_modules/npm/bin/npm-cli.js "$work/node/usr/local/bin/npm"
# npm reaches its registry as it does on this machine.
printf 'registry=%s\naudit=false\nfund=false\nupdate-notifier=false\n' "$(npm config get registry)" >"$work/node/root/.npmrc"
if [ -n "${NPM_EXTRA_CA_CERTS-}" ]; then
  cp "$NPM_EXTRA_CA_CERTS" "$work/node/root/registry-ca.pem"
  echo cafile=/root/registry-ca.pem | tee -a "$work/node/root/.npmrc" >>/root/.npmrc
  cp "$NPM_EXTRA_CA_CERTS" /root/registry-ca.pem
fi
cp "$debian" "$work/base.tar" && (cd "$work/node" && find . ! -type d | tar -rf ../base.tar -T -)
podman import --quiet --change 'ENV PATH=/usr/local/bin:/usr/sbin:/usr/bin' "$work/base.tar" stand-in
podman tag stand-in "$(sed -n 's/^ARG BASE=//p' deploy/Containerfile)"

setsid podman system service --time 0 unix:///run/docker.sock </dev/null &>/var/log/podman.log &
mkdir -p /root/.docker/cli-plugins
if command -v docker-compose; then ln -sf "$(command -v docker-compose)" /root/.docker/cli-plugins; fi
until podman --url unix:///run/docker.sock version &>/dev/null; do sleep 0.1; done
