import { DEFAULT_SHAPE, fixedPorts, planCluster } from '@synod/launcher';
import { welcomeOf } from './welcome';

const PLAN = planCluster(DEFAULT_SHAPE, fixedPorts(12_379));

it('a ready service names its ports, its logs and a first call', () => {
  expect(welcomeOf('mapreduce-master', PLAN, '.synod', {}).split('\n')).toEqual([
    'mapreduce-master: mapreduce-master-1, mapreduce-master-2 ready',
    '  gRPC     127.0.0.1:12800 127.0.0.1:12801',
    '  metrics  127.0.0.1:13800 127.0.0.1:13801',
    '  logs     .synod/logs/mapreduce-master-*.log',
    "  try      grpcurl -plaintext -d '{}' 127.0.0.1:12800 synod.mapreduce.v1.MapReduce/ListJobs",
    '',
  ]);
});

it('the first call to a secure cluster presents the certificate of root', () => {
  const plan = { ...PLAN, security: { certsDir: '/my certs', jobFolders: [] } };
  expect(welcomeOf('consensus', plan, '.synod', {})).toContain(
    "grpcurl -cacert '/my certs/ca.pem' -cert '/my certs/users/root.pem' -key '/my certs/users/root.key' -H",
  );
});
