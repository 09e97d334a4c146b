import { eventually, whereInstalled } from '@synod/harness';
import { serviceDefinition } from '@synod/messages';
import { GrpcChannels } from '@synod/rpc';
import { EtcdTwin } from './etcd-twin';
import { TestCluster } from './test-cluster';

const KV = serviceDefinition('etcdserverpb.KV');
const WATCH = serviceDefinition('etcdserverpb.Watch');
const MAINTENANCE = serviceDefinition('etcdserverpb.Maintenance');

interface Answer {
  readonly status: number;
  readonly type: string | null;
  readonly body: string;
}

whereInstalled('etcd', 'consensus beside etcd, over HTTP', () => {
  const channels = new GrpcChannels();
  let cluster: TestCluster;
  let twin: EtcdTwin;
  /** Addresses of Synod and etcd. */
  let both: readonly string[] = [];

  beforeAll(async () => {
    [cluster, twin] = await Promise.all([TestCluster.start(1), EtcdTwin.start()]);
    both = [cluster.endpoints[0] ?? '', twin.address];
    await eventually('etcd to be healthy', async () => {
      const answer = await fetch(`http://${twin.address}/health`).catch(() => undefined);
      return answer?.ok === true;
    });
  });
  afterAll(async () => {
    channels.close();
    await Promise.all([cluster.destroy(), twin.destroy()]);
  });

  async function ask(address: string, path: string, init?: RequestInit): Promise<Answer> {
    const response = await fetch(`http://${address}${path}`, init);
    return { status: response.status, type: response.headers.get('content-type'), body: await response.text() };
  }

  it('/health gives the same answers, also while alarms are raised', async () => {
    const alarm = (action: 'ACTIVATE' | 'DEACTIVATE', type: 'NOSPACE' | 'CORRUPT') => (address: string) =>
      channels
        .callUnary(address, MAINTENANCE.Alarm, { action, alarm: type, memberID: 7 }, { deadlineMs: 10_000 })
        .then(() => undefined);
    const get =
      (query = '', method = 'GET') =>
      (address: string) =>
        // etcd 3.4 gives no reason. etcd-probes-twin compares the reasons with those of etcd 3.5.
        ask(address, `/health${query}`, { method }).then((answer) => ({
          ...answer,
          body: answer.body.replace(/,"reason":".*"/, ''),
        }));
    const steps = [
      get(),
      get('', 'HEAD'),
      get('', 'POST'),
      alarm('ACTIVATE', 'NOSPACE'),
      get(),
      get('?exclude=NOSPACE'),
      get('?exclude=CORRUPT'),
      get('?exclude='),
      alarm('ACTIVATE', 'CORRUPT'),
      get('?exclude=NOSPACE'),
      get('?exclude=NOSPACE&exclude=CORRUPT'),
      alarm('DEACTIVATE', 'NOSPACE'),
      get(),
      alarm('DEACTIVATE', 'CORRUPT'),
      get(),
    ];
    const [mine, its] = await Promise.all(
      both.map(async (address) => {
        const answers: (Answer | undefined)[] = [];
        for (const step of steps) answers.push(await step(address));
        return answers;
      }),
    );
    expect(mine).toEqual(its);
    expect(mine?.map((answer) => answer?.status)).toContain(503);
  });

  it('metrics with a name of etcd have its type, labels and buckets', async () => {
    const put = { key: Buffer.from('k') };
    for (const address of both) await channels.callUnary(address, KV.Put, put, { deadlineMs: 10_000 });
    const [mine = NO_SHAPES, its = NO_SHAPES] = await Promise.all(
      both.map(async (address) => shapesOf((await ask(address, '/metrics')).body)),
    );
    const shared = [...mine.keys()].filter((name) => /^(etcd|grpc|process)_/.test(name) && !OURS.has(name));
    expect(shared.map((name) => [name, mine.get(name)])).toEqual(shared.map((name) => [name, its.get(name)]));
    expect(shared).toEqual(expect.arrayContaining(USED));
  });

  it('metrics with a name of etcd count what they name', async () => {
    const address = both[0] ?? '';
    const values = async (): Promise<Map<string, number>> => valuesOf((await ask(address, '/metrics')).body);
    const [puts, failures] = ['OK', 'InvalidArgument'].map(
      (code) =>
        `grpc_server_handled_total{grpc_type="unary",grpc_service="etcdserverpb.KV",grpc_method="Put",grpc_code="${code}"}`,
    ) as [string, string];
    const watches =
      'grpc_server_started_total{grpc_type="bidi_stream",grpc_service="etcdserverpb.Watch",grpc_method="Watch"}';
    const before = await values();
    const value = Buffer.alloc(100_000);
    for (let count = 0; count < 3; count++)
      await channels.callUnary(address, KV.Put, { key: Buffer.from('k'), value }, { deadlineMs: 10_000 });
    await channels.callUnary(address, KV.Put, {}, { deadlineMs: 10_000 }).catch(() => undefined);
    const watch = channels.openStream(address, WATCH.Watch, { receive: () => undefined, closed: () => undefined });
    watch.send({ createRequest: { key: Buffer.from('k') } });
    await eventually(
      'the watch to be counted',
      async () =>
        (await values()).get('etcd_debugging_mvcc_watcher_total') !== before.get('etcd_debugging_mvcc_watcher_total'),
    );
    const after = await values();
    watch.close();
    const growth = (name: string): number => (after.get(name) ?? NaN) - (before.get(name) ?? 0);
    expect([puts, failures, watches].map(growth)).toEqual([3, 1, 1]);
    expect(growth('etcd_network_client_grpc_received_bytes_total')).toBeGreaterThan(3 * value.length);
    expect(growth('etcd_network_client_grpc_received_bytes_total')).toBeLessThan(4 * value.length);
    expect(growth('etcd_server_proposals_applied_total')).toBeGreaterThanOrEqual(3);
    expect(growth('etcd_disk_wal_fsync_duration_seconds_count')).toBeGreaterThanOrEqual(3);
    expect(after.get('etcd_server_has_leader')).toBe(1);
    expect(after.get('etcd_server_leader_changes_seen_total')).toBe(1);
    expect(after.get('etcd_server_quota_backend_bytes')).toBe(2 ** 31);
  });

  describe('the JSON gateway', () => {
    /** Sends HTTP requests to one server, one after another, and returns the responses. */
    async function answersOf(address: string, requests: readonly Request[]): Promise<unknown[]> {
      const answers: unknown[] = [];
      for (const [path, body, headers = {}] of requests) {
        const { status, type, body: text } = await ask(address, path, { method: 'POST', body, headers });
        answers.push({ path, body, status, type, answer: text.split('\n').filter(Boolean).map(comparable) });
      }
      return answers;
    }

    async function expectSame(requests: readonly Request[]): Promise<unknown[]> {
      const [mine = [], its] = await Promise.all(both.map((address) => answersOf(address, requests)));
      expect(mine).toEqual(its);
      return mine;
    }

    it('answers requests for keys, leases and locks', async () => {
      await expectSame([
        ['/v3/kv/put', '{"key": "Zm9v", "value": "YmFy"}'],
        ['/v3/kv/put', '{"key": "Zm9v", "value": "YmF6", "prev_kv": true}'],
        ['/v3beta/kv/put', '{"key": "Zm9v", "prevKv": true}'],
        ['/v3/kv/range', '{"key": "Zm9v"}'],
        ['/v3/kv/range', '{"key": "Zm8=", "range_end": "Zm9w", "limit": 1, "sort_order": "DESCEND", "sort_target": 4}'],
        ['/v3/kv/range', '{"key": "Zm9v", "count_only": true, "serializable": true, "no": [1]} and more'],
        [
          '/v3/kv/txn',
          `{"compare": [{"target": "VERSION", "key": "Zm9v", "result": "GREATER", "version": "1"}],
            "success": [{"request_range": {"key": "Zm9v"}}, {"requestPut": {"key": "Zm9v", "value": "MQ=="}},
              {"request_txn": {}}, {"request_delete_range": {"key": "bm8="}}]}`,
        ],
        ['/v3/kv/txn', '{"compare": [{"create_revision": 1, "target": "CREATE", "key": "Zm9v"}]}'],
        ['/v3/kv/deleterange', '{"key": "Zm9v", "prev_kv": true}'],
        ['/v3/lease/grant', '{"TTL": 60, "ID": "7587862094657217285"}'],
        ['/v3/kv/put', '{"key": "bGVhc2Vk", "lease": 7587862094657217285}'],
        ['/v3/lease/keepalive', '{"ID": "7587862094657217285"} {"ID": 8}'],
        ['/v3/lease/keepalive', ''],
        ['/v3/lease/revoke', '{"ID": "7587862094657217285"}'],
        ['/v3/kv/lease/revoke', '{"ID": "7587862094657217285"}'],
        ['/v3/lease/grant', '{"TTL": 60, "ID": 9}'],
        ['/v3/lock/lock', '{"name": "bG9jaw==", "lease": 9}'],
        ['/v3/lock/unlock', '{"key": "bG9jay85"}'],
        ['/v3/election/campaign', '{"name": "ZWxlY3Q=", "lease": 9, "value": "bWU="}'],
        ['/v3/election/leader', '{"name": "ZWxlY3Q="}'],
        ['/v3/election/leader', '{"name": "bm9uZQ=="}'],
        ['/v3/election/proclaim', '{"value": "bWU="}'],
      ]);
    });

    it('answers errors with the same status', async () => {
      const answers = await expectSame([
        ['/v3/kv/range', ''],
        ['/v3/kv/range', 'null'],
        ['/v3/kv/range', '{"key": "Zm9v", "revision": "99999999"}'],
        ['/v3/kv/range', '{"key": "!"}'],
        ['/v3/kv/range', '{"key": "QUJDRA"}'],
        ['/v3/kv/put', '{"key": "Zm9v", "lease": 99}'],
        ['/v3/kv/txn', '{"success": [{"request_put": {}}]}'],
        ['/v3/kv/compaction', '{"revision": "99999999"}'],
        ['/v3/auth/authenticate', '{"name": "a", "password": "b"}'],
        ['/v3/auth/enable', '{}'],
        ['/v3/auth/user/get', '{"name": "nobody"}'],
        ['/v3/cluster/member/remove', '{"ID": 5}'],
        ['/v3/kv/put', JSON.stringify({ key: 'Zm9v', value: Buffer.alloc(1_700_000).toString('base64') })],
        ['/v3/kv/put', JSON.stringify({ key: 'Zm9v', value: Buffer.alloc(2_200_000).toString('base64') })],
      ]);
      expect(new Set(answers.map((answer) => (answer as Answer).status))).toEqual(new Set([400, 404, 412, 429]));
    });

    it('answers a request that is no JSON, or does not fit, with the same status', async () => {
      const requests = [
        '{"key":',
        'x',
        '[]',
        '{"key": 5}',
        '{"limit": 1.5}',
        '{"sort_order": "NO"}',
        '{"keys_only": 1}',
      ];
      const [mine, its] = await Promise.all(
        both.map((address) =>
          Promise.all(
            requests.flatMap((body) =>
              ['/v3/kv/range', '/v3/election/observe', '/v3/lease/keepalive'].map(async (path) => {
                if (path !== '/v3/kv/range' && !/^[x[]/.test(body)) return undefined;
                const answer = await ask(address, path, { method: 'POST', body });
                const { code, error, message } = JSON.parse(answer.body) as Record<string, unknown>;
                return { path, body, status: answer.status, code, same: error === message };
              }),
            ),
          ),
        ),
      );
      expect(mine).toEqual(its);
    });

    it('streams the events of a watch until the client disconnects', async () => {
      const open = async (address: string): Promise<number> =>
        valuesOf((await ask(address, '/metrics')).body).get('etcd_debugging_mvcc_watcher_total') ?? NaN;
      const watched = async (address: string): Promise<unknown[]> => {
        const before = await open(address);
        const end = new AbortController();
        const body =
          '{"create_request": {"key": "d2F0Y2hlZA==", "prev_kv": true}} {"create_request": {"key": "eA==", "watch_id": 5}}';
        const { body: stream, headers } = await fetch(`http://${address}/v3/watch`, {
          method: 'POST',
          body,
          signal: end.signal,
        });
        expect(headers.get('content-type')).toBe('application/json');
        const lines: string[] = [];
        let text = '';
        for await (const chunk of stream ?? []) {
          text += Buffer.from(chunk as Uint8Array).toString();
          const whole = text.split('\n');
          text = whole.pop() ?? '';
          lines.push(...whole);
          if (lines.length === 2 && whole.length > 0) {
            await answersOf(address, [
              ['/v3/kv/put', '{"key": "d2F0Y2hlZA==", "value": "MQ=="}'],
              ['/v3/kv/deleterange', '{"key": "d2F0Y2hlZA=="}'],
            ]);
          }
          if (lines.length >= 4) break;
        }
        end.abort();
        await eventually('the watch to end', async () => (await open(address)) === before);
        return lines.map(comparable);
      };
      const [mine, its] = await Promise.all(both.map(watched));
      expect(mine).toEqual(its);
      expect(mine).toHaveLength(4);
    });

    it('checks the permissions of users, who send their tokens in the header Authorization', async () => {
      await expectSame([
        ['/v3/auth/user/add', '{"name": "root", "password": "rootpw"}'],
        ['/v3/auth/user/add', '{"name": "ann", "password": "annpw"}'],
        ['/v3/auth/role/add', '{"name": "ann"}'],
        ['/v3/auth/role/grant', '{"name": "ann", "perm": {"permType": "READWRITE", "key": "YW5u"}}'],
        ['/v3/auth/role/get', '{"role": "ann"}'],
        ['/v3/auth/user/grant', '{"user": "ann", "role": "ann"}'],
        ['/v3/auth/role/add', '{"name": "root"}'],
        ['/v3/auth/user/grant', '{"user": "root", "role": "root"}'],
        ['/v3/auth/enable', '{}'],
        ['/v3/auth/authenticate', '{"name": "ann", "password": "wrong"}'],
        ['/v3/kv/put', '{"key": "YW5u"}'],
        ['/v3/kv/put', '{"key": "YW5u"}', { authorization: 'no token' }],
      ]);
      const answersAs = async (address: string, user: string, requests: readonly Request[]): Promise<unknown[]> => {
        const body = JSON.stringify({ name: user, password: `${user}pw` });
        const answer = await ask(address, '/v3/auth/authenticate', { method: 'POST', body });
        const { token: authorization } = JSON.parse(answer.body) as { token: string };
        return answersOf(
          address,
          requests.map(([path, request]) => [path, request, { authorization }]),
        );
      };
      const [mine, its] = await Promise.all(
        both.map(async (address) => [
          await answersAs(address, 'ann', [
            ['/v3/kv/put', '{"key": "YW5u"}'],
            ['/v3/kv/put', '{"key": "Ym9i"}'],
            ['/v3/auth/user/add', '{"name": "bob", "password": "b"}'],
          ]),
          await answersAs(address, 'root', [
            ['/v3/auth/user/list', '{}'],
            ['/v3/auth/disable', '{}'],
          ]),
        ]),
      );
      expect(mine).toEqual(its);
    });

    it('gives members, status, a hash and a snapshot', async () => {
      const address = both[0] ?? '';
      const post = async (path: string): Promise<Record<string, unknown>[]> =>
        (await ask(address, path, { method: 'POST', body: '{}' })).body
          .trim()
          .split('\n')
          .map((line) => JSON.parse(line) as Record<string, unknown>);
      expect((await post('/v3/cluster/member/list'))[0]?.['members']).toMatchObject([
        { name: 'n1', clientURLs: [`http://${address}`] },
      ]);
      expect((await post('/v3/maintenance/status'))[0]).toMatchObject({ version: '3.6.0' });
      expect((await post('/v3/maintenance/hashkv'))[0]).toHaveProperty('compact_revision');
      const pieces = (await post('/v3/maintenance/snapshot')).map(({ result }) => result as Record<string, string>);
      const sizes = pieces.map(({ blob = '' }) => Buffer.from(blob, 'base64').length);
      expect(Number(pieces[0]?.['remaining_bytes'])).toBe(sizes.slice(1).reduce((sum, size) => sum + size, 0));
    });
  });
});

type Request = readonly [path: string, body: string, headers?: Record<string, string>];

/** Parses a line of JSON. Removes ids and revisions, because they differ between servers. */
function comparable(line: string): unknown {
  return JSON.parse(line, (name, value: unknown) => {
    if (name === 'cluster_id' || name === 'member_id' || name === 'raft_term' || name === 'rev') return undefined;
    return name.endsWith('revision') ? 'a revision' : value;
  });
}

/**
 * Metrics that only Synod exports in this test. Some are specific to Node.js. The others count peer traffic, and the etcd under test has no
 * peers.
 */
const OURS = new Set([
  'process_cpu_user_seconds_total',
  'process_cpu_system_seconds_total',
  'process_heap_bytes',
  'etcd_network_peer_sent_bytes_total',
  'etcd_network_peer_received_bytes_total',
]);

/** Metrics that Synod exports for common etcd dashboards and alerts. */
const USED = [
  'etcd_cluster_version',
  'etcd_debugging_mvcc_db_total_size_in_bytes',
  'etcd_disk_backend_commit_duration_seconds',
  'etcd_disk_wal_fsync_duration_seconds',
  'etcd_mvcc_db_total_size_in_bytes',
  'etcd_mvcc_db_total_size_in_use_in_bytes',
  'etcd_network_client_grpc_received_bytes_total',
  'etcd_network_client_grpc_sent_bytes_total',
  'etcd_server_has_leader',
  'etcd_server_is_leader',
  'etcd_server_leader_changes_seen_total',
  'etcd_server_proposals_applied_total',
  'etcd_server_proposals_committed_total',
  'etcd_server_proposals_failed_total',
  'etcd_server_proposals_pending',
  'etcd_server_quota_backend_bytes',
  'grpc_server_handled_total',
  'grpc_server_started_total',
  'process_max_fds',
  'process_open_fds',
  'process_resident_memory_bytes',
];

const NO_SHAPES: ReadonlyMap<string, string> = new Map();

/** Parses Prometheus text output, and returns the type, label names and buckets of each metric. */
function shapesOf(text: string): Map<string, string> {
  const shapes = new Map<string, string>();
  for (const [, name = '', type = ''] of text.matchAll(/^# TYPE (\S+) (\S+)$/gm)) {
    const series = new RegExp(`^${name}(?:_bucket)?(?:\\{(.*)\\})? `, 'gm');
    const labels = [...text.matchAll(series)].flatMap(([, all = '']) =>
      [...all.matchAll(/(\w+)="([^"]*)"/g)].map(([, label = '', value = '']) =>
        label === 'le' ? `le=${Number(value.replace('+Inf', 'Infinity'))}` : label,
      ),
    );
    shapes.set(name, [type, ...[...new Set(labels)].sort()].join(' '));
  }
  return shapes;
}

function valuesOf(text: string): Map<string, number> {
  return new Map([...text.matchAll(/^(\w.*) (\S+)$/gm)].map(([, name = '', value]) => [name, Number(value)]));
}
