# Installs the programs that end-to-end tests run. Those that Debian lacks go into a temporary folder.
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

# Installs Debian packages: install_from_debian PACKAGE …
install_from_debian() {
  local apt=(env DEBIAN_FRONTEND=noninteractive apt-get -qq -o Acquire::Retries=5)
  [ "$(id -u)" = 0 ] || apt=(sudo -n "${apt[@]}")
  "${apt[@]}" update && "${apt[@]}" install -y --no-install-recommends "$@" >/dev/null
}

# Installs the Debian packages of the programs that are missing: install_missing PROGRAM=PACKAGE …
install_missing() {
  local missing=() pair
  for pair; do
    command -v "${pair%=*}" >/dev/null || missing+=("${pair#*=}")
  done
  [ ${#missing[@]} = 0 ] || install_from_debian "${missing[@]}" || echo "could not install ${missing[*]}"
}

# Installs a program that Debian does not have: install_from_conda PROGRAM PACKAGE …
install_from_conda() {
  command -v "$1" >/dev/null && return 0
  micromamba create -q -y -p "$scratch/$2" -c conda-forge "${@:2}" >/dev/null || echo "could not install $2"
  export PATH="$PATH:$scratch/$2/bin"
}

# DuckDB runs SQL, and checks Parquet output. It is too large to be a dependency of the workspace.
install_duckdb() {
  npm install --silent --no-audit --no-fund --ignore-scripts --prefix "$scratch/duckdb" @duckdb/node-api@2.0.1-r.2 ||
    echo 'could not install DuckDB'
  export NODE_PATH="$scratch/duckdb/node_modules"
}

install_gate_tools() {
  install_missing curl=curl etcd=etcd-server etcdctl=etcd-client chromium=chromium sqlite3=sqlite3
  install_from_conda grpcurl grpcurl
  /usr/bin/python3 -c 'import grpc, google.protobuf' 2>/dev/null || install_from_debian python3-grpcio python3-protobuf ||
    echo 'could not install grpcio'
  # The libraries that docs/develop/adapters.md covers, and their suites for adapters. They would add 100 MB to the workspace.
  npm install --silent --no-audit --no-fund --ignore-scripts --prefix "$scratch/peers" \
    better-auth@1.7.33 @better-auth/test-utils@1.7.25 @better-auth/scim@1.7.32 @better-auth/api-key@1.7.32 \
    keyv@5.6.0 keyv-6@npm:keyv@6.3.0 @keyv/test-suite@2.1.2 vitest@5.1.2 \
    express@5.3.0 express-session@1.19.0 express-rate-limit@8.7.6 @types/express@5.0.6 @types/express-session@1.19.0 ||
    echo 'could not install the peers of the adapters'
  export NODE_PATH="$scratch/peers/node_modules:${NODE_PATH:-}"
}

# Installs the compilers and libraries for the stubs of docs/develop/grpc.md.
install_stub_tools() {
  install_missing go=golang-go javac=default-jdk-headless
  install_from_debian protobuf-compiler protobuf-compiler-grpc protoc-gen-go protoc-gen-go-grpc golang-google-grpc-dev \
    golang-google-protobuf-dev golang-github-golang-protobuf-1-5-dev \
    protobuf-compiler-grpc-java-plugin libgrpc-java libprotobuf-java libgoogle-common-protos-java libguava-java libnetty-java \
    libperfmark-java libgeronimo-annotation-1.3-spec-java || echo 'could not install the tools for stubs'
  install_from_conda python-grpc-tools-protoc grpcio-tools grpcio-status
}

# Installs the container engines and Kubernetes for the tests of docs/operate/deployment.md.
install_deployment_tools() {
  install_from_debian podman netavark aardvark-dns slirp4netns catatonit debootstrap iptables openssh-client containerd \
    containernetworking-plugins || echo 'could not install the tools for containers'
  install_from_conda docker docker-cli
  install_from_conda docker-compose docker-compose
  micromamba create -q -y -p "$scratch/kubernetes" -c conda-forge kubernetes-{client,node,server}=1.34 coredns >/dev/null ||
    echo 'could not install Kubernetes'
  # The machine's own kubectl may belong to a cloud's SDK, or to another version.
  export PATH="$scratch/kubernetes/bin:$PATH"
}

# Unpacks the etcd of Debian 14 as `etcd-3.5`, and leaves the machine's sources and its etcd 3.4 alone.
install_newer_etcd() {
  local folder=$scratch/etcd-3.5 mirror
  mkdir -p "$folder"/{lists/partial,bin}
  mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sed -n 1p)
  echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror forky main" >"$folder/sources.list"
  local apt=(apt-get -qq -o Dir::Etc::SourceList="$folder/sources.list" -o Dir::Etc::SourceParts=/dev/null
    -o Dir::State::Lists="$folder/lists" -o Dir::Cache="$folder")
  (cd "$folder" && "${apt[@]}" update && "${apt[@]}" download etcd-server/forky && dpkg-deb -x etcd-server*.deb files &&
    ln -s ../files/usr/bin/etcd bin/etcd-3.5) || echo 'could not install etcd 3.5'
  export PATH="$PATH:$folder/bin"
}

install_campaign_tools() {
  install_duckdb
  install_gate_tools
  install_missing promtool=prometheus h2load=nghttp2-client script=bsdutils unshare=util-linux ip=iproute2 mount=mount \
    systemd-notify=systemd python3=python3 nft=nftables vde_switch=vde-switch wirefilter=vde-wirefilter faketime=faketime
  install_stub_tools
  install_deployment_tools
  install_from_conda weed seaweedfs
  install_newer_etcd
}
