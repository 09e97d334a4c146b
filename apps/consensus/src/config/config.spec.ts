import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { UsageError } from '@synod/service-kit';
import { readConfig } from './config';

const read = (argv: readonly string[], env: Record<string, string> = {}) => readConfig({ argv, env });

function errorOf(argv: readonly string[], env: Record<string, string> = {}): string {
  try {
    read(argv, env);
  } catch (error) {
    if (error instanceof UsageError) return error.message;
    throw error;
  }
  return 'taken';
}

/** Command-line flags from etcd's clustering guide. */
const GUIDE = [
  ...['--name', 'infra_1', '--initial-advertise-peer-urls', 'http://10.0.1.11:2380'],
  ...['--listen-peer-urls', 'http://10.0.1.11:2380'],
  ...['--listen-client-urls', 'http://10.0.1.11:2379,http://127.0.0.1:2379'],
  ...['--advertise-client-urls', 'http://10.0.1.11:2379', '--initial-cluster-token', 'etcd-cluster-1'],
  '--initial-cluster',
  'infra0=http://10.0.1.10:2380,infra_1=http://10.0.1.11:2380,infra2=http://10.0.1.12:2380',
  ...['--initial-cluster-state', 'new'],
];
const CERTS = ['--cert-file', 'c.pem', '--key-file', 'c.key'];
const PEER_CERTS = ['--peer-cert-file', 'p.pem', '--peer-key-file', 'p.key'];

describe('without settings', () => {
  it("a node bootstraps a single-member cluster on loopback, with etcd's defaults", () => {
    expect(read([])).toMatchObject({
      nodeId: 'default',
      dataDir: 'default.etcd',
      clients: { listeners: [{ address: '127.0.0.1:2379', tls: false }], tls: undefined },
      peers: { listeners: [{ address: '127.0.0.1:2380', tls: false }], tls: undefined },
      http: [],
      initialMembers: [{ nodeId: 'default', address: '127.0.0.1:2380' }],
      times: { heartbeatUs: 100_000, electionTimeoutUs: 1_000_000 },
      limits: { requestBytesMax: 1_572_864, txnOperationsMax: 128 },
      notes: [],
    });
  });
});

describe("etcd's own flags", () => {
  it("etcd's flags are accepted as in its clustering guide, with a note for each address that other machines reach", () => {
    const config = read(GUIDE);
    expect(config).toMatchObject({
      nodeId: 'infra_1',
      dataDir: 'infra_1.etcd',
      clients: {
        listeners: [
          { address: '10.0.1.11:2379', tls: false },
          { address: '127.0.0.1:2379', tls: false },
        ],
        advertised: [{ scheme: 'http', address: '10.0.1.11:2379' }],
      },
      peers: { advertised: [{ scheme: 'http', address: '10.0.1.11:2380' }] },
      initialClusterToken: 'etcd-cluster-1',
    });
    expect(config.initialMembers.map(({ address }) => address)).toEqual([
      '10.0.1.10:2380',
      '10.0.1.11:2380',
      '10.0.1.12:2380',
    ]);
    expect(config.notes).toEqual([
      '--listen-client-urls http://10.0.1.11:2379 is reachable from other machines and has no TLS',
      '--listen-peer-urls http://10.0.1.11:2380 is reachable from other machines and has no TLS',
    ]);
  });

  it.each([
    [2, 0],
    [4, 1],
  ])('an even number of members, %i, causes a note', (count, spare) => {
    const members = ['default', 'b', 'c', 'd']
      .slice(0, count)
      .map((name, index) => `${name}=http://127.0.0.1:${2380 + index}`);
    const config = read(['--initial-cluster', members.join()]);
    expect(config.initialMembers).toHaveLength(count);
    expect(config.notes).toEqual([
      `--initial-cluster: of ${count} members ${spare} may fail, as with ${count - 1} members, but every write waits for one more member`,
    ]);
  });

  it("etcd's flags, Synod's flags and the ETCD_ variables give the same configuration", () => {
    const own = [
      '--node-id',
      'n1',
      '--listen',
      '127.0.0.1:1',
      '--peer-listen',
      '127.0.0.1:2',
      '--http-listen',
      '[::1]:3',
    ];
    const ours = read(own);
    expect(
      read(['--listen-client-urls=127.0.0.1:1', '--listen-peer-urls', '127.0.0.1:2', '--listen-metrics-urls=[::1]:3'], {
        ETCD_NAME: 'n1',
      }),
    ).toEqual(ours);
    const env = { ETCD_NAME: 'n1', ETCD_LISTEN_CLIENT_URLS: '127.0.0.1:1', SYNOD_PEER_LISTEN: '127.0.0.1:2' };
    expect(read(['--listen-metrics-urls', '[::1]:3'], env)).toEqual(ours);
    expect(errorOf(['--name', 'a', '--node-id', 'a'])).toBe(
      '--name and --node-id are one setting and both given; keep one',
    );
    expect(errorOf([], { ETCD_NAME: 'a', SYNOD_NODE_ID: 'a' })).toBe(
      'SYNOD_NODE_ID and ETCD_NAME are one setting and both set; keep one',
    );
  });

  it('flags set times, limits and log levels', () => {
    const flags = [
      '--heartbeat-interval=20',
      '--election-timeout',
      '200',
      '--max-request-bytes',
      '4096',
      '--max-txn-ops=7',
    ];
    expect(read([...flags, '--log-level=panic'])).toMatchObject({
      times: { heartbeatUs: 20_000, electionTimeoutUs: 200_000, tickUs: 10_000 },
      limits: { requestBytesMax: 4_096, txnOperationsMax: 7 },
      log: { level: 'error' },
    });
  });

  it('flags set the format and the targets of the log', () => {
    expect(read([]).log).toEqual({ level: 'info', format: 'json', outputs: ['default'] });
    const flags = ['--debug', '--logger=zap', '--log-outputs', 'stderr,/var/log/etcd.log'];
    expect(read(flags).log).toEqual({ level: 'debug', format: 'zap', outputs: ['stderr', '/var/log/etcd.log'] });
    expect(read(['--log-output=stdout']).log.outputs).toEqual(['stdout']);
  });

  it('flags set the lifetime of tokens, the cost of passwords, the time between corruption checks, and the streams of a connection', () => {
    expect(read([])).toMatchObject({
      simpleTokenTtlUs: 300_000_000,
      passwordCostLog2: 10,
      stateCheckUs: 600_000_000,
      clientStreamsMax: Infinity,
    });
    const flags = ['--auth-token-ttl=5', '--bcrypt-cost=4', '--experimental-corrupt-check-time=1m30s'];
    flags.push('--max-concurrent-streams=9');
    expect(read(flags)).toMatchObject({
      simpleTokenTtlUs: 5_000_000,
      passwordCostLog2: 4,
      stateCheckUs: 90_000_000,
      clientStreamsMax: 9,
    });
  });

  it('the initial corruption check is off, unless one of its two flags is given', () => {
    const given = [[], ['--initial-corrupt-check'], ['--experimental-initial-corrupt-check=true']];
    expect(given.map((flags) => read(flags).initialCorruptCheck)).toEqual([false, true, true]);
  });

  it.each([
    '--listen-metrics-urls=',
    '--auto-compaction-mode=',
    '--auto-compaction-retention=',
    '--snapshot-count=0',
    '--auth-token-ttl=0',
  ])('%s means the default, as with etcd', (flag) => {
    expect(read([flag])).toEqual(read([]));
  });

  it('flags restrict HTTP requests', () => {
    expect(read([])).toMatchObject({ jsonGateway: true, httpAccess: {} });
    const flags = ['--enable-grpc-gateway=false', '--host-whitelist=localhost,db', '--cors=*'];
    expect(read(flags)).toMatchObject({
      jsonGateway: false,
      httpAccess: { hosts: new Set(['localhost', 'db']), origins: new Set(['*']) },
      notes: [],
    });
  });

  it('flags limit the size of the log', () => {
    expect(read(['--snapshot-count', '5000', '--log-segment-bytes=65536']).logLimits).toMatchObject({
      tailInstances: 5_000,
      segmentBytes: 65_536,
    });
  });

  it('flags set whether the leader answers reads under a lease, and the clock drift that the lease allows for', () => {
    expect(read([])).toMatchObject({ leases: undefined, notes: [] });
    expect(read(['--lease-reads']).leases).toEqual({ maxClockDriftPpm: 100_000 });
    expect(read(['--lease-reads', '--max-clock-drift-ppm=500']).leases).toEqual({ maxClockDriftPpm: 500 });
    expect(() => read(['--max-clock-drift-ppm=1000000'])).toThrow('--max-clock-drift-ppm');
  });

  it('a flag turns the checks of membership changes off', () => {
    expect(read([]).strictReconfigCheck).toBe(true);
    expect(read(['--strict-reconfig-check=false'])).toMatchObject({ strictReconfigCheck: false, notes: [] });
  });

  it('flags set the history and the amount of data that are kept', () => {
    expect(read([])).toMatchObject({ retention: 'quota', quotaBytes: 2 * 2 ** 30, notes: [] });
    expect(read(['--auto-compaction-retention', '1h30m']).retention).toEqual({
      mode: 'periodic',
      periodUs: 5_400_000_000,
    });
    expect(read(['--auto-compaction-retention', '3']).retention).toEqual({
      mode: 'periodic',
      periodUs: 10_800_000_000,
    });
    expect(read(['--auto-compaction-mode=revision', '--auto-compaction-retention', '1000']).retention).toEqual({
      mode: 'revision',
      revisions: 1_000,
    });
    expect(read(['--auto-compaction-retention', '0']).retention).toBeUndefined();
    expect(read(['--quota-backend-bytes', '-1']).quotaBytes).toBe(Infinity);
    expect(read(['--quota-backend-bytes=8589934592']).quotaBytes).toBe(8_589_934_592);
  });

  it('an unknown ETCD_ variable causes a note, and an unsupported one that affects safety an error', () => {
    expect(() => read([], { ETCD_CLIENT_CERT_AUHT: 'true' })).toThrow('did you mean ETCD_CLIENT_CERT_AUTH?');
    expect(read([], { ETCD_PORT: 'tcp://10.0.0.1:2379' }).notes).toEqual([
      'ETCD_PORT is not a setting of consensus; ignored',
    ]);
    expect(errorOf([], { ETCD_DISCOVERY: 'x' })).toMatch(/^ETCD_DISCOVERY "x": there is no discovery/);
    expect(read([], { ETCD_AUTO_TLS: 'false', ETCD_CERT_FILE: '' }).notes).toEqual([]);
  });
});

describe("etcd's configuration file", () => {
  const folder = mkdtempSync(path.join(tmpdir(), 'synod-etcd-file-'));
  afterAll(() => rmSync(folder, { recursive: true }));
  const file = (text: string): string => {
    const name = path.join(folder, 'etcd.conf.yml');
    writeFileSync(name, text);
    return name;
  };

  it('replaces flags and variables', () => {
    const name = file(`
      name: 'infra0'
      data-dir: /var/lib/etcd
      wal-dir:
      snapshot-count: 5000
      listen-client-urls: http://127.0.0.1:1,http://127.0.0.1:2
      strict-reconfig-check: false
      client-transport-security:
        cert-file: c.pem
        key-file: c.key
      peer-transport-security: { cert-file: p.pem, key-file: p.key, client-cert-auth: false }
      log-outputs: [stderr]
      proxy: 'off'
    `);
    const config = read(['--config-file', name, '--name=other'], { ETCD_DATA_DIR: '/elsewhere' });
    expect(config).toMatchObject({
      nodeId: 'infra0',
      dataDir: '/var/lib/etcd',
      strictReconfigCheck: false,
      logLimits: { tailInstances: 5_000 },
      clients: { tls: { identity: { cert: { path: 'c.pem' } } } },
      peers: { tls: { identity: { cert: { path: 'p.pem' } } } },
    });
    expect(config.clients.listeners.map(({ address }) => address)).toEqual(['127.0.0.1:1', '127.0.0.1:2']);
    expect(read([], { ETCD_CONFIG_FILE: name }).nodeId).toBe('infra0');
  });

  it('must not have an unknown key', () => {
    const name = file('client-transport-security: { client-cert-auht: true }');
    expect(errorOf(['--config-file', name])).toMatch(
      /client-cert-auht" in .*:1 is not a setting of consensus; correct it/,
    );
  });

  it('restricts the names in certificates with lists', () => {
    const security = (rule: string): string => `{ cert-file: c, key-file: k, trusted-ca-file: a, ${rule} }`;
    const names = (client: string, peer: string): unknown[] => {
      const text = `client-transport-security: ${security(client)}\npeer-transport-security: ${security(peer)}`;
      const { clients, peers, notes } = read(['--config-file', file(text)]);
      return [clients.tls?.requiredName, peers.tls?.requiredName, ...notes];
    };
    expect(names('allowed-cn: [a, b]', 'allowed-hostname: [c]')).toEqual([
      { kind: 'common-name', name: 'a', alternatives: ['b'] },
      { kind: 'host', name: 'c', alternatives: [] },
    ]);
    expect(names('allowed-hostname: [a], allowed-cn: []', 'allowed-cn: [b], allowed-hostname: ')).toEqual([
      { kind: 'host', name: 'a', alternatives: [] },
      { kind: 'common-name', name: 'b', alternatives: [] },
    ]);
    expect(() => names('allowed-cn: ["a,b"]', '')).toThrow(/:1: .*allowed-cn: a name cannot contain a comma$/);
  });

  it('has the keys and sections of etcd 3.6', () => {
    const name = file(`
      feature-gates: InitialCorruptCheck=true
      watch-progress-notify-interval: 5000000000
      socket-options: { reuse-port: true }
      experimental-snapshot-catch-up-entries: 5000
    `);
    expect(read(['--config-file', name])).toMatchObject({
      initialCorruptCheck: true,
      watchProgressUs: 5_000_000,
      notes: [
        `${name}:4: socket-options.reuse-port has no effect here; ignored`,
        `${name}:5: experimental-snapshot-catch-up-entries has no effect here; ignored`,
      ],
    });
    expect(errorOf(['--config-file', file('discovery-config: { token: t }')])).toContain('there is no discovery');
  });

  it('a wrong value is an error with the file and the line', () => {
    const name = file('name: infra0\npeer-transport-security:\n  auto-tls: perhaps\n');
    expect(errorOf(['--config-file', name])).toBe(
      `${name}:3: peer-transport-security.auto-tls "perhaps": true or false`,
    );
  });

  it('must exist, and contain settings', () => {
    expect(errorOf(['--config-file', '/nowhere.yml'])).toMatch(/^the configuration file \/nowhere.yml cannot be read/);
    expect(errorOf(['--config-file', file('- a')])).toMatch(/contains no settings$/);
  });
});

describe('TLS', () => {
  it('a listener uses TLS if its URL says https, or if it has no scheme and there is a certificate', () => {
    const config = read([...CERTS, '--trusted-ca-file=ca.pem', '--client-cert-auth', ...PEER_CERTS]);
    expect(config.clients).toEqual({
      ownCertificateYears: undefined,
      listeners: [{ address: '127.0.0.1:2379', tls: true }],
      advertised: [{ scheme: 'https', address: '127.0.0.1:2379' }],
      tls: {
        identity: { cert: { path: 'c.pem', name: '--cert-file' }, key: { path: 'c.key', name: '--key-file' } },
        ca: { path: 'ca.pem', name: '--trusted-ca-file' },
      },
    });
    expect(config.peers.advertised).toEqual([{ scheme: 'https', address: '127.0.0.1:2380' }]);
    const abroad = ['--listen-client-urls=https://0.0.0.0:2379', '--advertise-client-urls=https://db1:2379'];
    expect(read([...CERTS, ...abroad]).notes).toEqual([]);
  });

  it("etcd's rules for certificates apply to clients or members", () => {
    const clients = [
      ...CERTS,
      '--trusted-ca-file=ca.pem',
      '--client-crl-file=c.crl',
      '--client-cert-allowed-hostname=a',
    ];
    const suites = 'TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,TLS_RSA_WITH_AES_256_CBC_SHA';
    const peers = [...PEER_CERTS, '--peer-trusted-ca-file=ca.pem', '--peer-cert-allowed-cn=etcd'];
    const config = read([...clients, ...peers, '--cipher-suites', suites]);
    const ciphers = 'ECDHE-RSA-AES128-GCM-SHA256:AES256-SHA';
    expect(config.clients.tls).toMatchObject({
      revoked: { path: 'c.crl', name: '--client-crl-file' },
      requiredName: { kind: 'host', name: 'a' },
      ciphers,
    });
    expect(config.peers.tls).toMatchObject({ requiredName: { kind: 'common-name', name: 'etcd' }, ciphers });
  });

  it('a cipher suite of TLS 1.3 keeps that version on', () => {
    const { tls } = read([...CERTS, '--cipher-suites=TLS_AES_256_GCM_SHA384,TLS_RSA_WITH_AES_256_CBC_SHA']).clients;
    expect(tls).toMatchObject({ ciphers: 'TLS_AES_256_GCM_SHA384:AES256-SHA', maxVersion: 'TLSv1.3' });
  });

  it('with automatic TLS, the certificates are in the data folder', () => {
    const config = read(['--auto-tls', '--peer-auto-tls', '--data-dir=/data']);
    expect(config).toMatchObject({
      clients: { ownCertificateYears: 1, listeners: [{ tls: true }] },
      peers: { ownCertificateYears: 1, listeners: [{ tls: true }], tls: { acceptsAnyServer: true } },
    });
    expect(config.peers.tls?.identity?.cert.path).toBe('/data/fixtures/peer/cert.pem');
    expect(read([...CERTS, '--auto-tls']).clients).toMatchObject({
      ownCertificateYears: undefined,
      tls: { identity: { cert: { path: 'c.pem' } } },
    });
  });

  it('an http URL for other machines is refused beside a certificate, unless it is meant', () => {
    const flags = [...CERTS, '--listen-client-urls', 'http://10.0.0.1:1'];
    expect(errorOf(flags)).toContain('write https://, or add --insecure-listen');
    expect(read([...flags, '--insecure-listen']).clients.listeners).toMatchObject([{ tls: false }]);
  });

  it('a listener with an http URL does not use TLS, and a note says so', () => {
    expect(read([...CERTS, '--listen-client-urls', 'http://127.0.0.1:1']).notes).toEqual([
      '--listen-client-urls http://127.0.0.1:1 does not use TLS, and ignores --cert-file',
    ]);
  });

  it.each([
    [['--listen', 'https://127.0.0.1:1'], '--listen https://127.0.0.1:1: https needs --cert-file and its key'],
    [['--listen-metrics-urls=https://[::1]:1'], '--listen-metrics-urls https://[::1]:1: https needs --cert-file'],
    [
      [...PEER_CERTS, '--peer-trusted-ca-file=a', '--peer-cert-allowed-cn=a', '--peer-cert-allowed-hostname=a'],
      '--peer-cert-allowed-cn and --peer-cert-allowed-hostname exclude each other; keep one',
    ],
    [
      [...CERTS, '--client-crl-file=a'],
      '--client-crl-file a has no effect without the file of a certificate authority',
    ],
    [['--cipher-suites=TLS_RSA_WITH_RC4_128_SHA'], /TLS_RSA_WITH_RC4_128_SHA is not supported$/],
    [
      ['--tls-min-version=TLS1.3', '--tls-max-version=TLS1.2'],
      '--tls-min-version TLS1.3 is above --tls-max-version TLS1.2',
    ],
    [['--tls-min-version=TLS1.1'], '--tls-min-version "TLS1.1": TLS1.2 or TLS1.3'],
    [
      ['--tls-min-version=TLS1.3', '--cipher-suites=TLS_RSA_WITH_AES_256_CBC_SHA'],
      '--cipher-suites has only suites of TLS 1.2, but --tls-min-version is TLS1.3',
    ],
    [
      ['--tls-max-version=TLS1.2', '--cipher-suites=TLS_AES_256_GCM_SHA384'],
      '--cipher-suites has only suites of TLS 1.3, but --tls-max-version is TLS1.2',
    ],
    [
      [...PEER_CERTS, '--peer-client-cert-file=c'],
      '--peer-client-cert-file c: a certificate and its key must be given together',
    ],
    [
      ['--peer-client-cert-file=c', '--peer-client-key-file=k'],
      '--peer-client-cert-file c has no effect without --peer-cert-file',
    ],
    [['--cert-file', 'c'], '--cert-file c: a certificate and its key must be given together'],
    [['--peer-key-file', 'k'], '--peer-key-file k: a certificate and its key must be given together'],
    [['--trusted-ca-file', 'a'], '--trusted-ca-file a has no effect without a certificate and its key'],
    [[...CERTS, '--client-cert-auth'], '--client-cert-auth: needs the file of a certificate authority'],
    [
      [...PEER_CERTS, '--initial-cluster', 'default=http://127.0.0.1:2380'],
      '--initial-cluster has this node at http://127.0.0.1:2380, but --peer-listen serves no http',
    ],
    [
      ['--initial-advertise-peer-urls=https://a:1', '--initial-cluster', 'default=http://a:1'],
      '--initial-advertise-peer-urls https://a:1: --initial-cluster has this node with http',
    ],
    [
      ['--initial-cluster', 'default=http://a:1,b=https://b:1,c=http://c:1'],
      /^--initial-cluster ".*": either all members use https, or none$/,
    ],
  ])('%j is an error', (argv, message) => {
    expect(errorOf(argv)).toMatch(message);
  });
});

describe('an error about a malformed value names the flag or variable that the value came from', () => {
  it.each([
    [['--name', 'a b'], '--name "a b": must be 1 to 63 letters, digits, dots, hyphens or underscores'],
    [['--listen-client-urls', 'here'], '--listen-client-urls "here": "here" is not an address'],
    [['--listen-client-urls'], '--listen-client-urls: host:port or http(s)://host:port are wanted'],
    [['--listen-peer-urls', 'unix://a:1'], '--listen-peer-urls "unix://a:1": "unix://a:1" is not served'],
    [['--listen', '0.0.0.0:1'], '--listen 0.0.0.0:1 is reachable from other machines and has no TLS'],
    [
      ['--listen-client-urls', 'http://0.0.0.0:1'],
      '--listen-client-urls http://0.0.0.0:1 is no address that clients can connect to',
    ],
    [
      ['--initial-advertise-peer-urls', 'http://a:1,http://b:1'],
      '--initial-advertise-peer-urls: a member has one peer',
    ],
    [['--initial-cluster', 'a=http://a:1'], '--initial-cluster does not contain this node, default'],
    [['--initial-cluster', 'default=http://a:1,default=http://b:1'], '--initial-cluster "default='],
    [['--initial-cluster-state', 'old'], '--initial-cluster-state "old": new or existing'],
    [['--initial-cluster-token', ''], '--initial-cluster-token "": a word of 1 to 128 characters is wanted'],
    [['--heartbeat-interval', '1s'], '--heartbeat-interval "1s": a whole number from 10 to 10000 is wanted'],
    [['--election-timeout', '60000'], '--election-timeout "60000": a whole number from 50 to 50000 is wanted'],
    [['--election-timeout', '400'], '--election-timeout: an election timeout of 400 ms is less than 5 heartbeat'],
    [['--max-request-bytes', '99999999'], '--max-request-bytes "99999999": a whole number from 1024 to 4194304'],
    [['--max-txn-ops', '-1'], '--max-txn-ops "-1": a whole number from 1 to 65536 is wanted'],
    [['--snapshot-count', 'x'], '--snapshot-count "x": a whole number from 1'],
    [['--quota-backend-bytes', '2G'], '--quota-backend-bytes "2G": a whole number from -1'],
    [['--auto-compaction-mode', 'never'], '--auto-compaction-mode "never": periodic or revision'],
    [['--auto-compaction-retention', '5x'], '--auto-compaction-retention "5x": a number, or a duration such as 1h30m'],
    [
      ['--auto-compaction-mode=revision', '--auto-compaction-retention=5m'],
      '--auto-compaction-retention "5m": must be a number of revisions',
    ],
    [['--auth-token', 'oauth'], '--auth-token "oauth": simple, or jwt,'],
    [['--client-cert-auth=maybe'], '--client-cert-auth "maybe": true or false'],
    [['--strict-reconfig-check', 'maybe'], '--strict-reconfig-check "maybe": true or false'],
    [['--logger', 'loud'], '--logger "loud": json, zap or capnslog'],
    [['--experimental-corrupt-check-time=5'], 'taken'],
    [
      ['--experimental-corrupt-check-time=5x'],
      '--experimental-corrupt-check-time "5x": a duration such as 5m is wanted',
    ],
    [['--log-level', 'loud'], '--log-level "loud": one of debug, info, warn, error'],
    [['--shards', '3'], '--shards 3: must be a power of two up to 2048, or auto'],
    [['--shards', '4096'], '--shards 4096: must be a power of two up to 2048, or auto'],
    [['--shards', 'many'], '--shards many: must be a power of two up to 2048, or auto'],
    [['--prxy', 'on'], 'unknown argument --prxy; see --help'],
  ])('%j', (argv, message) => {
    expect(errorOf(argv)).toContain(message);
  });
});

describe('--certs-dir', () => {
  const SECURE = ['--node-id', 'c1', '--certs-dir', 'certs'];

  it('the versions of TLS apply', () => {
    const { clients, peers } = read(SECURE, { ETCD_TLS_MIN_VERSION: 'TLS1.3' });
    expect([clients.tls?.minVersion, peers.tls?.minVersion]).toEqual(['TLSv1.3', 'TLSv1.3']);
  });

  it('every port has TLS, and certificates identify users', () => {
    const { clients, peers, http, clientCertAuth, notes } = read([
      ...SECURE,
      '--listen',
      '10.0.0.1:1',
      '--http-listen',
      '10.0.0.1:2',
    ]);
    expect([...clients.listeners, ...peers.listeners, ...http].map(({ tls }) => tls)).toEqual([true, true, true]);
    const node = { role: 'consensus', nodeId: 'c1' };
    expect([clients.tls?.cluster, peers.tls?.cluster]).toEqual([
      { node, port: 'client' },
      { node, port: 'peer' },
    ]);
    expect([clientCertAuth, notes]).toEqual([true, []]);
  });

  it.each([
    '--listen-client-urls https://127.0.0.1:1,http://127.0.0.1:2',
    '--listen-peer-urls http://127.0.0.1:1',
    '--listen-metrics-urls http://127.0.0.1:1',
    '--initial-cluster c1=http://127.0.0.1:1',
    '--trusted-ca-file other.pem',
    '--peer-auto-tls',
    '--peer-client-cert-file other.pem',
    '--listen-client-http-urls http://127.0.0.1:1',
    '--insecure-listen',
  ])('%s is rejected', (text) => {
    const flags = text.split(' ');
    expect(errorOf([...SECURE, ...flags])).toMatch(new RegExp(`^${flags[0]} .*--certs-dir`));
  });
});
