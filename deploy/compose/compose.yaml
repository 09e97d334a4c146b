# Three nodes of each service on one machine, with TLS and users. See docs/deployment.md.
name: synod

x-container: &container
  image: ${SYNOD_IMAGE:-synod}
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: [no-new-privileges]

x-node: &node
  <<: *container
  init: true
  restart: unless-stopped
  depends_on:
    certs: { condition: service_completed_successfully }
  environment:
    SYNOD_CERTS_DIR: /etc/synod
    SYNOD_INITIAL_CLUSTER: consensus-1=consensus-1:2380,consensus-2=consensus-2:2380,consensus-3=consensus-3:2380
    SYNOD_CONSENSUS: &members consensus-1:2379,consensus-2:2379,consensus-3:2379
    SYNOD_JOB_FOLDERS: /srv/jobs

# A worker runs two tasks at once, and keeps up to three executors of 2 GiB for each. The worker itself gets 1 GiB.
x-worker: &worker
  <<: *node
  mem_limit: 13g

services:
  # Creates the certificates at the first start. At every start, gives each service its own keys and no others.
  certs:
    <<: *container
    network_mode: none
    command:
      - sh
      - -ec
      - |
        cd /etc/synod
        [ -e ca.pem ] || synod certs create --certs-dir . --hosts '{node}'
        for service in consensus storage-shard txn-coordinator mapreduce-master mapreduce-worker console; do
          cp --parents ca.pem nodes/$$service* /srv/certs/$$service
        done
    volumes:
      - authority:/etc/synod
      - consensus-certs:/srv/certs/consensus
      - storage-shard-certs:/srv/certs/storage-shard
      - txn-coordinator-certs:/srv/certs/txn-coordinator
      - mapreduce-master-certs:/srv/certs/mapreduce-master
      - mapreduce-worker-certs:/srv/certs/mapreduce-worker
      - console-certs:/srv/certs/console

  # The command line, as the user root: docker compose run --rm synod status
  synod:
    <<: *container
    profiles: [tools]
    entrypoint: [synod]
    environment:
      SYNOD_CERTS_DIR: /etc/synod
      SYNOD_ENDPOINTS: *members
    working_dir: /srv/jobs
    volumes: [authority:/etc/synod, jobs:/srv/jobs]

  console:
    <<: *node
    command: synod console --listen [::]:3380
    environment:
      SYNOD_CERTS_DIR: /etc/synod
      SYNOD_ENDPOINTS: *members
    ports: ['127.0.0.1:3380:3380']
    volumes: [console-certs:/etc/synod:ro]

  consensus-1:
    <<: *node
    command: synod-consensus --node-id consensus-1 --host consensus-1
    volumes: [consensus-1:/var/lib/synod, consensus-certs:/etc/synod:ro]
  consensus-2:
    <<: *node
    command: synod-consensus --node-id consensus-2 --host consensus-2
    volumes: [consensus-2:/var/lib/synod, consensus-certs:/etc/synod:ro]
  consensus-3:
    <<: *node
    command: synod-consensus --node-id consensus-3 --host consensus-3
    volumes: [consensus-3:/var/lib/synod, consensus-certs:/etc/synod:ro]

  storage-shard-1:
    <<: *node
    command: synod-storage-shard --node-id storage-shard-1 --host storage-shard-1
    volumes: [storage-shard-1:/var/lib/synod, storage-shard-certs:/etc/synod:ro]
  storage-shard-2:
    <<: *node
    command: synod-storage-shard --node-id storage-shard-2 --host storage-shard-2
    volumes: [storage-shard-2:/var/lib/synod, storage-shard-certs:/etc/synod:ro]
  storage-shard-3:
    <<: *node
    command: synod-storage-shard --node-id storage-shard-3 --host storage-shard-3
    volumes: [storage-shard-3:/var/lib/synod, storage-shard-certs:/etc/synod:ro]

  txn-coordinator-1:
    <<: *node
    command: synod-txn-coordinator --node-id txn-coordinator-1 --host txn-coordinator-1
    volumes: [txn-coordinator-1:/var/lib/synod, txn-coordinator-certs:/etc/synod:ro]
  txn-coordinator-2:
    <<: *node
    command: synod-txn-coordinator --node-id txn-coordinator-2 --host txn-coordinator-2
    volumes: [txn-coordinator-2:/var/lib/synod, txn-coordinator-certs:/etc/synod:ro]
  txn-coordinator-3:
    <<: *node
    command: synod-txn-coordinator --node-id txn-coordinator-3 --host txn-coordinator-3
    volumes: [txn-coordinator-3:/var/lib/synod, txn-coordinator-certs:/etc/synod:ro]

  mapreduce-master-1:
    <<: *node
    command: synod-mapreduce-master --node-id mapreduce-master-1 --host mapreduce-master-1
    volumes: [mapreduce-master-1:/var/lib/synod, mapreduce-master-certs:/etc/synod:ro, jobs:/srv/jobs]
  mapreduce-master-2:
    <<: *node
    command: synod-mapreduce-master --node-id mapreduce-master-2 --host mapreduce-master-2
    volumes: [mapreduce-master-2:/var/lib/synod, mapreduce-master-certs:/etc/synod:ro, jobs:/srv/jobs]
  mapreduce-master-3:
    <<: *node
    command: synod-mapreduce-master --node-id mapreduce-master-3 --host mapreduce-master-3
    volumes: [mapreduce-master-3:/var/lib/synod, mapreduce-master-certs:/etc/synod:ro, jobs:/srv/jobs]

  mapreduce-worker-1:
    <<: *worker
    command: synod-mapreduce-worker --slots 2 --node-id mapreduce-worker-1 --host mapreduce-worker-1
    volumes: [mapreduce-worker-1:/var/lib/synod, mapreduce-worker-certs:/etc/synod:ro, jobs:/srv/jobs]
  mapreduce-worker-2:
    <<: *worker
    command: synod-mapreduce-worker --slots 2 --node-id mapreduce-worker-2 --host mapreduce-worker-2
    volumes: [mapreduce-worker-2:/var/lib/synod, mapreduce-worker-certs:/etc/synod:ro, jobs:/srv/jobs]
  mapreduce-worker-3:
    <<: *worker
    command: synod-mapreduce-worker --slots 2 --node-id mapreduce-worker-3 --host mapreduce-worker-3
    volumes: [mapreduce-worker-3:/var/lib/synod, mapreduce-worker-certs:/etc/synod:ro, jobs:/srv/jobs]

volumes:
  authority:
  jobs:
  console-certs:
  consensus-certs:
  consensus-1:
  consensus-2:
  consensus-3:
  storage-shard-certs:
  storage-shard-1:
  storage-shard-2:
  storage-shard-3:
  txn-coordinator-certs:
  txn-coordinator-1:
  txn-coordinator-2:
  txn-coordinator-3:
  mapreduce-master-certs:
  mapreduce-master-1:
  mapreduce-master-2:
  mapreduce-master-3:
  mapreduce-worker-certs:
  mapreduce-worker-1:
  mapreduce-worker-2:
  mapreduce-worker-3:
