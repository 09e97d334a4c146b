import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import { eventually, type Finished, type LoggedProcess } from '@synod/harness';
import { OwnNetwork, whereNetworksAreAllowed } from './networks/own-network';

let network: OwnNetwork;

/** Returns the output of a command that must succeed. */
async function outputOf(command: Promise<Finished>): Promise<string> {
  const { code, out, output } = await command;
  if (code !== 0) throw new Error(`exit code ${code}: ${output}`);
  return out.toString().trim();
}

function startNode(service: string, number: number, flags: readonly string[]): LoggedProcess {
  const id = `${service}-${number}`;
  return network.start(service, ['--node-id', id, '--data-dir', id, ...flags]);
}

/** Waits until the given number of nodes has registered, and every shard is well. */
async function healthy(connection: readonly string[], nodeCount: number): Promise<void> {
  let last = '';
  await eventually('a healthy cluster', async () => {
    const { code, out, output } = await network.synod('status', '--check', '--json', ...connection);
    last = output;
    if (code === 0 && (JSON.parse(out.toString()) as { nodes: unknown[] }).nodes.length === nodeCount) return true;
    return setTimeout(500, false);
  }).catch((cause: Error) => {
    throw new Error(`${cause.message}:\n${last}\n${network.lastLines}`, { cause });
  });
}

/** Counts the words of some rows with a job, and returns the count of one word. */
async function countWords(connection: readonly string[]): Promise<string> {
  for (const key of ['poem/1', 'poem/2']) await outputOf(network.synod('kv', 'put', key, 'the sun', ...connection));
  const job = ['wordcount', '--input', 'store:poem/', '--output', 'store:counts/', '--merge'];
  await outputOf(network.synod('mr', 'run', ...job, ...connection));
  return outputOf(network.synod('kv', 'get', 'counts/the', ...connection));
}

/** Runs a job with four maps and two reduces, and checks its output. */
async function expectJobOverFiles(connection: readonly string[]): Promise<void> {
  mkdirSync(network.at('jobs'), { recursive: true });
  for (const name of ['a', 'b', 'c', 'd']) writeFileSync(network.at(`jobs/${name}.txt`), 'one two three\n');
  const job = ['wordcount', '--input', network.at('jobs/*.txt'), '--output', network.at('jobs/out')];
  await outputOf(network.synod('mr', 'run', ...job, '--reducers', '2', '--split-size', '14B', ...connection));
  const parts = readdirSync(network.at('jobs/out')).map((name) => readFileSync(network.at(`jobs/out/${name}`), 'utf8'));
  expect(parts.join('').match(/^\w+\t4$/gm)).toHaveLength(3);
}

whereNetworksAreAllowed('name lookups', () => {
  const [DEAD, LIVING] = ['127.0.0.53', '127.0.0.54'];
  const NAMES = { 'm1.test': '127.0.0.11', 'm2.test': '127.0.0.12', 'm3.test': '127.0.0.13', 's.test': '127.0.0.14' };
  const NUMBERS = [1, 2, 3];
  const ENDPOINTS = NUMBERS.map((number) => `m${number}.test:${2379 + 10 * number}`).join();
  const connection = ['--endpoints', ENDPOINTS];

  function startMember(number: number): LoggedProcess {
    const members = NUMBERS.map((each) => `consensus-${each}=m${each}.test:${2380 + 10 * each}`).join();
    return startNode('consensus', number, [
      ...['--host', `m${number}.test`, '--insecure-listen', '--initial-cluster', members],
      ...['--listen', `[::]:${2379 + 10 * number}`, '--peer-listen', `[::]:${2380 + 10 * number}`],
      ...['--founding-storage-nodes', '1'],
    ]);
  }
  const startStorage = (): LoggedProcess =>
    startNode('storage-shard', 1, ['--host', 's.test', '--insecure-listen', '--consensus', ENDPOINTS]);

  beforeEach(async () => {
    network = new OwnNetwork('true', [LIVING, DEAD]);
    network.setNames(NAMES);
    await network.ready();
  });
  afterEach(() => network.close());

  it('a cluster restarts and serves while the first name server is dead, and logs the slow lookups', async () => {
    const before = [...NUMBERS.map(startMember), startStorage()];
    await healthy(connection, 4);
    await outputOf(network.synod('kv', 'put', 'greeting', 'hello', ...connection));
    await Promise.all(before.map((node) => node.end('SIGKILL')));

    network.useNameServers(DEAD, LIVING);
    const joining = ['--host', 's.test', '--insecure-listen', '--consensus', ENDPOINTS];
    const nodes = [
      ...NUMBERS.map(startMember),
      startStorage(),
      startNode('mapreduce-master', 1, joining),
      startNode('mapreduce-worker', 1, joining),
      startNode('mapreduce-worker', 2, [...joining, '--listen', '[::]:2901']),
    ];
    for (const node of nodes) expect(await node.logged('a name lookup is slow')).toMatch(/"host":"\w+\.test"/);
    await healthy(connection, 7);
    const { out, err } = await network.synod('kv', 'get', 'greeting', ...connection);
    expect([out.toString().trim(), err]).toEqual([
      'hello',
      expect.stringMatching(/^(warning: the lookup of m\d\.test took [\d.]+ s; check the name servers\n)+$/),
    ]);
    await expectJobOverFiles(connection);
  });

  it('a node keeps the last good address of a name that vanishes, and says so once', async () => {
    const member = ['--listen', '[::]:2379', '--insecure-listen', '--advertise', '127.0.0.11:2379'];
    const start = (): LoggedProcess => startNode('consensus', 1, [...member, '--founding-storage-nodes', '1']);
    const first = start();
    const storage = startNode('storage-shard', 1, ['--consensus', 'm1.test:2379']);
    await healthy([], 2);

    network.setNames({});
    await first.end('SIGKILL');
    expect(await storage.logged('a name does not resolve')).toContain('"kept":"127.0.0.11"');
    start();
    // A write needs a timestamp, which the storage node gets from the member.
    await eventually('a write', async () => (await network.synod('kv', 'put', 'a', 'b')).code === 0);
    expect(storage.log.match(/a name does not resolve/g)).toHaveLength(1);
    expect((await network.synod('status', '--endpoints', 'm1.test:2379')).err).toMatch(
      /^error: no cluster answers at m1\.test:2379 \(cannot resolve m1\.test\);.*check that the nodes run there.*\n$/,
    );
  });
});

whereNetworksAreAllowed('IPv6 alone', () => {
  const ADDRESSES = ['fd00::1', 'fd00::2'];

  /** Returns the HTTP status of a page. */
  function fetchPage(url: string): Promise<string> {
    const script = `
      const [ca, cert, key] = ['ca.pem', 'users/root.pem', 'users/root.key'].map((name) =>
        process.argv[1].startsWith('https') ? fs.readFileSync('certs/' + name) : undefined);
      (ca ? https : http).get(process.argv[1], { ca, cert, key }, (page) => console.log(page.resume().statusCode));`;
    return outputOf(network.node(['-e', script, url]));
  }

  beforeEach(async () => {
    const additions = ADDRESSES.map((address) => `ip address add ${address}/128 dev lo nodad`);
    network = new OwnNetwork(['ip -4 address flush dev lo', ...additions].join('; '), ['::1']);
    network.setNames({ 'm1.test': 'fd00::1' });
    await network.ready();
    const listening = await network.node(['-e', "net.createServer().listen(0, '127.0.0.1').unref()"]);
    expect(listening.err).toContain('EADDRNOTAVAIL');
  });
  afterEach(() => network.close());

  it('a secure cluster runs on a name with only an AAAA record, and on a literal', async () => {
    await outputOf(network.synod('certs', 'create', '--certs-dir', 'certs', '--hosts', 'm1.test,[fd00::2]'));
    const endpoints = 'm1.test:2379,[fd00::2]:2389';
    const connection = ['--certs-dir', 'certs', '--endpoints', 'https://[fd00::2]:2389,m1.test:2379'];
    const [first, second] = ['m1.test', 'fd00::2'].map((host) => ['--certs-dir', 'certs', '--host', host]) as [
      string[],
      string[],
    ];
    const members = ['--initial-cluster', 'consensus-1=https://m1.test:2380,consensus-2=https://[fd00::2]:2390'];
    const founding = [...members, '--founding-storage-nodes', '2'];
    const joining = ['--consensus', endpoints];
    mkdirSync(network.at('jobs'));
    startNode('consensus', 1, [...first, ...founding]);
    startNode('consensus', 2, [...second, ...founding, '--listen', '[::]:2389', '--peer-listen', '[::]:2390']);
    startNode('storage-shard', 1, [...first, ...joining]);
    startNode('storage-shard', 2, [...second, ...joining, '--listen', '[::]:2501', '--peer-listen', '[::]:2601']);
    startNode('txn-coordinator', 1, [...first, ...joining]);
    startNode('mapreduce-master', 2, [...second, ...joining, '--job-folders', network.at('jobs')]);
    startNode('mapreduce-worker', 1, [...first, ...joining, '--slots', '1']);
    startNode('mapreduce-worker', 2, [...second, ...joining, '--slots', '1', '--listen', '[::]:2901']);
    const webConsole = network.start('cli', ['console', '--listen', '[::]:3381', ...connection]);
    await healthy(connection, 8);

    expect(await countWords(connection)).toBe('2');
    await expectJobOverFiles(connection);

    await webConsole.logged('3381');
    const pages = ['m1.test:3500/metrics', '[fd00::2]:3501/metrics', 'm1.test:3381/', '[fd00::2]:3381/', '[::1]:3381/'];
    for (const page of pages) expect([page, await fetchPage(`https://${page}`)]).toEqual([page, '200']);
    const doctor = JSON.parse((await network.synod('doctor', '--json', ...connection)).out.toString()) as unknown;
    expect(doctor).toMatchObject({ nodes: { answering: 8 }, notChecked: [] });
  });

  it('"synod up" and its clients use ::1 without any setting', async () => {
    const shape = ['--consensus', '1', '--storage', '1', '--coordinators', '1', '--masters', '1', '--workers', '1'];
    const up = network.start('cli', ['up', '--json', ...shape]);
    const ready = JSON.parse(await up.logged('"ready"')) as { console: string };
    expect(ready).toMatchObject({ consensus: ['[::1]:2379'], console: 'http://[::1]:3380/' });
    expect(await countWords([])).toBe('2');
    expect([await fetchPage(ready.console), await fetchPage('http://[::1]:3379/metrics')]).toEqual(['200', '200']);
    expect(await outputOf(network.synod('kv', 'get', 'poem/1', '--endpoints', 'localhost:2379'))).toBe('the sun');
  });
});
