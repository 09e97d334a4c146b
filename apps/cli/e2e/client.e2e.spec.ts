import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { type MessageShape, type MethodDefinition, serviceDefinition } from '@synod/messages';
import { eventually, type Finished, processesNaming, type RunOptions, whereInstalled } from '@synod/harness';
import { GrpcChannels } from '@synod/rpc';
import { onTerminal, Place, SMALL, type ReadyLine } from './test-cluster';

let place: Place;
let ready: ReadyLine;
beforeAll(async () => {
  place = await Place.find();
  ready = await place.start(SMALL);
  writeInput();
});
// The tests share one cluster and run at the same time, so each test uses its own keys and files.
const input = (): string => path.join(place.folder, 'in');
function writeInput(): void {
  mkdirSync(path.join(input(), 'sub'), { recursive: true });
  writeFileSync(path.join(input(), 'one.txt'), 'b a\tb\r\nB b\n');
  writeFileSync(path.join(input(), 'sub/t\tw,o%\n.txt'), Buffer.from('a \xff \x00x', 'latin1'));
  writeFileSync(path.join(input(), 'skipped.md'), 'c');
}
afterAll(async () => {
  await place.remove();
});

/** Runs a command that must succeed, and returns its output. */
async function printed(args: readonly string[], options?: RunOptions): Promise<Buffer> {
  const { code, out, err } = await place.synod(args, options);
  expect({ code, err }).toEqual({ code: 0, err: '' });
  return out;
}

/** Runs a command that must fail, and returns its error message. */
async function failure(args: readonly string[], code: 1 | 2 | 3, options?: RunOptions): Promise<string> {
  const finished: Finished = await place.synod(args, options);
  expect({ code: finished.code, out: finished.out.toString() }).toEqual({ code, out: '' });
  expect(finished.err).toMatch(/^error: [^\n]*\n$/);
  return finished.err;
}

describe('synod kv', () => {
  const bytes = Buffer.from([0, 9, 10, 0x20, 0x5c, 0x7e, 0x7f, 0x80, 0xff]);

  it.concurrent('keeps raw bytes, from an argument or from standard input', async () => {
    await printed(['kv', 'put', 'raw', '-'], { input: bytes });
    expect(await printed(['kv', 'get', 'raw'])).toEqual(bytes);
    await printed(['kv', 'put', 'raw', 'näher']);
    expect(await printed(['kv', 'get', 'raw'])).toEqual(Buffer.from('näher'));
    await printed(['kv', 'put', 'empty', '']);
    expect(await printed(['kv', 'get', 'empty'])).toEqual(Buffer.alloc(0));
  });

  it.concurrent('inserts, compares, appends and increments', async () => {
    await printed(['kv', 'insert', 'atomic', '1']);
    expect(await failure(['kv', 'insert', 'atomic', '2'], 3)).toContain('the key atomic already exists');
    await printed(['kv', 'cas', 'atomic', '1', '3']);
    expect(await failure(['kv', 'cas', 'atomic', '1', '4'], 3)).toContain('does not have the expected value');
    expect((await printed(['kv', 'append', 'atomic', '0'])).toString()).toBe('2\n');
    expect((await printed(['kv', 'incr', 'atomic', '-5'])).toString()).toBe('25\n');
    expect((await printed(['kv', 'get', 'atomic', '--max-age-ms', '1'])).toString()).toBe('25');
  });

  it.concurrent('knows an absent key from an empty one', async () => {
    await printed(['kv', 'put', 'gone', 'soon']);
    await printed(['kv', 'del', 'gone']);
    expect(await failure(['kv', 'get', 'gone'], 1)).toBe('error: there is no key gone\n');
    // Deleting a key that does not exist is not an error.
    await printed(['kv', 'del', 'gone']);
  });

  it.concurrent('scans a prefix in byte order, escaped or in base64, up to a limit', async () => {
    await printed(['kv', 'put', 'scan/b', '-'], { input: bytes });
    await printed(['kv', 'put', 'scan/a\\é', 'plain']);
    await printed(['kv', 'put', 'scan/c', '']);
    const escaped = ['scan/a\\x5cé\tplain\n', 'scan/b\t\\x00\\x09\\x0a \\x5c~\\x7f\\x80\\xff\n', 'scan/c\t\n'];
    expect((await printed(['kv', 'scan', 'scan/'])).toString()).toBe(escaped.join(''));
    expect((await printed(['kv', 'scan', 'scan/', '--limit', '2'])).toString()).toBe(escaped.slice(0, 2).join(''));
    expect((await printed(['kv', 'scan', 'scan/none'])).toString()).toBe('');
    const rows = (await printed(['kv', 'scan', 'scan/', '--json'])).toString().trimEnd().split('\n');
    expect(rows.map((row) => JSON.parse(row) as unknown)).toEqual([
      { key: Buffer.from('scan/a\\é').toString('base64'), value: Buffer.from('plain').toString('base64') },
      { key: Buffer.from('scan/b').toString('base64'), value: bytes.toString('base64') },
      { key: Buffer.from('scan/c').toString('base64'), value: '' },
    ]);
  });

  it.concurrent('scans in pages, in reverse and without values', async () => {
    await printed(['txn'], { input: 'incr "page/1"\nincr "page/2" 5\nincr "page/3" -1\n' });
    const first = await place.synod(['kv', 'scan', 'page/', '--reverse', '--limit', '2', '--print-cursor']);
    expect(first.out.toString()).toBe('page/3\t-1\npage/2\t5\n');
    const cursor = /--after (\S+)/.exec(first.err)?.[1] ?? '';
    expect((await printed(['kv', 'scan', 'page/', '--reverse', '--keys-only', '--after', cursor])).toString()).toBe(
      'page/1\n',
    );
    expect(await failure(['kv', 'scan', 'page/', '--after', cursor], 1)).toContain('is not a cursor of this list');
  });

  it.concurrent('names a value and a key that are too long', async () => {
    expect(await failure(['kv', 'put', 'big', '-'], 1, { input: Buffer.alloc(1_048_577) })).toMatch(
      /1,?048,?576|1 MiB/,
    );
    expect(await failure(['kv', 'put', 'k'.repeat(1_025), 'v'], 1)).toMatch(/1,?024/);
    await failure(['kv', 'get', 'big'], 1);
  });
});

whereInstalled('script', 'synod on a terminal', () => {
  const terminal = (args: readonly string[], env = {}): Promise<{ code: number | null; text: string }> =>
    onTerminal(args, { env: { SYNOD_ENDPOINTS: place.endpoint, ...env } });

  it.concurrent('ends a value with a newline', async () => {
    await printed(['kv', 'put', 'terminal', 'value']);
    expect(await terminal(['kv', 'get', 'terminal'])).toEqual({ code: 0, text: 'value\n' });
    expect((await printed(['kv', 'get', 'terminal'])).toString()).toBe('value');
  });

  /** Text that sets the window's title, changes the colour, moves the cursor and reverses its own direction. */
  const STORED = '张三 café\u001b]0;title\u0007\u001b[31m\r\u009b\u202e';
  const SHOWN = String.raw`张三 café\x1b]0;title\x07\x1b[31m\x0d\xc2\x9b\xe2\x80\xae`;

  it.concurrent(
    'keeps stored text and escapes its control characters, also in a pipe, where only kv get is raw',
    async () => {
      const value = Buffer.concat([Buffer.from(`${STORED}\n\\`), Buffer.from([0xff])]);
      await printed(['kv', 'put', 'text/张', '-'], { input: value });
      expect((await terminal(['kv', 'get', 'text/张'])).text).toBe(`${SHOWN}\n\\\\xff\n`);
      expect(await printed(['kv', 'get', 'text/张'])).toEqual(value);
      const script = path.join(place.folder, 'text-script');
      writeFileSync(script, 'get "text/张"\n');
      const tail = '\\x0a\\x5c\\xff\n';
      for (const args of [
        ['kv', 'scan', 'text/'],
        ['txn', script],
      ]) {
        expect((await terminal(args)).text).toBe(`text/张\t${SHOWN}${tail}`);
        expect((await printed(args)).toString()).toBe(`text/张\t${SHOWN}${tail}`);
      }
    },
  );

  it.concurrent('escapes the control characters in an error', async () => {
    const key = STORED.replace('\r', '');
    expect((await terminal(['kv', 'get', key])).text).toBe(`error: there is no key ${SHOWN.replace('\\x0d', '')}\n`);
    expect(await failure(['kv', 'get', key], 1)).toBe(`error: there is no key ${SHOWN.replace('\\x0d', '')}\n`);
  });

  it.concurrent('escapes the control characters in JSON, which stays valid', async () => {
    await printed(['kv', 'put', 'json/张', STORED]);
    const args = ['kv', 'export', 'json/'];
    for (const text of [(await terminal(args)).text, (await printed(args)).toString()]) {
      expect(text).toContain(String.raw`张三 café\u001b]0;title\u0007\u001b[31m\r\u009b\u202e`);
      expect(JSON.parse(text)).toEqual({ key: 'json/张', value: STORED });
    }
  });

  it.concurrent('escapes what a job has printed or thrown, and keeps its own colours', async () => {
    const job = path.join(place.folder, 'noisy.js');
    const source = `import { defineJob } from 'synod/jobs';
      const text = ${JSON.stringify(STORED)};
      export default defineJob({ onError: 'skip', map() { console.log(text); throw new Error(text); } });`;
    writeFileSync(job, source);
    const places = ['--input', path.join(input(), 'skipped.md'), '--output', path.join(place.folder, 'noisy')];
    const { jobId } = JSON.parse((await printed(['jobs', 'run', job, ...places, '--json'])).toString()) as {
      jobId: string;
    };
    const logs = await terminal(['mr', 'logs', jobId]);
    expect(logs.text.replace(/==> .* <==/, 'HEAD')).toBe(`\u001b[1mHEAD\u001b[22m\n${SHOWN}\n`);
    expect((await printed(['mr', 'logs', jobId])).toString()).toContain(`${SHOWN}\n`);
    const { text } = await terminal(['mr', 'skipped', jobId]);
    expect(text).toMatch(/张三 café.*\\xe2\\x80\\xae/);
    expect(text.trimEnd()).not.toMatch(/\p{C}/u);
  });

  it.concurrent('keeps the text of a watched key', async () => {
    const channels = new GrpcChannels();
    const { Put } = serviceDefinition('etcdserverpb.KV');
    const change = { key: Buffer.from('shown/张'), value: Buffer.from(STORED) };
    let watching = true;
    const watch = onTerminal(['watch', 'shown/'], { env: { SYNOD_ENDPOINTS: place.endpoint }, until: /put.*\r\n/ });
    void watch.finally(() => (watching = false));
    await eventually('the watch to print a change', async () => {
      await channels.callUnary(place.endpoint, Put, change, { deadlineMs: 10_000 });
      return !watching;
    }).finally(() => channels.close());
    expect((await watch).text).toContain(`\u001b[32mput\u001b[39m\tshown/张\t${SHOWN}\n`);
  });

  it.concurrent('shows the progress of a job as a bar', async () => {
    const output = path.join(place.folder, 'bar');
    const { code, text } = await terminal([
      'mr',
      'run',
      'wordcount',
      '--input',
      input(),
      '--output',
      output,
      '--words',
      'whitespace',
    ]);
    expect(code).toBe(0);
    expect(text).toContain('█ 100% succeeded: maps 1/1, reduces 1/1');
    expect(text).toMatch(/1 part in .*bar\n$/);
  });
});

describe('synod txn', () => {
  it.concurrent('commits its lines as one, and prints the gets in order', async () => {
    const script =
      'put "t/1" "one"\nget "t/1"\nget "t/none"\n\nput "t/2" "a\\n\\"b\\""\ndel "t/1"\nget "t/1"\nget "t/2"\n';
    const gets = 't/1\tone\nt/none\nt/1\nt/2\ta\\x0a"b"\n';
    expect((await printed(['txn'], { input: script })).toString()).toBe(gets);
    const file = path.join(place.folder, 'script');
    writeFileSync(file, script);
    expect((await printed(['txn', file])).toString()).toBe(gets);
    expect((await printed(['kv', 'scan', 't/'])).toString()).toBe('t/2\ta\\x0a"b"\n');
  });

  it.concurrent('refuses what is no script, and writes nothing', async () => {
    const refused = await Promise.all(
      ['put "n/1" "x"\nfrob "y"\n', 'put "n/1" "x" "y"\n', 'put "n/1" "x"\nget ""\n', "put 'n/1' 'x'\n"].map((input) =>
        failure(['txn'], 2, { input }),
      ),
    );
    expect(refused).toEqual([
      expect.stringContaining('line 2 begins with none of get, put, del, incr: frob "y"'),
      expect.stringContaining('line 1: put takes 2 JSON string(s), 3 given'),
      expect.stringContaining('line 2: the key is empty'),
      expect.stringContaining('line 1: not a JSON string'),
    ]);
    expect((await printed(['kv', 'scan', 'n/'])).toString()).toBe('');
  });

  it.concurrent('names a script that is missing', async () => {
    expect(await failure(['txn', '/nowhere/script'], 1)).toContain('/nowhere/script');
  });
});

describe('synod mr run', () => {
  const output = (name: string): string => path.join(place.folder, name);
  /** Returns the content of all output files of a job, in order. */
  function partsOf(name: string): string {
    const names = readdirSync(output(name)).sort();
    expect(names).toEqual(names.map((_, index) => `part-${String(index).padStart(5, '0')}`));
    return names.map((part) => readFileSync(path.join(output(name), part), 'latin1')).join('');
  }

  it.concurrent('counts the words of files', async () => {
    const args = ['mr', 'run', 'wordcount', '--input', `${input()}/**/*.txt`, '--output', output('counts')];
    await printed([...args, '--words', 'whitespace']);
    expect(partsOf('counts')).toBe('\0x\t1\nB\t1\na\t2\nb\t3\n\xff\t1\n');
    expect(await failure(args, 1)).toContain(`the output ${output('counts')} exists`);
    expect(partsOf('counts')).toBe('\0x\t1\nB\t1\na\t2\nb\t3\n\xff\t1\n');
  });

  it.concurrent('indexes files by their path below the glob, and tells of the job in JSON', async () => {
    const out = await printed([
      ...['mr', 'run', 'index', '--input', `${input()}/**/*.txt`, '--output', output('index'), '--json'],
      ...['--words', 'whitespace'],
    ]);
    expect(JSON.parse(out.toString())).toMatchObject({ state: 'succeeded', documents: 2, output: output('index') });
    const other = 'sub/t%09w%2Co%25%0A.txt';
    expect(partsOf('index')).toBe(`\0x\t${other}\nB\tone.txt\na\tone.txt,${other}\nb\tone.txt\n\xff\t${other}\n`);
  });

  it.concurrent('reads a snapshot of the store', async () => {
    await printed(['txn'], { input: 'put "doc/1" "x y x"\nput "doc/2,\\t" "y"\nput "dog" "z"\n' });
    await printed(['mr', 'run', 'index', '--input', 'store:doc/', '--output', output('store-index')]);
    expect(partsOf('store-index')).toBe('x\tdoc/1\ny\tdoc/1,doc/2%2C%09\n');
  });

  it.concurrent("counts its input, and prints an output in the store from the job's namespace", async () => {
    const inNamespace = ['--namespace', 'results'];
    await printed(['txn', ...inNamespace], {
      input: 'put "in/1" "城市 a 城市"\nput "in/2" "a\\u001b"\nput "词" "beside"\n',
    });
    const places = ['--input', 'store:in/', '--output', 'store:词/', '--words', 'whitespace'];
    const out = await printed(['mr', 'run', 'wordcount', ...places, '--json', ...inNamespace]);
    const job = JSON.parse(out.toString()) as { jobId: string };
    expect(job).toMatchObject({ counters: { 'map-input-records': 2, 'map-input-bytes': 17 } });
    expect((await printed(['mr', 'results', job.jobId])).toString()).toBe('a\t1\na\\x1b\t1\n城市\t2\n');
  });

  it.concurrent('runs a program of one TypeScript file', async () => {
    const program = path.join(place.folder, 'lengths.ts');
    writeFileSync(
      program,
      `type Emit = (key: string, value: string) => void;
       export default {
         map(record: unknown, emit: Emit): void { void record; emit('records', '1'); },
         combine(key: string, values: Iterable<string>, emit: Emit): void { emit(key, String(total(values))); },
         reduce(key: string, values: Iterable<string>, emit: Emit): void { emit(key, String(total(values))); },
       };
       function total(values: Iterable<string>): number { let sum = 0; for (const value of values) sum += Number(value); return sum; }`,
    );
    await printed(['mr', 'run', program, '--input', `${input()}/one.txt`, '--output', output('lengths')]);
    expect(partsOf('lengths')).toBe('records\t2\n');
  });

  it.concurrent.each([
    ['a missing folder', 'no-folder', ['wordcount', '--input', 'nowhere/*.txt'], /there is no folder .*\/nowhere\//],
    ['a missing program', 'no-program', ['nowhere.ts', '--input', '.'], /nowhere\.ts does not exist/],
  ])('names %s, and leaves no output', async (_, name, args, message) => {
    expect(await failure(['mr', 'run', ...args, '--output', output(name)], 1)).toMatch(message);
    expect(readdirSync(place.folder)).not.toContain(name);
  });

  it.concurrent('says why a program fails, and leaves no output', async () => {
    const program = path.join(place.folder, 'fails.ts');
    writeFileSync(program, `export default { map(): void { throw new Error('boo'); }, reduce(): void {} };\n`);
    const args = ['mr', 'run', program, '--input', `${input()}/one.txt`, '--output', output('failed')];
    expect(await failure(args, 1)).toMatch(/map task 0 failed .*boo.*; see ".*synod mr logs \S+"/);
    expect(readdirSync(place.folder)).not.toContain('failed');
  });

  it.concurrent('cancels its job at Ctrl-C, and "mr retry" runs the job again', async () => {
    const [program, started, gate] = [output('gated.ts'), output('gated.started'), output('gated.open')];
    writeFileSync(
      program,
      `import { existsSync, writeFileSync } from 'node:fs';
       import { setTimeout } from 'node:timers/promises';
       import { defineJob } from 'synod/jobs';
       export default defineJob({
         async map({ emit }) {
           writeFileSync(${JSON.stringify(started)}, '');
           while (!existsSync(${JSON.stringify(gate)})) await setTimeout(10);
           emit('records', 1);
         },
         reduce: 'sum',
       });`,
    );
    const run = failure(['mr', 'run', program, '--input', `${input()}/one.txt`, '--output', output('gated')], 1);
    await eventually('a map call', () => existsSync(started));
    for (const pid of processesNaming(program)) process.kill(pid, 'SIGINT');
    expect(await run).toBe('error: cancelled by a client\n');
    expect(existsSync(output('gated'))).toBe(false);

    writeFileSync(gate, '');
    const [, cancelled = ''] = /^(\S+) +cancelled +gated/m.exec((await printed(['mr', 'list'])).toString()) ?? [];
    const { code, out, err } = await place.synod(['mr', 'retry', cancelled]);
    expect({ code, err }).toEqual({ code: 0, err: expect.stringContaining('runs the same code') as string });
    await printed(['mr', 'watch', out.toString().trim()]);
    expect(partsOf('gated')).toBe('records\t2\n');
  });
});

describe('synod mr list and cancel', () => {
  interface ListedJob {
    readonly jobId: string;
    readonly state: string;
    readonly output: string;
  }

  it.concurrent('show a running job, and stop it', async () => {
    const program = path.join(place.folder, 'endless.ts');
    writeFileSync(program, `export default { map(): void { for (;;); }, reduce(): void {} };\n`);
    const output = path.join(place.folder, 'endless');
    const run = failure(['mr', 'run', program, '--input', `${input()}/one.txt`, '--output', output], 1);
    const { jobId } = await eventually('the job to be listed', async () => {
      const lines = (await printed(['mr', 'list', '--json'])).toString().split('\n').slice(0, -1);
      const jobs = lines.map((line) => JSON.parse(line) as ListedJob);
      return jobs.find((job) => job.output === output && job.state === 'mapping');
    });
    expect((await printed(['mr', 'list'])).toString()).toMatch(new RegExp(`^${jobId} +mapping +endless`, 'm'));
    await printed(['mr', 'cancel', jobId]);
    expect(await run).toBe('error: cancelled by a client\n');
    expect((await printed(['mr', 'list'])).toString()).toMatch(new RegExp(`^${jobId} +cancelled `, 'm'));
    expect(readdirSync(place.folder)).not.toContain('endless');
  });

  it.concurrent('name a job that does not exist', async () => {
    expect(await failure(['mr', 'cancel', 'none'], 1)).toMatch(
      /^error: there is no job none; "(npx )?synod mr list" shows all jobs\n$/,
    );
  });
});

describe('synod status and ring', () => {
  it.concurrent('show every node, every shard, and their balance', async () => {
    interface Status {
      readonly nodes: readonly { nodeId: string; address: string }[];
      readonly shards: { readonly count: number; readonly led: number };
    }
    // On a busy machine, a shard may have no leader for a moment. Wait until every shard has one.
    const status = await eventually('every shard to be led', async () => {
      const shown = JSON.parse((await printed(['status', '--json'])).toString()) as Status;
      return shown.shards.led === 16 && shown;
    });
    expect(status.nodes.map(({ nodeId, address }) => `${nodeId} ${address}`).sort()).toEqual(
      ready.processes.map(({ id, address }) => `${id} ${address}`).sort(),
    );
    expect(status.shards).toEqual({
      count: 16,
      led: 16,
      splitting: 0,
      unanswered: 0,
      underReplicated: 0,
      disputed: 0,
      uncompared: 0,
    });
    const text = await eventually('the same as text', async () => {
      const shown = (await printed(['status'])).toString();
      return shown.includes('16 of 16 shards have a leader') && shown;
    });
    for (const { id, address } of ready.processes) expect(text).toMatch(new RegExp(` ${id} +${address}( |$)`, 'm'));

    interface Ring {
      readonly slots: number;
      readonly shards: readonly { slots: { first: number; end: number }; replicas: string[]; leader: string }[];
      readonly balance: readonly { replicas: number; leaders: number }[];
    }
    const ring = await eventually('every shard of the ring to be led', async () => {
      const shown = JSON.parse((await printed(['shards', '--json'])).toString()) as Ring;
      return shown.balance.reduce((sum, { leaders }) => sum + leaders, 0) === 16 && shown;
    });
    expect(ring.slots).toBe(16_384);
    expect(ring.shards.map(({ slots }) => slots)).toEqual(
      Array.from({ length: 16 }, (_, shard) => ({ first: 1_024 * shard, end: 1_024 * (shard + 1) })),
    );
    for (const { replicas, leader } of ring.shards) {
      expect(new Set(replicas).size).toBe(3);
      expect(replicas).toContain(leader);
    }
    expect(ring.balance.map(({ replicas }) => replicas)).toEqual([16, 16, 16]);
    expect((await printed(['shards'])).toString()).toMatch(
      /^shard +slots +replicas +leader +size +load\n0 +0–1023 +storage-shard-/m,
    );
  });
});

describe('synod lock', () => {
  const KV = serviceDefinition('etcdserverpb.KV');
  const channels = new GrpcChannels();
  afterAll(() => channels.close());

  it.concurrent('runs one command at a time, in the order of the queue', async () => {
    const file = (name: string): string => path.join(place.folder, name);
    const locked = (script: string): Promise<Buffer> => printed(['lock', 'queue', '--', 'sh', '-c', script]);
    // The lock service has a key below the name of the lock for each client in the queue.
    const queued = async (count: number): Promise<void> => {
      const range = { key: Buffer.from('queue/'), rangeEnd: Buffer.from('queue0') };
      await eventually(`${count} clients in the queue`, async () => {
        const { kvs } = await channels.callUnary(ready.consensus[0] ?? '', KV.Range, range, { deadlineMs: 10_000 });
        return kvs.length === count;
      });
    };
    const token = 'echo $SYNOD_FENCING_TOKEN';
    const log = file('lock-log');
    const first = locked(`until [ -e ${file('go')} ]; do sleep 0.1; done; echo first >> ${log}; ${token}`);
    await queued(1);
    const second = locked(`echo second >> ${log}; ${token}`);
    await queued(2);
    writeFileSync(file('go'), '');
    const [low, high] = (await Promise.all([first, second])).map(Number);
    expect(low).toBeLessThan(high ?? 0);
    expect(readFileSync(log, 'utf8')).toBe('first\nsecond\n');
    await queued(0);
  });

  it.concurrent('passes on the exit code of the command, and names a missing one', async () => {
    expect((await place.synod(['lock', 'code', '--', 'node', '-e', 'process.exit(7)'])).code).toBe(7);
    expect(await failure(['lock', 'code', '--', '/nowhere/program'], 1)).toContain('/nowhere/program does not start');
  });

  it.concurrent('holds the lock without a command until it is interrupted', async () => {
    const { code, output } = await place.synod(['lock', 'held'], { until: /is locked/ });
    expect({ code, output }).toEqual({ code: 0, output: 'held is locked; Ctrl-C releases the lock\n' });
  });
});

describe('synod watch', () => {
  const KV = serviceDefinition('etcdserverpb.KV');
  const channels = new GrpcChannels();
  afterAll(() => channels.close());

  it.concurrent('prints changes of the coordination store until it is stopped', async () => {
    const address = ready.consensus[0] ?? '';
    const put = (key: string, value: string): Promise<unknown> =>
      channels.callUnary(address, KV.Put, { key: Buffer.from(key), value: Buffer.from(value) }, { deadlineMs: 10_000 });
    let watching = true;
    const watches = Promise.all([
      place.synod(['watch', 'watched/'], { until: /delete\t/ }),
      place.synod(['watch', 'watched/', '--json'], { until: /"delete"/ }),
    ]).finally(() => (watching = false));
    // It is not visible from outside when a watch begins. Repeat the changes until both watches have seen them.
    await eventually('both watches to see a deletion', async () => {
      await put('unwatched', 'x');
      await put('watched/a', 'b\n');
      await channels.callUnary(address, KV.DeleteRange, { key: Buffer.from('watched/a') }, { deadlineMs: 10_000 });
      return !watching;
    });
    const [text, json] = await watches;
    expect(text.out.toString()).toMatch(/^(put\twatched\/a\tb\\x0a\n|delete\twatched\/a\n)+$/);
    const first = JSON.parse(json.out.toString().split('\n')[0] ?? '') as object;
    expect(first).toMatchObject({ key: Buffer.from('watched/a').toString('base64') });
  });
});

describe('synod snapshot', () => {
  it.concurrent('saves the coordination keys, tells what is in them, and makes folders of a new cluster', async () => {
    const file = path.join(place.folder, 'saved');
    expect((await printed(['snapshot', 'save', file])).toString()).toMatch(
      /^saved .*saved, \d+ bytes from 127.*\n.*none of the store's data.*backup save/,
    );
    expect(await failure(['snapshot', 'save', file], 1)).toContain('EEXIST');
    const status = JSON.parse((await printed(['snapshot', 'status', file, '--json'])).toString()) as object;
    expect(status).toMatchObject({
      revision: expect.stringMatching(/^\d+$/) as string,
      member: expect.stringMatching(/^consensus-/) as string,
    });
    const folder = path.join(place.folder, 'restored');
    const args = ['snapshot', 'restore', file, '--data', folder];
    expect(JSON.parse((await printed(args)).toString())).toMatchObject({ cluster: expect.any(String) as string });
    expect(readdirSync(folder)).toEqual(['consensus-1', 'consensus-2', 'consensus-3']);
    expect(await failure(args, 1)).toBe(`error: ${folder} already exists; name a new folder to restore into\n`);
    expect(await failure(['snapshot', 'status', path.join(place.folder, 'none')], 1)).toContain('cannot be read');
  });
});

describe('a gRPC client', () => {
  const STATUS = { invalidArgument: 3, resourceExhausted: 8 };
  const KV = serviceDefinition('etcdserverpb.KV');
  const STORAGE = serviceDefinition('synod.storage.v1.Storage');
  const TXN = serviceDefinition('synod.txn.v1.TransactionCoordinator');
  const channels = new GrpcChannels();
  afterAll(() => channels.close());

  async function statusOf<Request extends MessageShape, Response extends MessageShape>(
    address: string | undefined,
    method: MethodDefinition<Request, Response>,
    request: Request['input'],
  ): Promise<{ code: number; details: string }> {
    const answer = channels.callUnary(address ?? '', method, request, { deadlineMs: 10_000 });
    const error = await answer.then(
      () => undefined,
      (reason: Error) => reason,
    );
    const { code, details } = error?.cause as { code: number; details: string };
    return { code, details };
  }

  it.concurrent('is told of an empty key', async () => {
    const key = Buffer.alloc(0);
    const code = STATUS.invalidArgument;
    expect(await statusOf(ready.consensus[0], KV.Put, { key })).toMatchObject({ code });
    expect(await statusOf(ready.storage[0], STORAGE.Get, { key })).toMatchObject({ code });
    const { transaction } = await channels.callUnary(
      ready.coordinators[0] ?? '',
      TXN.Begin,
      {},
      { deadlineMs: 10_000 },
    );
    expect(await statusOf(ready.coordinators[0], TXN.Put, { transaction, key })).toMatchObject({ code });
  });

  it.concurrent('is told of a message over the limit, and is still served', async () => {
    const key = Buffer.alloc(17 * 1024 * 1024, 1);
    const code = STATUS.resourceExhausted;
    expect(await statusOf(ready.consensus[0], KV.Put, { key })).toMatchObject({ code });
    expect(await statusOf(ready.storage[0], STORAGE.Get, { key })).toMatchObject({ code });
    expect(await statusOf(ready.coordinators[0], TXN.Get, { key })).toMatchObject({ code });
    await printed(['kv', 'put', 'after', 'that']);
    expect(place.cluster.stderr).toBe('');
  });
});
