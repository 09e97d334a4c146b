import type { Timers } from '@synod/runtime';
import { type Client, createClient, type Message, timeOf } from '@synod/sdk';
import { type SimNode, World } from '@synod/simulation';
import { drawLogLimits, simulatedChannels, SimulatedCluster } from '@synod/simulator';

type Process = Client & { readonly timers: Timers };

/** Small cluster without faults, and the machines of applications. */
class Bench {
  readonly world = new World({ seed: 1 });
  readonly warnings: string[] = [];
  /** Number of requests that the applications have sent, by kind. */
  readonly requests = new Map<string, number>();
  readonly machines = ['app', 'other'].map((name) => this.machine(name));
  private readonly cluster = new SimulatedCluster(this.world, {
    ...{ consensus: 1, storage: 1, coordinators: 1, clients: 0, shards: 4, undisturbed: true },
    logLimits: drawLogLimits(1),
    sessionRetentionMs: 600_000,
  });

  async start(): Promise<[Process, Process]> {
    this.cluster.start();
    await this.until(() => this.cluster.healthy);
    for (const machine of this.machines) machine.start();
    await this.pass(100);
    return this.machines.map(({ host }) => host) as [Process, Process];
  }

  async until(condition: () => boolean): Promise<void> {
    expect(await this.world.run(condition, 600_000_000)).toBe(true);
  }

  async settle<T>(promise: Promise<T>): Promise<T> {
    let settled = false;
    const mark = (): void => void (settled = true);
    promise.then(mark, mark);
    await this.until(() => settled);
    return promise;
  }

  pass(ms: number): Promise<boolean> {
    return this.world.run(this.world.now + ms * 1_000);
  }

  private machine(name: string): SimNode<Process> {
    return this.world.addNode<Process>(name, (ports) => {
      const connect: typeof ports.transport.connect = (...args) => {
        const connection = ports.transport.connect(...args);
        const send: typeof connection.send = (message) => {
          const kind = (message as { body?: { kind?: string } }).body?.kind ?? '';
          this.requests.set(kind, (this.requests.get(kind) ?? 0) + 1);
          return connection.send(message);
        };
        return { send, close: () => connection.close() };
      };
      const transport = { connect, serve: ports.transport.serve.bind(ports.transport) };
      const options = {
        endpoints: ['consensus-1:1'],
        warn: (_name: string, text: string) => void this.warnings.push(text),
      };
      return {
        ...createClient({ ...ports, transport, channels: simulatedChannels(ports) }, options),
        timers: ports.timers,
      };
    });
  }
}

let bench: Bench;
let app: Process;
let other: Process;
const containing = (text: string): unknown => expect.stringContaining(text);
const never = new Promise<never>(() => undefined);
const sleep = ({ timers }: Process, ms: number) =>
  new Promise<void>((resolve) => void timers.after(ms * 1_000, resolve));
const counts = (queue = 'q') => bench.settle(other.queues.counts(queue));
const dead = () => bench.settle(other.queues.peek('q', { state: 'dead' }));
const fill = (count: number, options = {}) =>
  bench.settle(other.transaction(async (tx) => [...Array(count).keys()].forEach((n) => tx.enqueue('q', n, options))));

beforeEach(async () => {
  bench = new Bench();
  [app, other] = await bench.start();
});

describe('enqueue', () => {
  it('in a transaction takes effect only with its commit', async () => {
    const work = other.transaction(async (tx) => {
      for (const options of [{}, { id: 'a' }, { group: 'g' }]) tx.enqueue('q', 1, options);
      throw new Error('taken');
    });
    await expect(bench.settle(work)).rejects.toThrow('taken');
    expect(await bench.settle(other.stored.kv.entries('').toArray())).toEqual([]);
  });

  it('drops an id until its time is over, although the message is done', async () => {
    const seen: unknown[] = [];
    app.queues.work('q', ({ data }) => seen.push(data));
    const send = (data: number) => other.queues.enqueue('q', data, { id: 'a', idTtlMs: 5_000 });
    expect((await bench.settle(Promise.all([send(1), send(1)]))).filter(({ duplicate }) => duplicate)).toHaveLength(1);
    await bench.pass(1_000);
    expect(await bench.settle(send(2))).toEqual({ id: 'a', duplicate: true });
    await bench.pass(6_000);
    await bench.settle(send(3));
    await bench.pass(100);
    expect(seen).toEqual([1, 3]);
  });

  it("delays by the cluster's clock, whatever the applications' clocks say", async () => {
    bench.machines[0]!.clock.stepWall(86_400_000);
    bench.machines[1]!.clock.stepWall(-86_400_000);
    const sentUs = bench.world.now;
    let startUs = 0;
    app.queues.work('q', () => (startUs = bench.world.now));
    await bench.settle(other.queues.enqueue('q', 1, { delayMs: 5_000 }));
    expect(await counts()).toMatchObject({ delayed: 1, waiting: 0 });
    await bench.until(() => startUs > 0);
    expect(Math.round((startUs - sentUs) / 100_000)).toBe(50);
  });

  it('carries a message at the size limit, refuses a larger one, and leaves no key behind', async () => {
    const data = 'é'.repeat(2 ** 19 - 1);
    await expect(other.queues.enqueue('q', `${data}x`)).rejects.toThrow('the message has 1048577 bytes as JSON');
    await bench.settle(other.queues.enqueue('q', data, { group: 'g' }));
    let seen: unknown;
    const worker = app.queues.work('q', (message) => (seen = message.data));
    await bench.until(() => seen !== undefined);
    await bench.settle(worker.close());
    expect(seen === data).toBe(true);
    expect((await bench.settle(other.stored.kv.entries('').toArray())).map(({ key }) => key)).toEqual([
      'synod/queues/q/about',
    ]);
  });

  it('keeps queues with any names apart', async () => {
    const names = ['a', 'a/', 'a/due', 'a%2F', '{a}', '\0', '\x1b[2J\n', '邮件', '__proto__', '/'.repeat(100)];
    const seen: unknown[] = [];
    for (const name of names) await bench.settle(other.queues.enqueue(name, name, { id: name, group: name + name }));
    const listed = await bench.settle(other.queues.list());
    expect(listed.map(({ name, waiting }) => [name, waiting]).sort()).toEqual(names.map((name) => [name, 1]).sort());
    for (const name of names) app.queues.work(name, ({ data }) => seen.push(data === name));
    await bench.pass(1_000);
    expect(seen).toEqual(names.map(() => true));
    expect(Object.keys(app.metrics().queues)).toEqual(names);
  });
});

it('wrong arguments are refused by name, and write nothing', async () => {
  const { queues } = other as unknown as { queues: Record<string, (...args: unknown[]) => unknown> };
  const cases: [string, unknown[], string][] = [
    ['enqueue', ['', 1], 'the name of the queue has 0 bytes'],
    ['enqueue', ['x'.repeat(101), 1], 'the name of the queue has 101 bytes'],
    ['enqueue', [Uint8Array.of(0xff), 1], 'the name of the queue is of type Uint8Array'],
    ['enqueue', ['\ud800', 1], 'half of a surrogate pair'],
    ['enqueue', ['q', NaN], 'the message is NaN'],
    ['enqueue', ['q', () => 1], 'the message is a function'],
    ['enqueue', ['q', 1, { delay: 5 }], 'did you mean delayMs'],
    ['enqueue', ['q', 1, { delayMs: -1 }], 'delayMs is -1'],
    ['enqueue', ['q', 1, { id: 7 }], 'id is 7'],
    ['enqueue', ['q', 1, { attempts: 3 }], 'does not support attempts'],
    ['work', ['q', {}], 'the handler is undefined'],
    ['work', ['q', { concurrency: 0 }, () => 1], 'concurrency is 0'],
    ['work', ['q', { maxAttempts: 1 }, () => 1], 'did you mean attemptsMax'],
    ['schedule', ['s', { cron: '0 25 * * *', queue: 'q' }], 'is no cron line'],
    ['schedule', ['s', { cron: '0 0 30 2 *', queue: 'q' }], 'is never due'],
    ['schedule', ['s', { cron: '@daily', timeZone: 'Mars/Base', queue: 'q' }], 'timeZone "Mars/Base" is unknown'],
    ['schedule', ['s', { cron: '@daily', tz: 'Asia/Shanghai', queue: 'q' }], 'does not support tz; use timeZone'],
    ['schedule', ['s', { cron: '@daily' }], 'one of queue and job'],
    ['schedule', ['s', { cron: '@daily', job: { program: 'nothing' } }], 'unknown program nothing'],
    ['purge', ['q', { status: 'dead' }], 'has no field status'],
    ['purge', ['q', { id: undefined }], 'id is undefined'],
    ['purge', ['q', { state: 'running' }], 'running messages cannot be purged'],
  ];
  for (const [method, args, text] of cases) {
    const call = bench.settle((async () => queues[method]!(...args))());
    await expect(call).rejects.toMatchObject({ kind: 'invalid-argument', message: containing(text) });
  }
  expect(await bench.settle(other.stored.kv.entries('').toArray())).toEqual([]);
});

describe('a handler', () => {
  it.each([
    [new RangeError('no such address'), 'RangeError: no such address'],
    ['text', 'text'],
    [undefined, 'undefined'],
    [{ code: 550 }, '{"code":550}'],
    [{ code: 1n }, 'a value that has no text'],
  ])('that always throws makes a dead letter after growing pauses, which can be retried (%#)', async (thrown, text) => {
    const startsMs: number[] = [];
    let isBroken = true;
    app.queues.work('q', { attemptsMax: 4 }, ({ attempt }) => {
      startsMs.push(bench.world.now / 1_000);
      if (isBroken) throw thrown as Error;
      expect(attempt).toBe(1);
    });
    await bench.settle(other.queues.enqueue('q', { to: 'ada' }, { id: 'a' }));
    await bench.pass(10_000);
    const pauses = startsMs.slice(1).map((ms, index) => Math.floor(Math.log2((ms - startsMs[index]!) / 990)));
    expect(pauses).toEqual([0, 1, 2]);
    expect(await dead()).toMatchObject([{ id: 'a', data: { to: 'ada' }, attempts: 4, error: containing(text) }]);
    expect(bench.warnings).toEqual([containing('message "a" is a dead letter')]);
    isBroken = false;
    expect(await bench.settle(other.queues.retry('q'))).toBe(1);
    await bench.pass(100);
    expect(app.metrics().queues['q']).toEqual({ started: 5, acknowledged: 1, retried: 3, dead: 1, leasesLost: 0 });
  });

  it('that hangs is aborted, frees its slot, and cannot commit later', async () => {
    const hung: Message[] = [];
    app.queues.work('q', { timeoutMs: 2_000, attemptsMax: 2 }, (message) => {
      if (message.data !== 0) return false;
      hung.push(message);
      return never;
    });
    await fill(2);
    await bench.pass(7_000);
    expect(hung.map(({ signal }) => signal.aborted)).toEqual([true, true]);
    await expect(bench.settle(hung[1]!.transaction((tx) => tx.put('k', '')))).rejects.toMatchObject({
      kind: 'failed-precondition',
    });
    expect(await dead()).toMatchObject([{ data: 0, error: containing('timeoutMs of 2000') }]);
    expect(await counts()).toMatchObject({ waiting: 0, running: 0 });
  });

  it('that kills its process every time makes a dead letter of its own message only', async () => {
    const machine = bench.machines[0]!;
    await fill(8);
    for (let life = 0; life < 12; life++) {
      const process = machine.host!;
      process.queues.work(
        'q',
        { concurrency: 8, leaseMs: 1_000, attemptsMax: 3, backoffMs: 0 },
        async ({ data, transaction }) => {
          await sleep(process, data === 0 ? 50 : 100);
          if (data === 0) bench.world.after(1, () => machine.kill('process'));
          await (data === 0 ? never : transaction((tx) => tx.increment('done')));
        },
      );
      await bench.pass(2_000);
      machine.kill('process');
      machine.start();
      await bench.pass(10);
    }
    expect(await dead()).toMatchObject([{ data: 0, attempts: 3, error: containing('its process died') }]);
    expect(await bench.settle(other.kv.get('done'))).toBe('7');
  });

  it('keeps its message for many leases, and its slow transaction runs once', async () => {
    let runs = 0;
    const work = (process: Process) =>
      process.queues.work('q', { leaseMs: 1_500 }, async ({ transaction }) => {
        await sleep(process, 5_100);
        await transaction(async () => {
          runs++;
          return sleep(process, 900);
        });
      });
    [app, other].forEach(work);
    await fill(1);
    await bench.pass(8_000);
    expect(runs).toBe(1);
    expect(await counts()).toMatchObject({ waiting: 0, running: 0, delayed: 0 });
  });

  it('of a frozen process cannot acknowledge what another has taken', async () => {
    const errors: unknown[] = [];
    const work = (process: Process, name: string) =>
      process.queues.work(
        'q',
        { leaseMs: 1_000, backoffMs: 0, onError: (error) => errors.push(error) },
        ({ transaction }) =>
          transaction(async (tx) => {
            await sleep(process, 500);
            return tx.increment(name);
          }),
      );
    work(app, 'by/app');
    await fill(1);
    await bench.pass(100);
    bench.machines[0]!.pause();
    work(other, 'by/other');
    await bench.pass(1_200);
    bench.machines[0]!.resume();
    await bench.pass(3_000);
    expect(await bench.settle(other.kv.entries('by/').toArray())).toMatchObject([{ key: 'by/other', value: '1' }]);
    expect(errors).toMatchObject([
      { message: containing('did not renew') },
      { message: containing('the lease of the message is lost') },
    ]);
  });

  it('that does not await its transaction fails with it, and a second transaction is refused', async () => {
    const errors: unknown[] = [];
    app.queues.work('q', { attemptsMax: 1, onError: (error) => errors.push(error) }, async ({ data, transaction }) => {
      if (data === 0) {
        transaction(() => Promise.reject(new Error('no stock'))).catch(() => undefined);
        return;
      }
      await transaction((tx) => tx.enqueue('next', 1, { group: 'g' }));
      await transaction((tx) => tx.enqueue('next', 2));
    });
    await fill(2);
    await bench.pass(1_000);
    expect(await dead()).toMatchObject([{ data: 0, error: containing('no stock') }]);
    expect(await counts('next')).toMatchObject({ waiting: 1 });
    expect(errors[1]).toMatchObject({ message: containing('only one transaction') });
  });
});

describe('a worker', () => {
  it("drains at the connection's close", async () => {
    await fill(5);
    let started = 0;
    app.queues.work('q', { concurrency: 2 }, async () => {
      started++;
      await sleep(app, 1_000);
      return app.kv.increment('done');
    });
    await bench.until(() => started === 2);
    await bench.settle(app.close());
    expect(await bench.settle(other.kv.get('done'))).toBe('2');
    expect(await counts()).toMatchObject({ waiting: 3, running: 0 });
  });

  it('returns its messages without counting the attempt when close stops waiting', async () => {
    await fill(1);
    let signal: AbortSignal | undefined;
    const worker = app.queues.work('q', (message) => {
      ({ signal } = message);
      return never;
    });
    await bench.until(() => signal !== undefined);
    await bench.settle(worker.close({ timeoutMs: 100 }));
    expect(signal?.aborted).toBe(true);
    expect(await bench.settle(other.queues.peek('q'))).toMatchObject([{ state: 'waiting', attempts: 0 }]);
  });

  it('runs a group in order through retries and purges, beside other messages', async () => {
    await fill(6, { group: 'g' });
    await bench.settle(other.queues.enqueue('q', 'free'));
    const [, second] = await bench
      .settle(other.queues.peek('q', { state: 'waiting' }))
      .then((all) => all.filter(({ group }) => group));
    expect(await bench.settle(other.queues.purge('q', { id: second!.id }))).toBe(1);
    const seen: unknown[] = [];
    for (const { queues } of [app, other])
      queues.work('q', { concurrency: 4, attemptsMax: 2 }, ({ data, attempt }) => {
        if (data === 3 || (data === 0 && attempt === 1)) throw new Error('not now');
        seen.push(data);
      });
    await bench.pass(5_000);
    expect(seen).toEqual(['free', 0, 2, 4, 5]);
  });

  it('works off a backlog in order, lists no row, writes in batches, and then only renews its poll', async () => {
    const seen: unknown[] = [];
    app.queues.work('q', { concurrency: 32 }, ({ data }) => seen.push(data));
    await bench.pass(100);
    bench.requests.clear();
    await fill(3_000);
    await bench.until(() => seen.length === 3_000);
    await bench.pass(100);
    expect((seen as number[]).every((n, index) => Math.abs(n - index) < 64)).toBe(true);
    expect(bench.requests.get('list')).toBeUndefined();
    expect(bench.requests.get('mutate')).toBeLessThan(3_000 / 8);
    bench.requests.clear();
    await bench.pass(10_000);
    expect([...bench.requests.keys()].filter((kind) => kind !== 'hold')).toEqual(['take']);
    expect(bench.requests.get('take')).toBe(2);
  });

  it.each([
    { handlerMs: 0, options: () => ({}), writesMax: 205 },
    { handlerMs: 20, options: () => ({}), writesMax: 205 },
    // Each id has its own hash tag, so most pairs of writes go to two shards.
    { handlerMs: 0, options: (n: number) => ({ id: `m${n}` }), writesMax: 380 },
    { handlerMs: 0, options: () => ({ resultTtlMs: 60_000 }), writesMax: 380 },
  ])('with one slot sends one write for each message and shard, and reads no message (%#)', async (load) => {
    const { handlerMs, options, writesMax } = load;
    const numbers = [...Array(200).keys()];
    const seen: unknown[] = [];
    app.queues.work('q', ({ data }) => seen.push(data) && handlerMs > 0 && sleep(app, handlerMs));
    await bench.pass(100);
    await bench.settle(other.transaction(async (tx) => numbers.forEach((n) => tx.enqueue('q', n, options(n)))));
    bench.requests.clear();
    await bench.until(() => app.metrics().queues['q']?.acknowledged === numbers.length);
    expect(seen).toEqual(numbers);
    const { mutate, take, ...others } = Object.fromEntries(bench.requests);
    expect(mutate).toBeLessThanOrEqual(writesMax);
    expect(take).toBeLessThanOrEqual(numbers.length / 4);
    expect(Object.keys(others)).not.toContainEqual(expect.stringMatching(/get|read|list|commit/));
  });

  it('among fifty costs no more requests for a lone message than one alone', async () => {
    const requestsWith = async (workers: number): Promise<number> => {
      const queue = `of ${workers}`;
      for (let count = 0; count < workers; count++) app.queues.work(queue, () => undefined);
      await bench.pass(500);
      bench.requests.clear();
      for (let count = 0; count < 5; count++) {
        await bench.settle(other.queues.enqueue(queue, count));
        await bench.pass(200);
      }
      expect(app.metrics().queues[queue]).toMatchObject({ acknowledged: 5 });
      return ['take', 'mutate', 'changes', 'list', 'get'].reduce(
        (sum, kind) => sum + (bench.requests.get(kind) ?? 0),
        0,
      );
    };
    // An enqueue, a take, a lease and an acknowledgement for each message.
    expect([await requestsWith(1), await requestsWith(50)]).toEqual([20, 20]);
  });

  it('keeps a result only for its time', async () => {
    app.queues.work('q', () => 7);
    const { id } = await bench.settle(other.queues.enqueue('q', 1, { resultTtlMs: 2_000 }));
    expect(await bench.settle(other.queues.result('q', id))).toBe(7);
    await bench.pass(3_000);
    await expect(bench.settle(other.queues.result('q', id))).rejects.toMatchObject({ kind: 'not-found' });
  });

  it('finds a due message before thousands of delayed ones', async () => {
    await fill(3_000, { delayMs: 3_600_000 });
    const seen: unknown[] = [];
    app.queues.work('q', ({ data }) => seen.push(data));
    await bench.pass(100);
    await bench.settle(other.queues.enqueue('q', 'now'));
    await bench.pass(100);
    expect(seen).toEqual(['now']);
    expect(await bench.settle(other.queues.counts('q', { countMax: 100 }))).toMatchObject({
      delayed: 100,
      capped: true,
    });
    expect(await bench.settle(other.queues.purge('q', { state: 'delayed' }))).toBe(3_000);
  });

  it('keeps a foreign row as a dead letter', async () => {
    await bench.settle(other.stored.kv.put('synod/queues/q/due/note', 'hello'));
    app.queues.work('q', () => undefined);
    await bench.pass(200);
    expect(await dead()).toMatchObject([{ data: 'hello', error: containing('no message') }]);
  });
});

describe('a schedule', () => {
  const dueTimes = async (queue = 'q') =>
    (await bench.settle(other.queues.peek(queue, { limit: Infinity }))).map(({ enqueuedAtMs }) => enqueuedAtMs);

  it('enqueues once for each due time, however many processes declare it, until it is removed', async () => {
    const options = { cron: '*/2 * * * * *', queue: 'q', data: { report: true } };
    const declare = ({ queues }: Process) => queues.schedule('s', options);
    const [{ nextAtMs = 0 }] = await bench.settle(Promise.all([declare(app), declare(other)]));
    await bench.pass(nextAtMs + 5_000 - (await bench.settle(app.snapshot(async (now) => timeOf(now.timestamp)))));
    expect(await bench.settle(app.queues.schedules())).toMatchObject([
      { name: 's', queue: 'q', nextAtMs: nextAtMs + 6_000 },
    ]);
    expect(await bench.settle(app.queues.unschedule('s'))).toBe(true);
    await bench.pass(5_000);
    expect(await dueTimes()).toEqual([0, 2_000, 4_000].map((ms) => nextAtMs + ms));
  });

  it('follows its rule for missed times when a worker starts', async () => {
    const declare = (missed: 'latest' | 'all') =>
      app.queues.schedule(missed, { cron: '*/2 * * * *', queue: missed, missed });
    const [{ nextAtMs = 0 }] = await bench.settle(Promise.all([declare('latest'), declare('all')]));
    await bench.settle(app.close());
    await bench.pass(nextAtMs + 330_000 - (await bench.settle(other.snapshot(async (now) => timeOf(now.timestamp)))));
    const seen: Record<string, number[]> = { latest: [], all: [] };
    for (const queue in seen)
      other.queues.work(queue, ({ enqueuedAtMs }) => seen[queue]!.push(enqueuedAtMs - nextAtMs));
    await bench.pass(1_000);
    expect(seen).toEqual({ latest: [240_000], all: [0, 120_000, 240_000] });
  });
});
