// @ts-check
'use strict';

/** End-to-end tests of the gate, by subject. All others run in the campaign. A file that joins should replace one, or be quick. */
const SUBJECTS = {
  consensus: { 'apps/consensus': ['consensus', 'membership', 'watchers', 'lease-reads', 'etcdctl', 'etcd3-client'] },
  'storage and transactions': { 'apps/cli': ['sdk', 'store', 'collections', 'collection-rules', 'queues', 'splits'] },
  backups: { 'apps/cli': ['backup-moment', 'backup-collection'] },
  jobs: {
    'apps/cli': ['job-collections', 'pipelines', 'sql'],
    'apps/mapreduce-master': ['jobs'],
    'apps/mapreduce-worker': ['executors'],
  },
  'old data': {
    'apps/cli': ['released-data'],
    'apps/consensus': ['data-format', 'snapshot', 'etcd-snapshot'],
    'apps/storage-shard': ['data-format'],
    'apps/mapreduce-master': ['data-format'],
  },
  'the rolling upgrade': { 'apps/cli': ['rolling'] },
  'the package and its public surface': { 'tools/package': ['package', 'surface'], 'apps/cli': ['usage'] },
  "the manual's examples": { 'tools/package': ['manual', 'reference'] },
  adapters: { 'tools/package': ['adapters'] },
  TLS: { 'apps/consensus': ['tls'], 'apps/cli': ['secure-up'] },
  'rights, namespaces and plain gRPC': { 'apps/cli': ['security', 'namespaces', 'tunnel', 'plain-grpc'] },
  'modes of files': { 'apps/cli': ['private-files'] },
  'who and what': { 'apps/cli': ['top', 'quota'] },
  'the work for one operation': { 'tools/simulator': ['counts'] },
  'kill -9': { 'libs/storage/wal': ['kill'], 'libs/storage/table-engine': ['kill'], 'tools/simulator': ['faults'] },
  'the etcd twin': { 'apps/consensus': ['etcd-twin', 'etcd-http-twin', 'etcd-auth-twin'] },
  'nx serve and grpcurl': { 'apps/cli': ['first-cluster'] },
  'the browser': { 'apps/console': ['console'], 'tools/playground': ['start'] },
  'the campaign': { 'tools/test': ['campaign'] },
};

module.exports = Object.values(SUBJECTS)
  .flatMap((projects) => Object.entries(projects))
  .flatMap(([project, names]) => names.map((name) => `${project}/e2e/${name}.e2e.spec.ts`));
