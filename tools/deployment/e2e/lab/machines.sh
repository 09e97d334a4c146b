#!/bin/bash
# Boots machines, such as m1 for the argument 1: containers with systemd, SSH and Node.js, each in its own network namespace. Runs in the lab.
# The machines reach no registry. With the argument --download, the script fetches what their npm needs to install the package.
set -euo pipefail
npm_cache=/var/lib/containers/npm-cache

if [ "$1" = --download ]; then
  exec npm install --global --prefix "$(mktemp -d)" --cache $npm_cache --ignore-scripts ./synod-[0-9]*.tgz
fi

if ! podman network exists machines; then
  mkdir -p -m 700 /root/.ssh
  ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/lab
  printf 'Host m?\n  IdentityFile /root/.ssh/lab\n  StrictHostKeyChecking no\n  LogLevel error\n' >/root/.ssh/config
  podman network create --disable-dns --subnet 10.77.0.0/24 machines
  for n in "$@"; do echo "10.77.0.1$n m$n" >>/etc/hosts; done
fi
for n in "$@"; do
  # systemd needs SYS_ADMIN and an unmasked /proc for the sandboxes of its units.
  podman run --detach --name m$n --hostname m$n --network machines --ip 10.77.0.1$n --systemd always \
    --cap-add SYS_ADMIN,MKNOD,AUDIT_WRITE --security-opt unmask=/proc/* --security-opt seccomp=unconfined \
    --volume /root/.ssh/lab.pub:/root/.ssh/authorized_keys:ro --volume $npm_cache:/root/.npm stand-in /sbin/init
  podman exec m$n npm config set offline true
done
for n in "$@"; do until ssh m$n true 2>/dev/null; do sleep 0.5; done; done
