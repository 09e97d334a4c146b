#!/bin/bash
# Starts Kubernetes with the nodes k1, k2 and k3, each in its own namespaces with a kubelet and containerd. Runs in the lab.
# The nodes receive the image `synod` from Podman. The API server keeps its state in a consensus member of Synod, in place of etcd.
set -euo pipefail
script=$(realpath "$0")
home=/var/lib/containers/kubernetes
mkdir -p $home && cd $home
start() { setsid "${@:2}" </dev/null &>"/var/log/$1.log" & }

if [ $# = 1 ]; then
  n=$1
  hostname k$n
  mount -t tmpfs tmpfs /run && mount -t tmpfs tmpfs /var/lib/cni && mount --make-rshared /
  # The kubelet would change these settings for the whole machine.
  for name in vm/{overcommit_memory,panic_on_oom} kernel/{panic,panic_on_oops,keys/root_maxkeys,keys/root_maxbytes}; do
    echo 0 >"/run/${name##*/}" && mount --bind "/run/${name##*/}" /proc/sys/$name
  done
  mkdir -p k$n/{cni,pods} /var/log/pods && mount --bind k$n/pods /var/log/pods
  cat >k$n/cni/pods.conflist <<END
{ "cniVersion": "1.0.0", "name": "pods", "plugins": [{ "type": "ptp",
  "ipam": { "type": "host-local", "subnet": "10.78.$n.0/24", "routes": [{ "dst": "0.0.0.0/0" }] } }] }
END
  cat >k$n/containerd.toml <<END
version = 2
root = "$home/k$n/containerd"
disabled_plugins = ["io.containerd.internal.v1.opt"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/pause:latest"
restrict_oom_score_adj = true
disable_apparmor = true
cni = { bin_dir = "/usr/lib/cni", conf_dir = "$home/k$n/cni" }
END
  containerd --config k$n/containerd.toml &
  until [ -S /run/containerd/containerd.sock ]; do sleep 0.2; done
  for image in synod pause; do ctr --namespace k8s.io images import $image.tar; done
  kubelet --config kubelet.yaml --kubeconfig /root/.kube/config --root-dir $home/k$n/kubelet --cert-dir k$n --node-ip 10.78.0.1$n
  exit
fi

ip link add kubernetes type bridge && ip address add 10.78.0.1/24 dev kubernetes && ip link set kubernetes up
sysctl -q net.ipv4.ip_forward=1 net.ipv4.conf.{all,default}.send_redirects=0
openssl genrsa -out accounts.key 2048
token=$(openssl rand -hex 16)
echo "$token,admin,admin,system:masters" >tokens.csv
export KUBECONFIG=/root/.kube/config
rm -f $KUBECONFIG
kubectl config set-cluster lab --server https://10.78.0.1:6443 --insecure-skip-tls-verify
kubectl config set-credentials admin --token "$token"
kubectl config set-context lab --cluster lab --user admin
kubectl config use-context lab
start state synod-consensus --data-dir state
start kube-apiserver kube-apiserver --etcd-servers http://127.0.0.1:2379 --cert-dir . --advertise-address 10.78.0.1 \
  --token-auth-file tokens.csv --service-cluster-ip-range 10.79.0.0/24 --kubelet-preferred-address-types InternalIP \
  --service-account-issuer lab --service-account-key-file accounts.key --service-account-signing-key-file accounts.key

mkdir -p pause /var/lib/cni && cp "$(command -v catatonit)" pause
tar -C pause -c . | podman import --quiet --change 'ENTRYPOINT ["/catatonit", "-P"]' - localhost/pause
podman save --quiet --output synod.tar docker.io/library/synod
podman save --quiet --output pause.tar localhost/pause
cat >kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: { anonymous: { enabled: true }, webhook: { enabled: false } }
authorization: { mode: AlwaysAllow }
featureGates: { KubeletInUserNamespace: true }
clusterDNS: [10.78.0.1]
clusterDomain: cluster.local
cgroupsPerQOS: false
enforceNodeAllocatable: []
evictionHard: { memory.available: 1Mi }
imageGCHighThresholdPercent: 100
localStorageCapacityIsolation: false
failSwapOn: false
makeIPTablesUtilChains: false
oomScoreAdj: 0
syncFrequency: 10s
END
cat >Corefile <<END
. {
  bind 10.78.0.1
  kubernetes cluster.local {
    kubeconfig $KUBECONFIG lab
  }
}
END

until kubectl get --raw /readyz &>/dev/null; do sleep 1; done
start kube-controller-manager kube-controller-manager --kubeconfig $KUBECONFIG --leader-elect=false --secure-port 0
start kube-scheduler kube-scheduler --kubeconfig $KUBECONFIG --leader-elect=false --secure-port 0
start coredns coredns -conf Corefile
for n in 1 2 3; do
  ip netns add k$n
  ip link add k$n master kubernetes up type veth peer eth0 netns k$n
  ip route add 10.78.$n.0/24 via 10.78.0.1$n
  ip netns exec k$n sh -ec "ip link set lo up; ip link set eth0 up; ip address add 10.78.0.1$n/24 dev eth0
    ip route add default via 10.78.0.1; sysctl -q net.ipv4.ip_forward=1"
  start k$n nsenter --net=/run/netns/k$n unshare --mount --uts --pid --fork --kill-child --mount-proc "$script" $n
  echo $! >/run/k$n.pid
  for disk in a b c; do
    mkdir -p k$n/disk-$disk
    cat <<END
---
apiVersion: v1
kind: PersistentVolume
metadata: { name: k$n-$disk }
spec:
  storageClassName: local
  accessModes: [ReadWriteOnce]
  capacity: { storage: 50Gi }
  local: { path: $home/k$n/disk-$disk }
  nodeAffinity:
    required: { nodeSelectorTerms: [{ matchExpressions: [{ key: kubernetes.io/hostname, operator: In, values: [k$n] }] }] }
END
  done
done >disks.yaml
kubectl apply --filename disks.yaml --filename - <<END
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: { name: local, annotations: { storageclass.kubernetes.io/is-default-class: 'true' } }
provisioner: kubernetes.io/no-provisioner
volumeBindingMode: WaitForFirstConsumer
END
until kubectl wait --for condition=Ready node/k{1,2,3} &>/dev/null; do sleep 2; done
