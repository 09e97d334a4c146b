import { type consensusV1, serviceDefinition } from '@synod/messages';
import { type CallContext, type ServiceHandlers, status, StatusError } from '@synod/rpc';
import { Scheduler, silentLog, systemTimers } from '@synod/runtime';
import type { ConsensusNode } from '../../node';
import { ClusterBench } from '../../testing/cluster-bench';
import { kvService } from './kv';
import { kvStreamService as serviceOn } from './kv-stream';
import { ServedMember } from '../member';

type Kv = Required<ServiceHandlers<'etcdserverpb.KV'>>;

/** Returns ports whose clock stands still, so that no budget of time ends. */
function stillPorts() {
  const time = { clock: { monotonicUs: () => 0, wallMs: () => 0 }, timers: systemTimers };
  const scheduler = new Scheduler({ ...time, log: silentLog });
  jest.spyOn(scheduler.shedding, 'note').mockReturnValue();
  return { ...time, scheduler };
}
const kvStreamService = (kv: Kv, member?: ServedMember) => serviceOn(kv, member, stillPorts());

const EXCHANGE = serviceDefinition('synod.consensus.v1.KvStream').Exchange;
const bytes = (text: string): Buffer => Buffer.from(text);
const put = (id: number, key: string, value = 'v'): consensusV1.KvRequest => ({
  id,
  put: { key: bytes(key), value: bytes(value) },
});

/** In-memory test client for the key-value stream. Messages are still serialized and parsed, as they would be on a network. */
class StreamBench {
  readonly messages: consensusV1.KvStreamExchangeResponse__Output[] = [];
  readonly context = { aborted: false };
  /** Whether the fake client consumes responses. Set it to false to simulate backpressure. */
  reads = true;
  private readonly sent: Buffer[] = [];
  private readonly resume: (() => void)[] = [];
  private over = false;
  private wake = (): void => undefined;
  readonly served: Promise<void>;

  constructor(kv: Partial<Kv>, { Exchange } = kvStreamService(kv as Kv), metadata: Record<string, string> = {}) {
    Object.assign(this.context, { token: metadata['token'], metadata: (key: string) => metadata[key] });
    const writer = {
      send: (message: consensusV1.KvStreamExchangeResponse): boolean => {
        if (!this.reads) return false;
        this.messages.push(EXCHANGE.responseDeserialize(EXCHANGE.responseSerialize(message)));
        return true;
      },
      drained: () => new Promise<void>((resolve) => this.resume.push(resolve)),
    };
    this.served =
      Exchange?.(this.batches(), writer, this.context as unknown as CallContext) ??
      Promise.reject(new Error('not served'));
  }

  send(...requests: consensusV1.KvRequest[]): this {
    this.sent.push(EXCHANGE.requestSerialize({ requests }));
    this.wake();
    return this;
  }

  cancel(...cancelledIds: number[]): void {
    this.sent.push(EXCHANGE.requestSerialize({ cancelledIds }));
    this.wake();
  }

  end(): Promise<void> {
    this.over = true;
    this.wake();
    return this.served;
  }

  readOn(): void {
    this.reads = true;
    for (const resolve of this.resume.splice(0)) resolve();
  }

  get answers(): consensusV1.KvResponse__Output[] {
    return this.messages.flatMap(({ responses }) => responses);
  }

  private async *batches(): AsyncGenerator<consensusV1.KvStreamExchangeRequest__Output> {
    for (;;) {
      const batch = this.sent.shift();
      if (batch !== undefined) yield EXCHANGE.requestDeserialize(batch);
      else if (this.over) return;
      else await new Promise<void>((resolve) => (this.wake = resolve));
    }
  }
}

const turns = async (count = 3): Promise<void> => {
  for (let turn = 0; turn < count; turn++) await new Promise((resolve) => setImmediate(resolve));
};

interface Served {
  readonly cluster: ClusterBench;
  readonly kv: Kv;
  readonly service: ReturnType<typeof kvStreamService>;
}

/**
 * Creates the member `n1` with a real state machine.
 * @param leader name of the member that leads the cluster
 */
async function member(leader = 'n1'): Promise<Served> {
  const cluster = new ClusterBench(['n1', 'n2']);
  await cluster.lead(leader);
  const node = {
    host: cluster.host,
    cluster: { clusterId: 'c' },
    members: [],
    ports: stillPorts(),
  } as unknown as ConsensusNode;
  const served = new ServedMember(node);
  const kv = kvService(served);
  return { cluster, kv, service: kvStreamService(kv, served) };
}

it('answers have the id of their request and equal those of the calls', async () => {
  const { cluster, kv, service } = await member();
  const stream = new StreamBench(kv, service).send(put(7, 'a', '1'), put(3, 'b', '2'));
  while (stream.answers.length < 2) await cluster.time.settle();
  expect(stream.answers).toMatchObject([
    { id: 7, outcome: 'put', put: { header: { revision: '2' } } },
    { id: 3, outcome: 'put', put: { header: { revision: '3' } } },
  ]);
  stream.send(
    { id: 1, range: { key: bytes('a') } },
    { id: 2, txn: { success: [{ requestRange: { key: bytes('b') } }] } },
    { id: 4, deleteRange: { key: bytes('nobody') } },
  );
  await cluster.time.until(stream.end());
  const byId = new Map(stream.answers.map((answer) => [answer.id, answer]));
  expect(byId.get(1)?.range?.kvs[0]?.value).toEqual(bytes('1'));
  expect(byId.get(2)?.txn?.responses[0]?.responseRange?.kvs[0]?.value).toEqual(bytes('2'));
  expect(byId.get(4)?.deleteRange).toMatchObject({ deleted: '0', header: { revision: '3' } });
});

it("a failed request gets etcd's error, and the stream goes on", async () => {
  const { cluster, kv, service } = await member();
  const stream = new StreamBench(kv, service).send(
    put(1, ''),
    put(2, 'a', 'x'.repeat(2_000_000)),
    { id: 3, range: { key: bytes('a'), revision: '99' } },
    { id: 4 },
    put(5, 'a'),
  );
  await cluster.time.until(stream.end());
  const byId = new Map(stream.answers.map((answer) => [answer.id, answer]));
  expect(byId.get(1)?.error).toEqual({
    code: status.INVALID_ARGUMENT,
    message: 'etcdserver: key is not provided',
    kind: 'invalid-argument',
  });
  expect(byId.get(2)?.error).toMatchObject({ code: 3, message: 'etcdserver: request is too large' });
  expect(byId.get(3)?.error).toMatchObject({
    code: status.OUT_OF_RANGE,
    message: 'etcdserver: mvcc: required revision is a future revision',
  });
  expect(byId.get(4)?.error).toMatchObject({ code: status.UNIMPLEMENTED, kind: 'unimplemented' });
  expect(byId.get(5)?.outcome).toBe('put');
});

it('a message whose puts all fail is answered at once', async () => {
  const { cluster, kv, service } = await member();
  const stream = new StreamBench(kv, service).send(put(1, ''), put(2, ''));
  await cluster.time.until(stream.end());
  const messages = stream.answers.map(({ id, error }) => [id, error?.message]);
  expect(messages).toEqual([
    [1, 'etcdserver: key is not provided'],
    [2, 'etcdserver: key is not provided'],
  ]);
});

it('each request needs the permissions of the user whose token the stream carries', async () => {
  const { cluster, kv, service } = await member();
  for (const command of [
    { kind: 'user-add', user: 'root', passwordHash: 'h' },
    { kind: 'user-grant-role', user: 'root', role: 'root' },
    { kind: 'auth-enable' },
  ] as const)
    await cluster.time.until(cluster.host.administer(command, 'client'));
  const stranger = new StreamBench(kv, service).send(put(1, 'a'), { id: 2, range: { key: bytes('a') } });
  await cluster.time.until(stranger.end());
  expect(stranger.answers.map(({ error }) => error?.message)).toEqual([
    'etcdserver: user name is empty',
    'etcdserver: user name is empty',
  ]);
  const forger = new StreamBench(kv, service, { token: 'forged.1' });
  await cluster.time.until(forger.send(put(1, 'a')).end());
  expect(forger.answers[0]?.error).toMatchObject({
    code: status.UNAUTHENTICATED,
    message: 'etcdserver: invalid auth token',
    kind: 'unauthenticated',
  });
});

it.each([
  ['an ordinary member takes puts directly', {}, {}, 'direct'],
  ['a learner leaves puts to the handler', { isLearner: true }, {}, 'handler'],
  ['a secure member leaves puts to the handler', {}, { security: {} }, 'handler'],
  ['a member without the required leader leaves puts to the handler', {}, { hasLeader: false }, 'handler'],
])('%s', async (_, ofMember, ofHost, path) => {
  const refusing = (text: string) => (): never => {
    throw new StatusError(status.INVALID_ARGUMENT, text);
  };
  const kv: Partial<Kv> = { Put: refusing('handler') };
  const served = { ...ofMember, host: { hasLeader: true, submitPut: refusing('direct'), ...ofHost } };
  const stream = new StreamBench(kv, kvStreamService(kv as Kv, served as unknown as ServedMember), {
    hasleader: 'true',
  });
  await stream.send(put(1, 'a')).end();
  expect(stream.answers.map(({ error }) => error?.message)).toEqual([path]);
});

it('a timeout is reported as an unknown outcome for a write, and as unavailable for a read', async () => {
  const timedOut = (): never => {
    throw new StatusError(status.UNAVAILABLE, 'etcdserver: request timed out');
  };
  const stream = new StreamBench({ Put: timedOut, Range: timedOut }).send(put(1, 'a'), {
    id: 2,
    range: { key: bytes('a') },
  });
  await stream.end();
  const byId = new Map(stream.answers.map(({ id, error }) => [id, error?.kind]));
  expect(byId).toEqual(
    new Map([
      [1, 'outcome-unknown'],
      [2, 'unavailable'],
    ]),
  );
});

it('when the outcome of a batch is unknown, each of its puts reports so and none is repeated', async () => {
  const { cluster, kv, service } = await member();
  cluster.member('n1').group.loseNextAnswer = true;
  const stream = new StreamBench(kv, service).send(put(1, 'a'), put(2, ''), put(3, 'b'));
  await cluster.time.until(stream.end());
  const byId = new Map(stream.answers.map(({ id, error }) => [id, error?.kind]));
  expect(byId).toEqual(
    new Map([
      [1, 'outcome-unknown'],
      [2, 'invalid-argument'],
      [3, 'outcome-unknown'],
    ]),
  );
  expect(cluster.logLength).toBe(2);
});

it('a follower forwards the puts of a message to the leader', async () => {
  const { cluster, kv, service } = await member('n2');
  const stream = new StreamBench(kv, service).send(put(1, 'a'), put(2, ''), put(3, 'b'));
  await cluster.time.until(stream.end());
  const byId = new Map(stream.answers.map(({ id, outcome }) => [id, outcome]));
  expect(byId).toEqual(
    new Map([
      [1, 'put'],
      [2, 'error'],
      [3, 'put'],
    ]),
  );
});

const many = (count: number, first = 1): consensusV1.KvRequest[] =>
  Array.from({ length: count }, (_, index) => put(first + index, 'k', ''));

/** Creates a put handler that blocks until the test calls `release()`. `count()` returns the number of blocked requests. */
function held(): { readonly kv: Partial<Kv>; readonly release: () => void; readonly count: () => number } {
  const waiting: (() => void)[] = [];
  return {
    kv: { Put: () => new Promise((resolve) => waiting.push(() => resolve({}))) },
    release: () => waiting.splice(0).forEach((go) => go()),
    count: () => waiting.length,
  };
}

it('the answers of one event-loop turn leave in one message, in any order', async () => {
  const { kv, release, count } = held();
  const stream = new StreamBench({ ...kv, Range: () => ({}) })
    .send(...many(100), { id: 999, range: {} })
    .send(...many(100, 200));
  await turns();
  expect(stream.answers.map(({ id }) => id)).toEqual([999]);
  expect(count()).toBe(200);
  release();
  await turns();
  expect(stream.messages.map(({ responses }) => responses.length)).toEqual([1, 200]);
  await stream.end();
});

it('a stream has at most 4,096 requests in progress, including answers that the client has not read', async () => {
  const { kv, release, count } = held();
  const stream = new StreamBench(kv).send(...many(5_000));
  stream.reads = false;
  await turns();
  expect(count()).toBe(4_096);
  release();
  await turns();
  // All earlier requests have answers, but the client has read none of them. So the member must not start another request.
  expect(count()).toBe(0);
  stream.readOn();
  await turns();
  expect(count()).toBe(904);
  release();
  await stream.end();
  expect(new Set(stream.answers.map(({ id }) => id)).size).toBe(5_000);
});

/** Answers all requests of the streams, also those that wait for their start. */
async function drain(streams: StreamBench[], release: () => void): Promise<void> {
  let isOver = false;
  void Promise.all(streams.map((stream) => stream.end())).then(() => (isOver = true));
  for (; !isOver; await turns()) release();
}

it("beyond the limit for all streams, a stream gets a small share, etcd's error for the rest, and its releases of locks", async () => {
  const { kv, release } = held();
  const service = kvStreamService({ ...kv, Txn: () => ({ succeeded: true }) } as Kv);
  const streams = Array.from({ length: 4 }, () => new StreamBench(kv, service).send(...many(4_096)));
  await turns();
  const unlock = { id: 1_001, txn: { success: [{ requestDeleteRange: { key: bytes('lock/1') } }] } };
  const fifth = new StreamBench(kv, service).send(...many(64), put(1_000, 'k'), unlock);
  await turns();
  const error = { code: status.RESOURCE_EXHAUSTED, message: 'etcdserver: too many requests', kind: 'overloaded' };
  expect(fifth.answers).toMatchObject([
    { id: 1_000, error },
    { id: 1_001, outcome: 'txn' },
  ]);
  await drain([...streams, fifth], release);
  const sixth = new StreamBench(kv, service).send(...many(100));
  await drain([sixth], release);
  const puts = [fifth, sixth].map(({ answers }) => answers.filter(({ outcome }) => outcome === 'put').length);
  expect(puts).toEqual([64, 100]);
});

it('a request that waits for its start is dropped when it is cancelled or its time is over', async () => {
  const { kv, release } = held();
  const ports = stillPorts();
  const stream = new StreamBench(kv, serviceOn(kv as Kv, undefined, ports));
  stream.send(put(1, 'k', 'v'.repeat(4 << 20)), put(2, 'k'), { ...put(3, 'k'), timeoutMs: 10 }, put(4, 'k')).cancel(2);
  await turns();
  ports.clock.monotonicUs = () => 10_000;
  await drain([stream], release);
  expect(stream.answers.map(({ id, outcome }) => `${id} ${outcome}`)).toEqual(['1 put', '2 error', '3 error', '4 put']);
  expect(ports.scheduler.abandoned).toBe(2);
});

it('no further request starts after the client has gone', async () => {
  const { kv, release, count } = held();
  const stream = new StreamBench(kv).send(...many(5_000));
  await turns();
  stream.context.aborted = true;
  release();
  await stream.served;
  expect(count()).toBe(0);
  expect(stream.answers).toEqual([]);
});

it('large answers are split over several messages', async () => {
  const value = Buffer.alloc(400_000);
  const stream = new StreamBench({ Range: () => ({ kvs: [{ key: bytes('k'), value }] }) });
  await stream.send(...[1, 2, 3, 4, 5].map((id) => ({ id, range: { key: bytes('k') } }))).end();
  expect(stream.messages.map(({ responses }) => responses.length)).toEqual([2, 2, 1]);
});

it('an unexpected error ends the stream at once', async () => {
  const bug = new Error('an unexpected error');
  const stream = new StreamBench({ Put: () => Promise.reject(bug), Range: () => ({}) });
  await expect(stream.send(put(1, 'k')).served).rejects.toBe(bug);
});

it('a stream with 16 MiB of unread answers is refused further large reads, but keeps the answers to its writes', async () => {
  const entry = { value: Buffer.alloc(1 << 20) };
  const stream = new StreamBench({
    Range: () => ({ kvs: [entry] }),
    Put: () => turns().then(() => ({ prevKv: entry })),
  });
  stream.reads = false;
  stream.send(...Array.from({ length: 20 }, (_, id) => ({ id, range: { key: bytes('a') } })), put(20, 'a'));
  await turns(10);
  stream.readOn();
  await stream.end();
  const refused = stream.answers.filter(({ error }) => error?.kind === 'overloaded');
  expect(refused.map(({ id }) => id)).toEqual([16, 17, 18, 19]);
  expect(stream.answers.at(-1)?.put?.prevKv?.value.length).toBe(1 << 20);
});
