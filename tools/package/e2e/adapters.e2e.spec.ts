// Runs the adapters of the installed package with the real libraries. The workspace lacks those; `NODE_PATH` names their place.
import { cpSync, existsSync, mkdirSync, readdirSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { eventually, finished, freePortBase, LoggedProcess, where } from '@synod/harness';
import { DEFAULT_SHAPE, fixedPorts, planCluster } from '@synod/launcher';
import { examplesIn } from '../reference/doc-comments';
import { codeIn, InstalledPackage } from './installed-package';

const ADAPTERS = ['better-auth', 'express-rate-limit', 'express-session', 'keyv'];
const PLUGINS = ['@better-auth/api-key', '@better-auth/scim'];
const PEERS = [...ADAPTERS, ...PLUGINS, 'keyv-6', 'express', 'vitest', '@better-auth/test-utils', '@keyv/test-suite'];
const TYPES = ['@types/express', '@types/express-session'];
const peersFolder = (process.env['NODE_PATH'] ?? '')
  .split(path.delimiter)
  .find((place) => place !== '' && [...PEERS, ...TYPES].every((name) => existsSync(path.join(place, name))));

const installed = new InstalledPackage();
const { folder, run, read, program } = installed;

beforeAll(() => installed.start());
afterAll(() => installed.remove());

it('the package installs no peer, and its main module loads no adapter', async () => {
  expect(readdirSync(path.join(folder, 'node_modules')).filter((name) => ADAPTERS.includes(name))).toEqual([]);
  const script = `require('synod'); console.log(Object.keys(require.cache).map((file) => path.basename(file)).join())`;
  expect(await run(process.execPath, ['-e', script])).toBe('index.cjs\n');
});

it.each(ADAPTERS)('synod/%s has no SDK of its own, and documents its exports', (name) => {
  for (const extension of ['cjs', 'mjs']) {
    const bundle = read(`node_modules/synod/${name}.${extension}`);
    expect(bundle).toMatch(/(require\(|from )"synod"/);
    expect(bundle).not.toMatch(/^\/\/ (?!libs\/integrations\/)\S+\.[cm]?[jt]s$/m);
  }
  expect(read(`node_modules/synod/${name}.d.mts`)).not.toMatch(/(?<!\*\/\n)^export /m);
});

where(peersFolder !== undefined, 'the peers of .ci/tools.sh in NODE_PATH', 'adapters with their libraries', () => {
  const env = (endpoints = installed.endpoints) => ({ SYNOD_ENDPOINTS: endpoints, BETTER_AUTH_TELEMETRY: '0' });

  beforeAll(() => {
    for (const name of [...PEERS, ...TYPES]) {
      const link = path.join(folder, 'node_modules', name);
      mkdirSync(path.dirname(link), { recursive: true });
      symlinkSync(path.join(peersFolder ?? '', name), link);
    }
    cpSync(path.join(__dirname, 'testdata/adapters'), folder, { recursive: true });
  });

  it('the range of each peer begins with the versions that are tested here', () => {
    const { peerDependencies } = JSON.parse(read('node_modules/synod/package.json')) as { peerDependencies: object };
    const rangeOf = (name: string): string =>
      `^${(JSON.parse(read(`node_modules/${name}/package.json`)) as { version: string }).version}`;
    const tested = Object.fromEntries(ADAPTERS.map((name) => [name, rangeOf(name)]));
    expect(peerDependencies).toEqual({
      ...tested,
      keyv: `${rangeOf('keyv')} || ${rangeOf('keyv-6')}`,
      '@duckdb/node-api': '2.0.1-r.2',
    });
  });

  it.each([
    ['keyv', 46],
    ['keyv-6', 5],
    ['better-auth', 468],
    ['plugins', 2],
    ['sign-in', 5],
  ])('%s.test.mjs passes all its %i tests, and skips none', async (name, count) => {
    const flags = ['--reporter=json', `--outputFile=${name}.json`, '--silent', '--testTimeout=500000', '--no-cache'];
    const vitest = ['node_modules/vitest/vitest.mjs', 'run', `${name}.test.mjs`, ...flags];
    const { code, output } = await finished(process.execPath, vitest, { cwd: folder, env: env(), withinMs: 550_000 });
    const { testResults } = JSON.parse(read(`${name}.json`)) as {
      testResults: { message: string; assertionResults: { status: string }[] }[];
    };
    const tests = testResults.flatMap(({ assertionResults }) => assertionResults);
    expect(tests.filter(({ status }) => status !== 'passed')).toEqual([]);
    expect({ code, count: tests.length, output, testResults }).toMatchObject({ code: 0, count });
  });

  it('the examples in "Adapters" compile strictly, and serve a sign-up, a limit and a session', async () => {
    const requests = `const server = app.listen(0, '127.0.0.1');
      await new Promise((resolve) => server.on('listening', resolve));
      const origin = 'http://127.0.0.1:' + (server.address() as { port: number }).port;
      const body = JSON.stringify({ name: 'Ada', email: 'ada@example.test', password: 'a long password' });
      const request = { method: 'POST', headers: { 'content-type': 'application/json', origin: 'http://127.0.0.1' }, body };
      const statuses = [(await fetch(origin + '/api/auth/sign-up/email', request)).status];
      while (statuses.length < 6) statuses.push((await fetch(origin + '/api/auth/sign-in/email', request)).status);
      const cookie = (await fetch(origin + '/visits').then(async (first) => (await first.text(), first))).headers.get('set-cookie') ?? '';
      console.log(statuses.join(), await (await fetch(origin + '/visits', { headers: { cookie } })).json());
      server.close().closeAllConnections();
      await synod.close();`;
    const file = program(
      'adapters.ts',
      codeIn(read('node_modules/synod/docs/develop/adapters.md')).join('') + requests,
    );
    const mistakes = program(
      'mistakes.cts',
      `import type { Synod } from 'synod';
      import { synodAdapter } from 'synod/better-auth';
      import { SynodSessionStore } from 'synod/express-session';
      declare const synod: Synod;
      // @ts-expect-error
      synodAdapter(synod) satisfies string;
      // @ts-expect-error
      new SynodSessionStore(synod).set('id', 'no session');
      // @ts-expect-error
      new SynodSessionStore('127.0.0.1:2379');`,
    );
    const documented = ADAPTERS.flatMap((name) =>
      examplesIn(read(`node_modules/synod/${name}.d.mts`)).map(({ code }, index) =>
        program(`${name}-${index}.ts`, code),
      ),
    );
    // The declarations of Better Auth name optional packages.
    await installed.typeCheck('--skipLibCheck', 'true', file, mistakes, ...documented);
    const secret = 'a secret of a test, which has enough characters';
    const variables = {
      ...env(),
      SESSION_SECRET: secret,
      BETTER_AUTH_SECRET: secret,
      BETTER_AUTH_URL: 'http://127.0.0.1',
    };
    const output = await run(process.execPath, [await installed.compiled(file)], { env: variables });
    expect(output).toBe('250 true false\n200,200,200,200,200,429 2\n');
  });

  describe('two Express processes on a replicated cluster', () => {
    const LIMITS = { short: { windowMs: 1_000, limit: 5 }, long: { windowMs: 3_600_000, limit: 400 } };
    const synodProgram = path.join(folder, 'node_modules/synod/bin/synod.cjs');
    const started: LoggedProcess[] = [];
    const ports: string[] = [];
    let cluster: { consensus: string[]; processes: { id: string; pid: number }[] };

    beforeAll(async () => {
      const base = await freePortBase((first) =>
        planCluster(DEFAULT_SHAPE, fixedPorts(first)).processes.flatMap(({ ports }) => Object.values({ ...ports })),
      );
      // With one shard, its leader has every session and every counter.
      const shape = ['--consensus=1', '--coordinators=1', '--masters=1', '--workers=1', '--shards=1'];
      const flags = ['up', ...shape, '--no-restart', '--json', '--data=replicated', `--port-base=${base}`];
      const up = new LoggedProcess('synod', { program: synodProgram, flags, folder });
      started.push(up);
      cluster = JSON.parse(await up.logged('"ready":true')) as typeof cluster;
      for (const name of ['first', 'second']) {
        const start = {
          program: 'server.cjs',
          flags: [JSON.stringify(LIMITS)],
          env: env(cluster.consensus.join()),
          folder,
        };
        const server = new LoggedProcess(name, start);
        started.push(server);
        ports.push((await server.logged('listening on')).replace(/\D+/, ''));
      }
    });
    afterAll(async () => {
      for (const each of started.toReversed()) await each.end('SIGTERM');
    });

    /** Returns a function that asks one of the servers, and keeps its cookie. */
    function browser(): <T>(server: number, route: string) => Promise<T> {
      let cookie = '';
      return async <T>(server: number, route: string) => {
        const answer = await fetch(`http://127.0.0.1:${ports[server % 2]}${route}`, { headers: { cookie } });
        cookie = answer.headers.get('set-cookie')?.split(';')[0] ?? cookie;
        const text = await answer.text();
        if (!answer.ok) throw new Error(`${route} was answered with ${answer.status}: ${text}`);
        return JSON.parse(text) as T;
      };
    }

    async function killLeader(): Promise<void> {
      const { out } = await finished(process.execPath, [synodProgram, 'shards', '--json'], {
        env: env(cluster.consensus.join()),
      });
      const { shards } = JSON.parse(out.toString()) as { shards: { leader: string }[] };
      const leader = cluster.processes.find(({ id }) => id === shards[0]?.leader);
      if (leader === undefined) throw new Error(`no process leads the shard: ${out.toString()}`);
      process.kill(leader.pid, 'SIGKILL');
    }

    it('a request that outlasts a sign-out at the other process does not bring the session back', async () => {
      const ask = browser();
      await ask(0, '/count');
      const slow = ask(0, '/slow');
      await started[1]?.logged('slow request waits');
      expect(await ask(1, '/sign-out')).toBe('gone');
      await browser()(0, '/go');
      expect([await slow, await ask(1, '/read'), await ask(1, '/sessions')]).toEqual([2, 0, 0]);
    });

    it('a regenerated session replaces the old one', async () => {
      const ask = browser();
      await ask(0, '/count');
      await ask(1, '/regenerate');
      expect([await ask(0, '/count'), await ask(1, '/sessions')]).toEqual([101, 1]);
    });

    it('no session loses a change, and each window admits exactly its limit, while the leader is killed', async () => {
      type Hit = { isAdmitted: boolean; used: number; resetTime: string };
      const windows = { short: new Map<string, Hit[]>(), long: new Map<string, Hit[]>() };
      const fullCount = (name: keyof typeof LIMITS): number =>
        [...windows[name].values()].filter(({ length }) => length > LIMITS[name].limit).length;
      let isOver = false;
      const count = async (name: keyof typeof LIMITS, server: number): Promise<void> => {
        const hit = await browser()<Hit>(server, `/limited/${name}`);
        windows[name].set(hit.resetTime, [...(windows[name].get(hit.resetTime) ?? []), hit]);
      };
      // The long window stays half full until the kill, and so reaches its limit at the next leader.
      let longLeft = LIMITS.long.limit / 2;
      const users = Array.from({ length: 8 }, async (_, user) => {
        const ask = browser();
        for (let visit = 1; !isOver; visit++) {
          const [counted] = await Promise.all([
            ask(user + visit, '/count'),
            count('short', user),
            longLeft-- > 0 && count('long', user),
          ]);
          expect([counted, await ask(user + visit + 1, '/read')]).toEqual([visit, visit]);
        }
      });
      const story = async (): Promise<void> => {
        await eventually('two full windows', () => isOver || (fullCount('short') >= 2 && longLeft <= 0));
        await killLeader();
        longLeft = Infinity;
        const before = fullCount('short');
        await eventually(
          'full windows after the kill',
          () => isOver || (fullCount('short') >= before + 3 && fullCount('long') > 0),
        );
      };
      await Promise.race([story(), ...users]).finally(() => (isOver = true));
      await Promise.all(users);

      expect(windows.long.size).toBe(1);
      for (const name of ['short', 'long'] as const) {
        for (const hits of windows[name].values()) {
          expect(hits.map(({ used }) => used).sort((a, b) => a - b)).toEqual(hits.map((_, index) => index + 1));
          expect(hits.filter(({ isAdmitted }) => isAdmitted)).toHaveLength(Math.min(hits.length, LIMITS[name].limit));
        }
      }
    });
  });
});
