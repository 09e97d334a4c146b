import { readFileSync } from 'node:fs';
import path from 'node:path';
import { context, trace, TraceFlags } from '@opentelemetry/api';
import { builtProgram, eventually, LoggedProcess, IN_CAMPAIGN, succeeds } from '@synod/harness';
import { connect, type Synod } from '@synod/sdk';
import { OtlpReceiver, type SeenSpan } from '@synod/tracing/testing';
import { alertQueries, panelQueries } from './observability/monitoring-files';
import { scrape, type Series, seriesIn, unknownIn } from './observability/scraped-series';
import { TracedApplication } from './observability/traced-application';
import { countWords, getRefused, OBSERVED, transfer } from './observability/workload';
import { Place, type ReadyLine } from './test-cluster';

const LOGGED = 'paxos.propose > wal.sync';
const TIMESTAMPS = call('consensus', 'TimestampOracle/timestamps');
const MUTATE = call('storage-shard', 'Storage/mutate');
const PUT = `coordination.put > ${call('consensus', 'etcdserverpb.KV/Put')}`;

let place: Place;
let cluster: ReadyLine;
let certsDir: string;
let receiver: OtlpReceiver;
let application: TracedApplication;
let synod: Synod;

/** Returns the two steps of a call: the span of the client, and the span of the server. */
function call(service: string, name: string): string {
  return `${name} > [${service}] ${name}`;
}

function logOf(node: string): string {
  return readFileSync(path.join(place.data, 'logs', `${node}.log`), 'utf8');
}

async function scrapeAll(): Promise<Series[]> {
  const texts = await Promise.all(cluster.processes.map(({ address }) => scrape(address, certsDir)));
  return texts.flatMap(seriesIn);
}

/** Returns the address of a consensus member that leads, or of one that follows. */
async function member(role: 'leader' | 'follower'): Promise<string> {
  return eventually(`a ${role}`, async () => {
    for (const address of cluster.consensus) {
      const leads = seriesIn(await scrape(address, certsDir)).find(({ name }) => name === 'synod_group_leader');
      if (leads?.value === Number(role === 'leader')) return address;
    }
    return undefined;
  });
}

async function putThrough(role: 'leader' | 'follower'): Promise<void> {
  await using direct = await connect({ endpoints: [await member(role)], certsDir });
  // After an election the outcome may be unknown. The trace then lacks a path, and the test tries again.
  await succeeds(direct.coordination.put('secret-key', 'secret-value'));
}

beforeAll(async () => {
  place = await Place.find();
  receiver = await OtlpReceiver.listen();
  application = new TracedApplication(receiver);
  cluster = await place.start(IN_CAMPAIGN ? OBSERVED : ['--secure', '--single', '--shards=16'], {
    env: receiver.env,
  });
  certsDir = cluster.certsDir ?? '';
  synod = await connect({ endpoints: cluster.consensus, certsDir });
});

afterAll(async () => {
  await synod.close();
  application.close();
  await place.remove();
  await receiver.close();
});

describe('traces', () => {
  it("a put leads from the application's span through the shard and the oracle to the log's sync", async () => {
    await application.trace(
      () => synod.kv.put('secret-key', 'secret-value'),
      `kv.put > ${MUTATE} > ${LOGGED}`,
      `kv.put > ${MUTATE} > ${TIMESTAMPS}`,
    );
  });

  it('a get and a scan show the shard that they read', async () => {
    const read = async (): Promise<void> => {
      expect(await synod.kv.get('secret-key')).toBe('secret-value');
      for await (const { value } of synod.kv.entries({ prefix: 'secret' })) expect(value).toBe('secret-value');
    };
    await application.trace(
      read,
      `kv.get > ${call('storage-shard', 'Storage/get')} > paxos.read-barrier`,
      `kv.entries > ${call('storage-shard', 'Storage/list')}`,
    );
  });

  it('the calls of a collection carry its name, also in a transaction and in a loop', async () => {
    const use = async (): Promise<void> => {
      const orders = await synod.collection('orders', { key: ['id'] });
      await synod.transaction((tx) => orders.in(tx).insert({ id: 'secret-key' }));
      for await (const { id } of orders.find({})) expect(id).toBe('secret-key');
      // The trace may need another try.
      await orders.delete({ id: 'secret-key' });
    };
    await application.trace(
      use,
      `transaction > collection.insert orders > ${call('storage-shard', 'Storage/read')}`,
      'collection.find orders',
    );
  });

  it('a transaction leads through the coordinator to the sync of each phase', async () => {
    const commit = `transaction > ${call('txn-coordinator', 'TransactionCoordinator/commit')} > 2pc.commit`;
    await application.trace(
      () => transfer(synod),
      `transaction > ${TIMESTAMPS}`,
      `transaction > ${call('storage-shard', 'Storage/read')}`,
      ...['prepare', 'commit-one-phase', 'resolve'].map(
        (step) => `${commit} > ${call('storage-shard', `Storage/${step}`)} > ${LOGGED}`,
      ),
    );
  });

  it("the application's span inside a transaction is a child of the transaction", async () => {
    const inner = (): Promise<unknown> => application.inSpan(() => synod.kv.get('other'), 'price');
    await application.trace(() => synod.transaction(inner), 'transaction > price > kv.get');
  });

  it("a coordination write leads to the leader's sync", async () => {
    await application.trace(() => putThrough('leader'), `${PUT} > ${LOGGED}`);
  });

  if (IN_CAMPAIGN)
    it("a coordination write through a follower leads to the leader's sync", async () => {
      await application.trace(() => putThrough('follower'), `${PUT} > Forward/propose > Forward/propose > ${LOGGED}`);
    });

  it('a job leads through the master and a worker to the sync of its results, and the log names the trace', async () => {
    const job = `jobs.run > ${call('mapreduce-master', 'synod.mapreduce.v1.MapReduce/SubmitJob')} > job`;
    const root = await application.trace(
      () => countWords(synod, place.folder),
      `${job} > job.attempt > [mapreduce-worker] job.map`,
      `${job} > job.attempt > [mapreduce-worker] job.reduce > [storage-shard] Storage/commit-one-phase > ${LOGGED}`,
      `${job} > job.commit`,
    );
    const lines = () =>
      logOf('mapreduce-master-1')
        .split('\n')
        .filter((line) => line.includes(`"traceId":"${root.traceId}"`));
    await eventually('the last log line', () => lines().some((line) => line.includes('a job ended')));
    expect(lines().join()).toContain('a job was submitted');
  });

  it('calls in one batch share one request: the first trace has it, and the others link to the first', async () => {
    const put = (n: number) => application.inSpan(() => synod.kv.put(`{batch}${n}`, 'v'));
    const [first, ...others] = (await Promise.all([0, 1, 2].map(put))) as [SeenSpan, ...SeenSpan[]];
    await application.expectPaths(first, `kv.put > ${MUTATE} > ${LOGGED}`);
    const putBelow = (root: SeenSpan) => application.spans.find(({ parentId }) => parentId === root.spanId);
    for (const other of others) {
      expect(application.pathsBelow(other)).toEqual(['kv.put']);
      expect(putBelow(other)?.links).toEqual([putBelow(first)?.spanId]);
    }
  });

  it('transactions that travel in one wave keep their own traces', async () => {
    const write = (n: number) => application.inSpan(() => synod.transaction(async (tx) => tx.put(`wave/${n}`, 'v')));
    for (const root of await Promise.all(Array.from({ length: 20 }, (_, n) => write(n))))
      await application.expectPaths(
        root,
        `transaction > ${call('storage-shard', 'Storage/commit-one-phase')} > ${LOGGED}`,
      );
  });

  it('a failed call has the kind of its error', async () => {
    const root = await application.inSpan(() => expect(synod.kv.increment('secret-key')).rejects.toThrow('secret-key'));
    const span = application.spans.find(({ parentId }) => parentId === root.spanId);
    expect(span?.attributes).toMatchObject({ 'error.type': 'failed-precondition' });
  });

  it('the spans of calls name the address and the port of their server apart', () => {
    const calls = application.spans.filter(({ attributes }) => 'server.address' in attributes);
    expect(new Set(calls.map(({ attributes }) => attributes['server.address']))).toEqual(new Set(['127.0.0.1']));
    expect(calls.filter(({ attributes }) => !(Number(attributes['server.port']) > 0))).toEqual([]);
  });

  it('nodes record only the sampled traces of clients, and no span contains a key or a value', async () => {
    const unsampled = { traceId: 'a'.repeat(32), spanId: 'b'.repeat(16), traceFlags: TraceFlags.NONE };
    await context.with(trace.setSpanContext(context.active(), unsampled), () => synod.kv.put('unsampled', 'v'));
    await using untraced = await connect({ endpoints: cluster.consensus, certsDir, tracing: false });
    const silent = await application.inSpan(() => untraced.kv.put('untraced', 'v'));
    // A node exports its spans in order, so the spans of the earlier puts would have arrived before these.
    await application.trace(() => synod.kv.put('last', 'v'), `kv.put > ${MUTATE}`);
    const traces = new Set(application.spans.filter(({ name }) => name === 'request').map(({ traceId }) => traceId));
    traces.delete(silent.traceId);
    expect(application.spans.filter(({ traceId }) => !traces.has(traceId))).toEqual([silent]);
    expect(JSON.stringify(application.spans)).not.toMatch(/secret|account/);
  });
});

describe('dashboards and alerts', () => {
  let series: Series[];

  beforeAll(async () => {
    const flags = [
      'backup',
      'follow',
      path.join(place.folder, 'followed'),
      '--endpoints',
      place.endpoint,
      '--certs-dir',
      certsDir,
    ];
    const follower = new LoggedProcess('the follower', { program: builtProgram('cli'), flags });
    await follower.logged('is current').finally(() => follower.end('SIGTERM'));
    await getRefused(place.endpoint);
    await place.synod(['namespace', 'quota', 'tenant', '--size', '1GiB'], { env: { SYNOD_CERTS_DIR: certsDir } });
    series = await eventually('a refusal, a backup and a quota', async () => {
      const all = await scrapeAll();
      return (
        ['synod_refusals_total', 'synod_backup_age_seconds', 'synod_quota_used_ratio'].every((wanted) =>
          all.some(({ name }) => name === wanted),
        ) && all
      );
    });
    // A healthy cluster declares these gauges, but has no series of them.
    const page = await scrape(cluster.processes[0]?.address ?? '', certsDir);
    for (const name of ['synod_unreachable_node', 'synod_sick_node']) expect(page).toContain(`# TYPE ${name} gauge`);
    series.push(
      ...seriesIn('synod_sick_node{peer="b",symptom="stalls",service="consensus",node="a"} 1'),
      ...seriesIn('synod_unreachable_node{peer_service="consensus",peer="b",service="consensus",node="a"} 1'),
    );
  });

  it('use only metrics and labels that the cluster exports', () => {
    expect([...panelQueries(), ...alertQueries()].flatMap((query) => unknownIn(query, series))).toEqual([]);
  });

  it.each([
    ['rate(synod_request_total[1m])', 'synod_request_total'],
    ['synod_ready{role="consensus"}', 'synod_ready{role="consensus"}'],
    ['synod_ready{service="storage"}', 'synod_ready{service="storage"}'],
    ['sum by (shard) (synod_group_leader)', 'shard'],
  ])('the check finds the mistake in %s', (expr, mistake) => {
    expect(unknownIn({ owner: 'planted', expr, shown: [] }, series)).toEqual([`planted: ${mistake}`]);
  });

  it('the check finds a shown label that the left side of a match has dropped', () => {
    const expr = 'sum by (service) (synod_ready) - on (cluster) group_left () max by (cluster) (synod_ready)';
    expect(unknownIn({ owner: 'planted', expr, shown: ['node'] }, series)).toEqual(['planted: node']);
  });
});

if (IN_CAMPAIGN)
  describe('a frozen collector', () => {
    it('blocks neither calls nor the stop of a node', async () => {
      receiver.behaviour = 'hang';
      await eventually('exports that hang', async () => {
        await transfer(synod);
        return receiver.unanswered >= 3;
      });
      await transfer(synod);
      for (const { pid, service } of cluster.processes) if (service === 'txn-coordinator') process.kill(pid, 'SIGTERM');
      // The exporter would wait for 10 s. A node that has not stopped after 4 s exits with code 1, and `up` reports a failure.
      await place.cluster.said(/txn-coordinator-1/);
      expect(place.cluster.stderr).toMatch(/^txn-coordinator-1 .* has stopped/m);
    });
  });
