import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { builtProgram, eventually, finished, synod as command, WORKSPACE } from '@synod/harness';
import { connect, type QueueCounts, type Synod } from '@synod/sdk';
import { buildSync } from 'esbuild';
import { startCluster, type TestCluster } from '../src/start-cluster';

let folder: string;
let cluster: TestCluster;
let synod: Synod;
let env: Record<string, string>;

const cli = (line: string, ...rest: string[]) => command([...line.split(' '), ...rest], { env });

function counted(queue: string, expected: Partial<QueueCounts>): Promise<unknown> {
  return eventually(`the counts of ${queue}`, async () => {
    const counts = await synod.queues.counts(queue);
    return Object.entries(expected).every(([name, value]) => counts[name as keyof QueueCounts] === value);
  });
}

beforeAll(async () => {
  folder = mkdtempSync(path.join(tmpdir(), 'synod-queues-'));
  cluster = await startCluster({ program: builtProgram('cli'), shards: 16, secure: true });
  env = { SYNOD_ENDPOINTS: cluster.endpoints.join(), SYNOD_CERTS_DIR: cluster.certsDir ?? '' };
  synod = await connect(cluster);
});
afterAll(async () => {
  await synod.close();
  await cluster.stop();
  rmSync(folder, { recursive: true });
});

it('a message that kills every process becomes a dead letter, and the others take effect once', async () => {
  const program = path.join(folder, 'worker.cjs');
  const contents = `
    import { connect } from '@synod/sdk';
    connect().then(async (synod) => {
      const options = { concurrency: 4, leaseMs: 2000, attemptsMax: 3, backoffMs: 0, onError: () => {} };
      synod.queues.work('deadly', options, async ({ data, transaction }) => {
        if (data === 'poison') process.kill(process.pid, 'SIGKILL');
        await transaction((tx) => tx.increment('done/' + data));
      });
      for (;;) {
        const { waiting, delayed, running } = await synod.queues.counts('deadly');
        if (waiting + delayed + running === 0) return synod.close();
        await new Promise((resolve) => setTimeout(resolve, 100));
      }
    });`;
  const stdin = { contents, resolveDir: WORKSPACE };
  const tsconfig = path.join(WORKSPACE, 'tsconfig.base.json');
  buildSync({
    stdin,
    tsconfig,
    outfile: program,
    bundle: true,
    platform: 'node',
    target: 'node26',
    packages: 'external',
    logLevel: 'error',
  });
  await synod.transaction(async (tx) => {
    for (let n = 0; n < 20; n++) tx.enqueue('deadly', n === 5 ? 'poison' : n);
  });
  const codes: (number | null)[] = [];
  const options = { env: { ...env, NODE_PATH: path.join(WORKSPACE, 'node_modules') } };
  while (codes.at(-1) !== 0 && codes.length < 6) {
    const { code, output } = await finished(process.execPath, [program], options);
    expect(output).toBe('');
    codes.push(code);
  }
  expect(codes).toEqual([null, null, null, 0]);
  expect((await synod.kv.entries('done/').toArray()).map(({ value }) => value)).toEqual(Array(19).fill('1'));
  expect(await synod.queues.peek('deadly')).toMatchObject([{ state: 'dead', data: 'poison', attempts: 3 }]);
});

it('the command line lists, shows, retries and purges messages', async () => {
  const name = 'mail "\x1b[2J"';
  const worker = synod.queues.work(name, { attemptsMax: 1, onError: () => undefined }, () =>
    Promise.reject(new Error('no \x07 address')),
  );
  for (const id of ['a', 'b']) await synod.queues.enqueue(name, { to: id }, { id });
  await counted(name, { dead: 2 });
  await worker.close();
  await synod.queues.enqueue(name, 'later', { delayMs: 3_600_000 });

  expect((await cli('queue list')).output).toMatch(/^mail "\\x1b\[2J" +0 +1 +0 +2 +0.0 s$/m);
  expect((await cli('queue list --prometheus', name)).output).toContain(
    '{queue="mail \\"\x1b[2J\\"",state="dead"} 2\n',
  );
  expect((await cli('queue peek --state dead', name)).output).toMatch(
    /^a +dead +1 .+ \{"to":"a"\} +Error: no \\x07 address$/m,
  );
  expect(JSON.parse((await cli('queue peek --json --id b', name)).output)).toMatchObject({
    data: { to: 'b' },
    state: 'dead',
  });
  expect((await cli('queue retry --id a', name)).output).toBe('Enqueued 1 message again.\n');
  expect(await cli('queue retry --id a', name)).toMatchObject({ code: 1 });
  expect(await cli('queue purge', name)).toMatchObject({ code: 2 });
  for (const choice of ['--state dead', '--all', '--results'])
    expect((await cli(`queue purge ${choice}`, name)).output).toContain('confirm with --yes');
  expect((await cli('queue purge --yes --state dead', name)).output).toBe('Deleted 1 message.\n');
  expect((await cli('queue purge --yes --all', name)).output).toBe('Deleted 2 messages.\n');
});

it('the command line enqueues, replaces, shows and cancels a message by its id', async () => {
  expect((await cli('queue enqueue remind 1 --id a')).output).toBe('a\n');
  expect(await cli('queue enqueue remind 2 --id a')).toMatchObject({ code: 1 });
  await cli('queue enqueue remind 3 --id a --replace --run-at 2099-01-01T00:00:00Z');
  expect(JSON.parse((await cli('queue get remind a --json')).output)).toMatchObject({ data: 3, state: 'delayed' });
  expect((await cli('queue cancel remind a')).output).toBe('Cancelled the message.\n');
  expect(await cli('queue cancel remind a')).toMatchObject({ code: 1 });
});

it('the command line takes and shows the tags of records', async () => {
  const data = '{"at":{"$date":"2030-01-31T12:00:00.000Z"},"n":{"$bigint":"7"}}';
  await cli('queue enqueue echo --id a --result-ttl 1h', data);
  expect((await synod.queues.get('echo', 'a'))?.data).toEqual({ at: new Date('2030-01-31T12:00:00Z'), n: 7n });
  expect((await cli('queue peek echo --json')).output).toContain(`"data":${data}`);
  synod.queues.work('echo', (message) => message.data);
  expect((await cli('queue result echo a')).output).toBe(`${data}\n`);
});

it('the command line limits and pauses a queue, and awaits a result', async () => {
  expect((await cli('queue configure sums --concurrency 1 --key-rate 5/1m --dead-letter-ttl 7d')).output).toMatch(
    /^key-rate +5\/1m$/m,
  );
  expect(JSON.parse((await cli('queue configure sums --key-rate none --json')).output)).toEqual({
    paused: false,
    concurrency: 1,
    deadLetterTtlMs: 604_800_000,
  });
  await cli('queue pause sums');
  const ran: unknown[] = [];
  synod.queues.work('sums', ({ data }) => ({ place: ran.push(data) }));
  await synod.queues.enqueue('sums', 1);
  await cli('queue enqueue sums 2 --id a --priority -1 --limit-key ann --result-ttl 1h');
  expect((await cli('queue list sums')).output).toMatch(/^sums +2 .*\(paused\)$/m);
  await cli('queue resume sums');
  expect((await cli('queue result sums a')).output).toBe('{"place":1}\n');
});

it('the command line triggers and removes a schedule', async () => {
  await synod.queues.schedule('yearly', { cron: '@yearly', queue: 'audits' });
  const { output } = await cli('queue trigger yearly');
  expect(await synod.queues.peek('audits')).toMatchObject([{ id: output.trim() }]);
  expect((await cli('queue unschedule yearly')).output).toBe('Removed the schedule.\n');
  expect(await cli('queue unschedule yearly')).toMatchObject({ code: 1 });
});

it('rights apply by the prefix of a queue', async () => {
  await cli('role add sender --write synod/queues/mail/');
  await cli('role add mailer --queue mail');
  const users: Synod[] = [];
  for (const user of ['sender', 'mailer']) {
    await cli(`user add ${user} --role ${user} --no-password`);
    await cli(`certs add user ${user}`);
    users.push(await connect({ ...cluster, user }));
  }
  const [sender, mailer] = users as [Synod, Synod];
  const denied = { kind: 'permission-denied' };
  await eventually('the rights', () =>
    sender.queues.enqueue('mail', 'hello').then(
      () => true,
      () => false,
    ),
  );
  await expect(sender.queues.enqueue('mail/x', 1)).rejects.toMatchObject(denied);
  await expect(sender.queues.peek('mail')).rejects.toMatchObject(denied);
  await expect(mailer.queues.list()).rejects.toMatchObject(denied);
  expect(await new Promise((onError) => sender.queues.work('mail', { onError }, () => undefined))).toMatchObject(
    denied,
  );
  expect(await new Promise((resolve) => mailer.queues.work('mail', ({ data }) => resolve(data)))).toBe('hello');
  await Promise.all(users.map((user) => user.close()));
  await counted('mail', { waiting: 0, running: 0 });
});

it('a schedule that two connections declare starts one job for each due time', async () => {
  const program = path.join(folder, 'lines.ts');
  writeFileSync(
    program,
    "import { defineJob } from 'synod/jobs'; export default defineJob({ map({ value, emit }) { emit(value, 1); }, reduce(key, _, emit) { emit(key, 'seen'); } });",
  );
  await synod.kv.put('notes/1', 'word');
  await using other = await connect(cluster);
  const options = { cron: '*/2 * * * * *', job: { program, input: 'store:notes/', output: 'store:reports/{time}/' } };
  await Promise.all([synod, other].map(({ queues }) => queues.schedule('report', options)));
  expect((await cli('queue schedules')).output).toMatch(/^report +\*\/2 \* \* \* \* \* +UTC +job:report +20/m);
  await eventually('two reports', async () => {
    expect((await synod.queues.peek('job:report')).flatMap(({ error }) => error ?? [])).toEqual([]);
    expect((await synod.jobs.list()).flatMap(({ latest }) => latest.reason || [])).toEqual([]);
    return (await synod.kv.entries('reports/').toArray()).length >= 2;
  });
  await synod.queues.unschedule('report');
  const outputs = (await synod.jobs.list()).map(({ output }) => output);
  expect(new Set(outputs).size).toBe(outputs.length);
  expect(outputs[0]).toMatch(/reports\/\d{8}T\d{6}Z\/$/);

  const request = { input: 'store:notes/', output: 'store:once/', requestId: 'once' };
  expect((await synod.jobs.run('wordcount', request)).id).toBe((await other.jobs.run('wordcount', request)).id);
});
