# Three hosts and three workers on one machine, with TLS and users. See README.md in this folder.
name: synod

x-container: &container
  image: ${SYNOD_IMAGE:-synod}
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: [no-new-privileges]
  # Docker keeps a log for ever by default.
  logging:
    driver: json-file
    options: { max-size: 10m, max-file: '5' }

# Settings for a backup in S3. Each passes through if your shell or the file .env sets it.
x-s3: &s3
  AWS_ACCESS_KEY_ID:
  AWS_SECRET_ACCESS_KEY:
  AWS_SESSION_TOKEN:
  AWS_ENDPOINT_URL_S3:
  AWS_ENDPOINT_URL:
  AWS_REGION:
  SYNOD_S3_ROLES:
  SYNOD_S3_ENCRYPTION:
  SYNOD_S3_KMS_KEY_ID:

x-node: &node
  <<: *container
  init: true
  restart: unless-stopped
  depends_on:
    certs: { condition: service_completed_successfully }
  environment:
    SYNOD_CERTS_DIR: /etc/synod
    SYNOD_CONSENSUS: &members m1:2379,m2:2379,m3:2379
    SYNOD_JOB_FOLDERS: /srv/jobs
    SYNOD_SCRATCH: /srv/jobs/.scratch
    # Each of the three storage nodes would otherwise plan with the whole machine.
    SYNOD_CACHE_SIZE: 512MiB

x-host: &host
  <<: *node
  command: >-
    synod host --hosts m1,m2,m3 --data-dir /var/lib/synod --certs-dir /etc/synod
    --services consensus,storage-shard,txn-coordinator,mapreduce-master

# Workers have containers of their own, so that the code of a job cannot read the keys and data of a host.
# A worker runs two tasks at once, and keeps up to three executors of 2 GiB for each. The worker itself gets 1 GiB.
x-worker: &worker
  <<: *node
  mem_limit: 13g

services:
  # Creates the certificates at the first start. At every start, gives the other containers their keys.
  certs:
    <<: *container
    network_mode: none
    command:
      - sh
      - -ec
      - |
        cd /etc/synod
        if [ ! -e ca.pem ]; then
          synod certs create --certs-dir . --hosts m1,m2,m3
          for worker in mapreduce-worker-1 mapreduce-worker-2 mapreduce-worker-3; do
            synod certs add node $$worker --certs-dir . --service mapreduce-worker --host $$worker --replace
          done
        elif [ ! -e hosts/m1 ]; then
          echo 'error: these volumes belong to the compose.yaml of a release before 0.3.0; keep that file, as docs/operate/upgrades.md says' >&2
          exit 1
        fi
        for host in m1 m2 m3; do cp -r hosts/$$host/* /srv/certs/$$host; done
        for service in mapreduce-worker console; do cp --parents ca.pem nodes/$$service* /srv/certs/$$service; done
        cp --parents ca.pem users/root.* /srv/certs/backup
    volumes:
      - authority:/etc/synod
      - m1-certs:/srv/certs/m1
      - m2-certs:/srv/certs/m2
      - m3-certs:/srv/certs/m3
      - mapreduce-worker-certs:/srv/certs/mapreduce-worker
      - console-certs:/srv/certs/console
      - backup-certs:/srv/certs/backup

  # The command line, as the user root: docker compose run --rm synod status
  synod:
    <<: *container
    profiles: [tools]
    entrypoint: [synod]
    environment:
      <<: *s3
      SYNOD_CERTS_DIR: /etc/synod
      SYNOD_ENDPOINTS: *members
    working_dir: /srv/jobs
    volumes: [authority:/etc/synod, jobs:/srv/jobs, backups:/srv/backups]

  # Keeps every moment of the last week restorable. It acts as the user root, because a backup includes the users.
  backup:
    <<: *node
    command:
      [synod, backup, follow, '${BACKUP_PLACE:-/srv/backups/followed}', --keep, '${BACKUP_KEEP:-7d}', --take-turns]
    hostname: backup
    environment:
      <<: *s3
      SYNOD_CERTS_DIR: /etc/synod
      SYNOD_ENDPOINTS: *members
    volumes: [backup-certs:/etc/synod:ro, backups:/srv/backups]

  console:
    <<: *node
    command: synod console --listen [::]:3380
    environment:
      SYNOD_CERTS_DIR: /etc/synod
      SYNOD_ENDPOINTS: *members
    ports: ['127.0.0.1:3380:3380']
    volumes: [console-certs:/etc/synod:ro]

  m1:
    <<: *host
    hostname: m1
    volumes: [m1:/var/lib/synod, m1-certs:/etc/synod:ro, jobs:/srv/jobs]
  m2:
    <<: *host
    hostname: m2
    volumes: [m2:/var/lib/synod, m2-certs:/etc/synod:ro, jobs:/srv/jobs]
  m3:
    <<: *host
    hostname: m3
    volumes: [m3:/var/lib/synod, m3-certs:/etc/synod:ro, jobs:/srv/jobs]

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
  backups:
  backup-certs:
  console-certs:
  m1:
  m1-certs:
  m2:
  m2-certs:
  m3:
  m3-certs:
  mapreduce-worker-certs:
  mapreduce-worker-1:
  mapreduce-worker-2:
  mapreduce-worker-3:
