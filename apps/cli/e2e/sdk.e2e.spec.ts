import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { builtProgram, finished } from '@synod/harness';
import { connect, type CoordinationChange, type Entries, type Key, type ListOptions, type Synod } from '@synod/sdk';
import { startCluster, type TestCluster } from '../src/start-cluster';

let folder: string;
let cluster: TestCluster;
let synod: Synod;

beforeAll(async () => {
  folder = mkdtempSync(path.join(tmpdir(), 'synod-sdk-'));
  cluster = await startCluster({ program: builtProgram('cli'), shards: 16 });
  synod = await connect({ endpoints: cluster.endpoints });
});
afterAll(async () => {
  await synod.close();
  await cluster.stop();
  rmSync(folder, { recursive: true });
});

it('an endpoint may be a URL, for the SDK and for the command line', async () => {
  const url = `http://${cluster.endpoints[0]}/`;
  await using other = await connect({ endpoints: [url] });
  await other.kv.put('by-url', 'yes');
  const get = (endpoint: string) =>
    finished(process.execPath, [builtProgram('cli'), 'kv', 'get', 'by-url', '--endpoints', endpoint]);
  expect(await get(url)).toMatchObject({ code: 0, output: 'yes' });
  expect((await get(url.replace('http', 'https'))).output).toContain('needs TLS');
});

describe('kv', () => {
  it('stores text, bytes and JSON', async () => {
    await synod.kv.put('values/text', 'grün');
    await synod.kv.put('values/bytes', Uint8Array.of(0xff, 0));
    await synod.kv.putJson('values/json', { open: true });
    expect(await synod.kv.get('values/text')).toBe('grün');
    expect(await synod.kv.getBytes('values/bytes')).toEqual(Buffer.of(0xff, 0));
    expect(await synod.kv.getJson('values/json')).toEqual({ open: true });
    await expect(synod.kv.get('values/bytes')).rejects.toMatchObject({ kind: 'failed-precondition' });
  });

  it('yields the keys of a prefix in order', async () => {
    await Promise.all(['b', 'a', 'c'].map((name) => synod.kv.put(`range/${name}`, name)));
    await synod.kv.delete('range/b');
    const keys: string[] = [];
    for await (const { key } of synod.kv.entries({ prefix: 'range/' })) keys.push(key);
    expect(keys).toEqual(['range/a', 'range/c']);
  });
});

describe('entries', () => {
  const keysOf = async (entries: Entries<Key>): Promise<string> =>
    (await entries.toArray()).map(({ key }) => key.at(-1)).join('');

  /** Returns the last letters of the keys of each page. */
  async function pagesOf(page: (after: string | undefined) => Entries<Key>): Promise<string[]> {
    const pages: string[] = [];
    for (let entries = page(undefined); ; entries = page(entries.cursor)) {
      pages.push(await keysOf(entries));
      if (entries.cursor === undefined) return pages;
    }
  }

  beforeAll(() =>
    Promise.all(
      [...'abcdef'].flatMap((name) => ['list/', '{list}/'].map((prefix) => synod.kv.put(prefix + name, '1'))),
    ),
  );

  it.each(['list/', '{list}/'])(
    'pages through %s in both directions, and the last page has no cursor',
    async (prefix) => {
      expect(await pagesOf((after) => synod.kv.entries(prefix, { limit: 3, after }))).toEqual(['abc', 'def']);
      expect(await pagesOf((after) => synod.kv.entries(prefix, { limit: 4, after, reverse: true }))).toEqual([
        'fedc',
        'ba',
      ]);
      const range = { start: `${prefix}b`, end: `${prefix}e` };
      expect(
        await synod.snapshot((now) => pagesOf((after) => now.entries(range, { limit: 2, after, reverse: true }))),
      ).toEqual(['dc', 'b']);
    },
  );

  it('leaves out the values, and continues a loop that was left', async () => {
    const entries = synod.kv.entries('list/', { keysOnly: true, after: null });
    for await (const entry of entries) {
      expect(entry).toEqual({ key: 'list/a', keyBytes: Buffer.from('list/a') });
      break;
    }
    expect(await keysOf(synod.kv.entries('list/', { after: entries.cursor }))).toBe('bcdef');
  });

  it("counts a transaction's own writes towards the limit", async () => {
    const seen = synod.transaction(async (tx) => {
      for (const name of 'fe') tx.delete(`{list}/${name}`);
      tx.put('{list}/g', '7');
      tx.increment('{list}/d', 4);
      const page = tx.entries('{list}/', { limit: 2, reverse: true });
      const values = (await page.toArray()).map(({ value }) => value);
      throw new Error(`${values.join()} ${await keysOf(tx.entries('{list}/', { reverse: true, after: page.cursor }))}`);
    });
    await expect(seen).rejects.toThrow('7,5 cba');
  });

  it('rejects a cursor of another list, a changed cursor, and a wrong limit', async () => {
    const first = synod.kv.entries('list/', { limit: 1 });
    await first.toArray();
    const { cursor = '' } = first;
    const wrong: [string, ListOptions][] = [
      ['list', { after: cursor }],
      ['list/', { after: cursor, reverse: true }],
      ...[cursor.slice(0, -2), `${cursor}A`, `${cursor} `, 'list/a'].map((after): [string, ListOptions] => [
        'list/',
        { after },
      ]),
      ...[0, 1.5, NaN].map((limit): [string, ListOptions] => ['list/', { limit }]),
    ];
    for (const [prefix, options] of wrong) {
      await expect(synod.kv.entries(prefix, options).toArray()).rejects.toMatchObject({
        kind: 'invalid-argument',
        message: expect.stringMatching('limit' in options ? /^limit is/ : /^after is not a cursor/) as string,
      });
    }
  });
});

describe('transaction', () => {
  it('adds to a counter without running twice, and reads its own increments', async () => {
    const order = (id: number): Promise<void> =>
      synod.transaction(
        async (tx) => {
          tx.put(`order/${id}`, '');
          tx.increment('orders');
        },
        { attemptsMax: 1 },
      );
    await Promise.all(Array.from({ length: 30 }, (_, id) => order(id)));
    const { entries } = await synod.execute({
      then: [{ increment: 'orders', by: -10 }, { get: 'orders', lock: true }, { increment: 'orders' }],
    });
    expect([entries[0]?.value, await synod.kv.get('orders')]).toEqual(['20', '21']);
  });

  it('gives each locking read the value of the one before', async () => {
    const draw = (): Promise<number> =>
      synod.transaction(async (tx) => {
        const number = ((await tx.getJson<number>('ticket', { lock: true })) ?? 0) + 1;
        tx.putJson('ticket', number);
        return number;
      });
    expect((await Promise.all(Array.from({ length: 9 }, draw))).sort().join('')).toBe('123456789');
  });

  it('loses no update of concurrent transactions', async () => {
    const increment = (): Promise<void> =>
      synod.transaction(async (tx) => tx.put('count', String(Number((await tx.get('count')) ?? 0) + 1)));
    await Promise.all(Array.from({ length: 10 }, increment));
    expect(await synod.kv.get('count')).toBe('10');
  });

  it('keeps a limit on the size of a range under concurrent inserts', async () => {
    const join = (guest: number): Promise<boolean> =>
      synod.transaction(async (tx) => {
        const seated: string[] = [];
        for await (const { key } of tx.entries({ prefix: '{table}/' })) seated.push(key);
        if (seated.length >= 3) return false;
        tx.put(`{table}/${guest}`, '');
        if (guest % 2 === 0) tx.put(`guests/${guest}`, 'seated');
        return true;
      });
    const joined = await Promise.all(Array.from({ length: 8 }, (_, guest) => join(guest)));
    expect(joined.filter(Boolean)).toHaveLength(3);
  });

  it('runs one branch of a one-shot transaction, and an earlier snapshot stays the same', async () => {
    const at = await synod.snapshot(async ({ timestamp }) => timestamp);
    const book = (value: string) =>
      synod.execute({
        conditions: [{ key: 'seat', exists: false }],
        then: [{ put: 'seat', value }],
        else: [{ get: 'seat' }],
      });
    expect(await book('ada')).toEqual({ succeeded: true, entries: [] });
    expect(await book('bea')).toMatchObject({ succeeded: false, entries: [{ value: 'ada' }] });
    expect(await synod.snapshot((past) => past.get('seat'), { at })).toBeUndefined();
    await expect(synod.snapshot((future) => future.get('seat'), { at: 2n * at })).rejects.toMatchObject({
      kind: 'invalid-argument',
    });
  });

  it('writes nothing if the function throws', async () => {
    const work = synod.transaction(async (tx) => {
      tx.put('never', 'written');
      throw new Error('changed my mind');
    });
    await expect(work).rejects.toThrow('changed my mind');
    expect(await synod.kv.get('never')).toBeUndefined();
  });
});

describe('locks', () => {
  it('gives a lock to one holder at a time, with growing fencing tokens', async () => {
    let holders = 0;
    const tokens: bigint[] = [];
    const work = (): Promise<void> =>
      synod.locks.with('one', async ({ fencingToken }) => {
        expect(++holders).toBe(1);
        await synod.kv.put('holder', String(fencingToken));
        tokens.push(fencingToken);
        holders--;
      });
    await Promise.all([work(), work(), work()]);
    expect(tokens).toHaveLength(3);
    expect(tokens).toEqual([...new Set(tokens)].sort((a, b) => Number(a - b)));
  });

  it('leaves the queue after the time limit', async () => {
    const lock = await synod.locks.acquire('busy');
    await expect(synod.locks.acquire('busy', { timeoutMs: 200 })).rejects.toMatchObject({ name: 'SynodError' });
    await lock.release();
    await (await synod.locks.acquire('busy', { timeoutMs: 5_000 })).release();
  });
});

describe('coordination', () => {
  it('reports each change of a prefix, and deletes the keys of a lease with it', async () => {
    const changes = await synod.coordination.watch('members/');
    const lease = await synod.coordination.lease();
    await synod.coordination.put('members/a', 'here', { lease });
    await lease.revoke();
    const seen: CoordinationChange[] = [];
    for await (const change of changes) if (seen.push(change) === 2) break;
    expect(seen.map(({ type, entry }) => [type, entry.key, entry.value])).toEqual([
      ['put', 'members/a', 'here'],
      ['delete', 'members/a', ''],
    ]);
  });

  it('writes only if the key has the expected revision', async () => {
    const revision = await synod.coordination.put('once', '1', { ifRevision: 0n });
    expect(await synod.coordination.put('once', '2', { ifRevision: 0n })).toBeUndefined();
    expect(await synod.coordination.get('once')).toMatchObject({ value: '1', modRevision: revision });
  });

  it('elects the next candidate when the leader resigns', async () => {
    const first = await synod.coordination.elect('chair', 'ada');
    const next = synod.coordination.elect('chair', 'bea');
    await first.resign();
    await using second = await next;
    expect(second.fencingToken).toBeGreaterThan(first.fencingToken);
    expect(first.signal.aborted).toBe(true);
  });
});

describe('jobs', () => {
  it('names the bad record of a failed job, and retries the job after a repair', async () => {
    const program = path.join(folder, 'double.ts');
    writeFileSync(
      program,
      `import { defineJob } from 'synod/jobs';
      export default defineJob({
        input: { store: 'single/' },
        map({ data, emit }) { console.log('saw', data); emit('n', 2 * data); },
        output: { store: 'double/' },
      });`,
    );
    await synod.kv.put('single/n', 'one');
    const job = await synod.jobs.run(program);
    await expect(job.done()).rejects.toThrow('double.ts:4');
    expect((await synod.jobs.get(job.id)).latest.badRecord).toMatchObject({ document: 'single/n', preview: 'one' });

    await synod.kv.put('single/n', '1');
    const again = await job.retry();
    expect(await again.done()).toMatchObject({ percent: 100 });
    const logs = [];
    for await (const { text } of again.logs()) logs.push(text);
    expect(logs).toEqual(['saw 1\n']);
  });

  it('lists a running job, which outlives a closed client, and cancels the job', async () => {
    const endless = path.join(folder, 'endless.js');
    writeFileSync(endless, 'export default { map() { for (;;); }, reduce() {} };');
    await synod.kv.put('input/1', 'a line');
    const output = path.join(folder, 'output');
    const { id } = await synod.jobs.run(endless, { input: 'store:input/', output });
    const job = (await synod.jobs.list()).find((each) => each.id === id);
    expect(job).toMatchObject({ program: 'endless.js', output });
    for await (const { state } of job!.progress()) if (state === 'mapping') break;
    await expect(job!.done({ timeoutMs: 100 })).rejects.toMatchObject({ kind: 'unavailable' });

    const leaving = await connect({ endpoints: cluster.endpoints });
    const watchAndClose = async (): Promise<void> => {
      for await (const { state } of (await leaving.jobs.get(id)).progress())
        if (state === 'mapping') await leaving.close();
    };
    await expect(watchAndClose()).rejects.toThrow('may still be running; the client is closed');

    expect(await job!.cancel()).toBe(true);
    await expect(job!.done()).rejects.toMatchObject({ kind: 'failed-precondition' });
  });
});

describe('without a cluster', () => {
  it('ends each call in time, and reports a lost lock', async () => {
    await using other = await startCluster({ program: builtProgram('cli') });
    await using client = await connect({ endpoints: other.endpoints });
    const lock = await client.locks.acquire('lost', { ttlMs: 2_000 });
    const lost = new Promise((resolve) => lock.signal.addEventListener('abort', resolve));
    await other.stop();
    await expect(client.kv.get('key', { timeoutMs: 100 })).rejects.toMatchObject({ kind: 'unavailable' });
    // The put has reached no node.
    await expect(client.kv.put('key', '', { timeoutMs: 100 })).rejects.toMatchObject({ kind: 'unavailable' });
    const signal = AbortSignal.abort(new Error('no longer needed'));
    await expect(client.kv.get('key', { signal })).rejects.toThrow('no longer needed');
    await lost;
    await expect(connect({ endpoints: other.endpoints, timeoutMs: 300 })).rejects.toMatchObject({
      kind: 'unavailable',
    });
  });
});
