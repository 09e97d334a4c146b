import { readConfig } from './config';

const read = (argv: readonly string[], env: Record<string, string> = {}) => readConfig({ argv, env });

const FLAGS_OF_3_4 = `name data-dir wal-dir snapshot-count heartbeat-interval election-timeout initial-election-tick-advance listen-peer-urls
  listen-client-urls max-snapshots max-wals quota-backend-bytes backend-batch-interval backend-batch-limit max-txn-ops max-request-bytes
  max-concurrent-streams grpc-keepalive-min-time grpc-keepalive-interval grpc-keepalive-timeout initial-advertise-peer-urls initial-cluster
  initial-cluster-state initial-cluster-token advertise-client-urls discovery discovery-fallback discovery-proxy discovery-srv
  discovery-srv-name strict-reconfig-check pre-vote auto-compaction-retention auto-compaction-mode enable-v2 cert-file key-file
  client-cert-auth client-crl-file client-cert-allowed-hostname trusted-ca-file auto-tls peer-cert-file peer-key-file peer-client-cert-auth
  peer-trusted-ca-file peer-cert-allowed-cn peer-cert-allowed-hostname peer-auto-tls peer-crl-file cipher-suites cors host-whitelist auth-token
  bcrypt-cost auth-token-ttl enable-pprof metrics listen-metrics-urls logger log-outputs log-level proxy proxy-failure-wait
  proxy-refresh-interval proxy-dial-timeout proxy-write-timeout proxy-read-timeout experimental-initial-corrupt-check
  experimental-corrupt-check-time experimental-enable-v2v3 experimental-backend-bbolt-freelist-type experimental-enable-lease-checkpoint
  experimental-compaction-batch-limit experimental-peer-skip-client-san-verification experimental-watch-progress-notify-interval
  experimental-warning-apply-duration force-new-cluster debug log-package-levels config-file unsafe-no-fsync`;
const NEW_IN_3_5 = `listen-client-http-urls backend-bbolt-freelist-type socket-reuse-port socket-reuse-address raft-read-timeout
  raft-write-timeout v2-deprecation client-cert-file client-key-file peer-client-cert-file peer-client-key-file self-signed-cert-validity
  tls-min-version tls-max-version enable-log-rotation log-rotation-config-json enable-grpc-gateway experimental-enable-distributed-tracing
  experimental-distributed-tracing-address experimental-distributed-tracing-service-name experimental-distributed-tracing-instance-id
  experimental-distributed-tracing-sampling-rate experimental-compact-hash-check-enabled experimental-compact-hash-check-time
  experimental-enable-lease-checkpoint-persist experimental-compaction-sleep-interval experimental-downgrade-check-time
  experimental-memory-mlock experimental-txn-mode-write-with-shared-buffer experimental-bootstrap-defrag-threshold-megabytes
  experimental-stop-grpc-service-on-defrag experimental-snapshot-catchup-entries`;
const NEW_IN_3_6 = `feature-gates log-format discovery-token discovery-endpoints discovery-dial-timeout discovery-request-timeout
  discovery-keepalive-time discovery-keepalive-timeout discovery-insecure-transport discovery-insecure-skip-tls-verify discovery-cert
  discovery-key discovery-cacert discovery-user discovery-password bootstrap-defrag-threshold-megabytes compaction-batch-limit
  compact-hash-check-time compaction-sleep-interval corrupt-check-time enable-distributed-tracing distributed-tracing-address
  distributed-tracing-instance-id distributed-tracing-sampling-rate distributed-tracing-service-name downgrade-check-time max-learners
  experimental-max-learners memory-mlock peer-skip-client-san-verification snapshot-catchup-entries warning-apply-duration
  warning-unary-request-duration experimental-warning-unary-request-duration watch-progress-notify-interval`;
const FLAGS = [FLAGS_OF_3_4, NEW_IN_3_5, NEW_IN_3_6].flatMap((text) => text.split(/\s+/));

/** Returns the error or the notes that settings cause. */
function complaints(argv: readonly string[], env: Record<string, string> = {}): readonly string[] {
  try {
    return read(argv, env).notes;
  } catch (error) {
    return [(error as Error).message];
  }
}

describe('flags of etcd', () => {
  it('are all known, also as variables', () => {
    const found = FLAGS.flatMap((flag) => [
      ...complaints([`--${flag}=9`]),
      ...complaints([], { [`ETCD_${flag.replaceAll('-', '_').toUpperCase()}`]: '9' }),
    ]);
    expect(found.filter((text) => /unknown argument|is not a setting/.test(text))).toEqual([]);
  });

  it('without a meaning here cause one note each', () => {
    expect(
      complaints(['--max-wals', '5', '--pre-vote', '--host-whitelist=*', '--max-wals=6', '--memory-mlock']),
    ).toEqual([
      '--max-wals has no effect here; ignored',
      '--pre-vote has no effect here; ignored',
      '--memory-mlock has no effect here; ignored',
    ]);
  });

  it.each(['--discovery-token=t', '--discovery-endpoints=http://a:1'])('%s ends the start', (flag) => {
    expect(() => read([flag])).toThrow('there is no discovery of members');
  });

  it.each([
    [[], undefined],
    [['--watch-progress-notify-interval=0s'], undefined],
    [['--watch-progress-notify-interval=5s'], 5_000_000],
    [['--experimental-watch-progress-notify-interval=1ms'], 100_000],
  ])('%j sets the interval of progress notifications to %s µs', (argv, watchProgressUs) => {
    expect(read(argv)).toMatchObject({ watchProgressUs, notes: [] });
  });

  it.each([
    [[], {}],
    [
      ['--grpc-keepalive-interval=2h', '--grpc-keepalive-timeout=20s'],
      { keepaliveTimeMs: 7_200_000, keepaliveTimeoutMs: 20_000 },
    ],
    [['--grpc-keepalive-interval=1ms'], { keepaliveTimeMs: 1_000 }],
    [['--grpc-keepalive-interval=0'], { keepaliveTimeMs: Infinity }],
    [['--grpc-keepalive-interval=5s', '--grpc-keepalive-timeout=0s'], { keepaliveTimeMs: Infinity }],
  ])('%j sets the pings of clients', (argv, limits) => {
    expect(read(argv).clientKeepalive).toEqual(limits);
  });

  it.each([
    [['--log-format=console', '--logger=zap'], 'console'],
    [['--log-format=json', '--logger=zap'], 'zap'],
    [['--log-format=json', '--logger=capnslog'], 'zap'],
    [['--log-format=json'], 'json'],
  ])('%j logs as %s', (argv, format) => {
    expect(read(argv).log.format).toBe(format);
  });
});

describe('feature gates', () => {
  it.each([
    ['--feature-gates=', false, 600],
    ['--feature-gates=InitialCorruptCheck=true', true, 600],
    ['--feature-gates=InitialCorruptCheck=true --feature-gates=CompactHashCheck=true', true, 60],
    ['--feature-gates=InitialCorruptCheck=true --feature-gates=InitialCorruptCheck=false', false, 600],
    ['--feature-gates=InitialCorruptCheck=false,AllAlpha=true', false, 60],
    ['--feature-gates=AllAlpha=true --experimental-compact-hash-check-enabled=false', true, 600],
    ['--feature-gates=CompactHashCheck=true --compact-hash-check-time=2m --corrupt-check-time=1h', false, 120],
    ['--experimental-compact-hash-check-enabled --corrupt-check-time=5s', false, 5],
    ['--corrupt-check-time=300', false, 1],
  ])('%s: initial check %s, comparisons every %i s', (flags, initialCorruptCheck, seconds) => {
    expect(read(flags.split(' '))).toMatchObject({ initialCorruptCheck, stateCheckUs: seconds * 1e6, notes: [] });
  });

  it('without a meaning here cause one note each', () => {
    expect(
      complaints([], { ETCD_FEATURE_GATES: 'SetMemberLocalAddr=true, LeaseCheckpoint=1,LeaseCheckpoint=t' }),
    ).toEqual([
      'ETCD_FEATURE_GATES LeaseCheckpoint has no effect here; ignored',
      'ETCD_FEATURE_GATES SetMemberLocalAddr has no effect here; ignored',
    ]);
  });

  it.each([
    ['--feature-gates=Initial=true', '"Initial" is not a feature gate; there are AllAlpha, '],
    ['--feature-gates=InitialCorruptCheck', 'write InitialCorruptCheck=true or InitialCorruptCheck=false'],
    ['--feature-gates=InitialCorruptCheck=yes', 'write InitialCorruptCheck=true or'],
    [
      '--feature-gates=InitialCorruptCheck=false --experimental-initial-corrupt-check',
      '--feature-gates InitialCorruptCheck=false contradicts --experimental-initial-corrupt-check',
    ],
  ])('%s is an error', (flags, message) => {
    expect(() => read(flags.split(' '))).toThrow(message);
  });
});
