#!/bin/bash
# Runs the lab: namespaces and control groups in which a test may install and start anything. Needs root.
#   start.sh FOLDER
# Prints "ready", and runs until its standard input closes. Then all processes, mounts and networks of the lab disappear.
# FOLDER/enter runs a command in the lab.
set -euo pipefail
folder=$1

# Prints the type, the mount point and the options of each hierarchy of control groups.
hierarchies() { findmnt --raw --noheadings --types cgroup,cgroup2 --output FSTYPE,TARGET,FS-OPTIONS; }

if [ "${2-}" = inside ]; then
  mounted=$(hierarchies)
  umount --recursive --lazy /sys
  mount -t sysfs sysfs /sys
  grep -q '^cgroup2 /sys/fs/cgroup ' <<<"$mounted" || mount -t tmpfs tmpfs /sys/fs/cgroup
  while read -r type target options; do
    mkdir -p "$target" && mount -t "$type" -o "$options" "$type" "$target"
  done <<<"$mounted"
  mount --make-rshared /
  # Changes to these folders stay in the lab.
  for path in /etc /var/lib /var/log /root; do
    mkdir -p "$folder/changes$path/"{upper,work}
    mount -t overlay overlay -o "lowerdir=$path,upperdir=$folder/changes$path/upper,workdir=$folder/changes$path/work" $path
  done
  mkdir -p "$folder/containers" /var/lib/containers && mount --bind "$folder/containers" /var/lib/containers
  mount -t tmpfs tmpfs /run && mount -t tmpfs tmpfs /dev/shm
  rm -f /etc/resolv.conf && echo 'nameserver 10.0.2.3' >/etc/resolv.conf
  printf '[network]\nnetwork_backend = "netavark"\n[engine]\ncgroup_manager = "cgroupfs"\nevents_logger = "file"\n[containers]\ndefault_ulimits = ["nofile=%s", "nproc=%s"]\n' \
    "$(ulimit -Hn):$(ulimit -Hn)" 8192:8192 >/etc/containers/containers.conf
  ip link set lo up
  # Not even the installation may reach the metadata service of a cloud.
  ip route add unreachable 169.254.0.0/16
  touch "$folder/started"
  # As process 1, the shell also collects orphans.
  while read -r; do :; done
  exit
fi

groups=()
while read -r type target options; do
  [ "$type" = cgroup2 ] && name='' || name=$(cut -d, -f2 <<<"$options")
  own=$target$(grep -E "^[0-9]+:$name(,[^:]*)?:" /proc/self/cgroup | cut -d: -f3)
  group=$own/$(basename "$folder")
  mkdir "$group" && groups+=("$group")
  for file in cpuset.cpus cpuset.mems; do [ "$name" != cpuset ] || cat "$own/$file" >"$group/$file"; done
  # By default, all processes of a group together get the processor time of one process. The lab has about twenty.
  [ ! -e "$group/cpu.shares" ] || echo 20480 >"$group/cpu.shares"
done < <(hierarchies)
trap 'find "${groups[@]}" -depth -type d -delete' EXIT
join="for group in ${groups[*]}; do echo \$\$ >\$group/cgroup.procs; done"

sh -ec "$join; exec unshare --mount --net --uts --ipc --cgroup --pid --fork --kill-child --mount-proc \"\$@\"" - "$0" "$folder" inside <&0 &
lab=$!
until [ -e "$folder/started" ]; do kill -0 $lab && sleep 0.1 || exit 1; done
init=$(pgrep --parent $lab)
printf '#!/bin/sh -e\n%s\nexec nsenter --target %s --all "$@"\n' "$join" "$init" >"$folder/enter"
chmod +x "$folder/enter"

# Connects the lab to the registries of packages, without a change to the network of this machine. Lab.start ends this process after the installation.
slirp4netns --configure --mtu 65520 --disable-host-loopback --ready-fd 3 --exit-fd 0 "$init" outside 3>"$folder/connected" <&0 >&2 &
echo $! >"$folder/connection.pid"
until [ -s "$folder/connected" ]; do kill -0 $! && sleep 0.1 || exit 1; done
echo ready
wait $lab
