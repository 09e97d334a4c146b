// Long cases of the console. With SYNOD_SCREENSHOTS=FOLDER, the first test also saves a picture of each view.
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import {
  builtProgram,
  eventually,
  installedChromium,
  LoggedProcess,
  succeeds,
  synod,
  whereInstalled,
} from '@synod/harness';
import { connect, lastOf } from '@synod/sdk';
import { datedTxnId } from '@synod/two-phase-commit';
import { type Browser, chromium } from 'playwright-core';
import { ODD_KEY, persistently, ShownCluster } from './shown-cluster';
import { Visitor } from './visitor';

const HALF_AN_HOUR_MS = 1_800_000;
const report = (text: string): void => void process.stdout.write(`${text}\n`);

async function serveConsole(endpoints: string, env = {}): Promise<{ server: LoggedProcess; address: string }> {
  const flags = ['console', '--listen', '127.0.0.1:0', '--endpoints', endpoints];
  const server = new LoggedProcess('synod console', { program: builtProgram('cli'), flags, env });
  return { server, address: /http\S+/.exec(await server.logged('The console is at'))?.[0] ?? '' };
}

whereInstalled('chromium', 'the console', () => {
  let browser: Browser;
  beforeAll(async () => (browser = await chromium.launch(installedChromium())));
  afterAll(() => browser.close());

  describe('of a development cluster', () => {
    let cluster: ShownCluster;
    let job: string;
    const command = (...args: string[]) => synod([...args, '--endpoints', cluster.ready.consensus.join()]);

    beforeAll(async () => {
      cluster = await ShownCluster.start(['--coordinators', '1', '--masters', '1', '--workers', '2']);
      await cluster.populate();
      job = await cluster.submit('orders/');
      await lastOf(cluster.client.masters.watch(job));
    }, HALF_AN_HOUR_MS);
    afterAll(() => cluster.stop());

    it(
      'fits every width, theme and language',
      async () => {
        await cluster.populateQueues('mail');
        await cluster.trace('shown', ({ kv }) => kv.put('traced', '1'));
        const views = {
          overview: 'overview',
          coordination: 'coordination?key=config/colour',
          store: `store?key=${encodeURIComponent(ODD_KEY.text)}`,
          queues: 'queues?queue=mail&state=dead',
          jobs: 'jobs',
          job: `jobs?job=${job}`,
          shards: `shards?name=${encodeURIComponent(ODD_KEY.text)}`,
          traces: 'traces?id=shown',
          top: 'top?last=hour',
          usage: 'usage',
          nodes: 'nodes',
        };
        const flaws: unknown[] = [];
        for (const locale of ['en', 'zh-CN']) {
          const visitor = await Visitor.arrive(browser, cluster.ready.consoleLink, { locale });
          for (const [name, view] of Object.entries(views)) {
            await Promise.all(['orders/100', 'orders/101', 'vault/gold'].map((key) => cluster.client.kv.get(key)));
            await visitor.open(view);
            for (const [width, colorScheme] of [320, 800, 1400].flatMap((each) => [
              [each, 'light'] as const,
              [each, 'dark'] as const,
            ])) {
              await visitor.page.setViewportSize({ width, height: 800 });
              await visitor.page.emulateMedia({ colorScheme });
              // The audit is slow. Each width, theme and language gets it, but not each combination.
              const isAudited = ['320 light en', '800 light zh-CN', '1400 dark en'].includes(
                `${width} ${colorScheme} ${locale}`,
              );
              const variant = `${name}-${width}-${colorScheme}-${locale}`;
              const found = [
                ...(isAudited ? await visitor.inaccessible() : []),
                ...((await visitor.overflow()) > 0 ? ['too wide'] : []),
              ];
              flaws.push(...found.map((flaw) => `${variant}: ${flaw}`));
              const folder = process.env['SYNOD_SCREENSHOTS'];
              if (folder) await visitor.page.screenshot({ path: path.join(folder, `${variant}.png`), fullPage: true });
            }
          }
          await visitor.sees('h1', locale === 'en' ? 'Nodes' : '节点');
          flaws.push(...visitor.complaints);
          await visitor.page.close();
        }
        expect(flaws).toEqual([]);
      },
      HALF_AN_HOUR_MS,
    );

    it('is not green while scans overload a node, counts them as reads, and names their application', async () => {
      const connectReports = () => connect({ endpoints: cluster.ready.consensus, name: 'reports' });
      await using reports = await connectReports();
      const logs = await reports.collection('logs', { key: ['id'] });
      for (let from = 0; from < 30_000; from += 5_000)
        await logs.insertMany(Array.from({ length: 5_000 }, (_, at) => ({ id: from + at, n: at })));
      const visitor = await Visitor.arrive(browser, cluster.ready.consoleLink);
      const stop = new AbortController();
      const { signal } = stop;
      // One SDK holds back what the node cannot take, so it takes many to overload the node.
      const scans = Array.from({ length: 40 }, async () => {
        await using own = await connectReports();
        const scanned = await persistently(() => own.collection('logs', { key: ['id'] }));
        const loops = Array.from({ length: 50 }, async (_, n) => {
          while (!signal.aborted) await succeeds(scanned.find({ n }, { scan: true }).count({ signal }));
        });
        await Promise.all(loops);
      });
      try {
        await visitor.sees('.verdict:not(.up)', 'overloaded node');
        await visitor.sees('[data-rule=overloaded]', 'application "reports"');
        await visitor.sees('[data-rule=costly-query]', /application "reports".*collection "logs".*byN/);
        await visitor.sees('.chart.read .reading b', /[1-9]/);
      } finally {
        stop.abort();
        await Promise.all(scans);
      }
      await visitor.sees('.verdict.up', 'nodes answer');
      await visitor.page.close();
    });

    it('loads three files from its own host, and reports the time', async () => {
      const timesMs: number[] = [];
      for (let round = 0; round < 5; round++) {
        const { page } = await Visitor.arrive(browser, 'about:blank');
        await page.addInitScript(`new MutationObserver(() => {
          if (document.querySelector('.charts') && document.querySelector('.ring')) window.drawnMs ??= performance.now();
        }).observe(document, { childList: true, subtree: true })`);
        await page.goto(cluster.ready.console);
        timesMs.push(
          Math.round(await eventually('the overview', () => page.evaluate<number | undefined>('window.drawnMs'))),
        );
        const loaded = await page.evaluate<string[]>(
          `performance.getEntriesByType('resource').map(({ name }) => name)`,
        );
        const files = loaded
          .map((name) => name.replace(cluster.ready.console, ''))
          .filter((name) => !name.startsWith('api/'));
        expect(files.sort()).toEqual(['page.js', 'style.css']);
        await page.close();
      }
      report(`overview drawn after ${timesMs.join(', ')} ms`);
    });

    it(
      'shows a transaction in doubt, and the moves to a new node',
      async () => {
        const { page, complaints } = await Visitor.arrive(browser, `${cluster.ready.console}`);
        await page.getByRole('link', { name: 'Store' }).click();
        const { router, routing, timestamps } = cluster.client.store;
        let round = 0;
        // This client plays a coordinator that vanishes after the vote. The shard aborts each such transaction after some seconds.
        await eventually('a transaction in doubt', async () => {
          const key = Buffer.from(`doubt/${round++}`);
          const [shard, priority] = [routing.shardOf(key), await timestamps.next()];
          const id = datedTxnId(priority);
          const attempt = { txn: { id, anchor: (shard + 1) % 16 }, attempt: 1, priority };
          const footprint = { reads: [], ranges: [], writes: [{ key, value: key }] };
          await router.send({ kind: 'prepare', shard, attempt, alone: true, ...footprint }, { timeoutUs: 30_000_000 });
          return succeeds(page.locator('.doubts tr', { hasText: id }).waitFor({ timeout: 5_000 }));
        });
        await page.locator('.doubts .empty').waitFor();
        expect((await command('moves', 'pause')).code).toBe(0);
        expect(
          (await command('node', 'add', '--data', path.join(cluster.folder, 'data'), '--no-wait')).output,
        ).toContain('storage-shard-4');
        await page
          .locator('.moves tr', { hasText: /storage-shard-4.*waiting/ })
          .first()
          .waitFor();
        expect((await command('moves', 'resume')).code).toBe(0);
        await page.locator('.moves .empty').waitFor();
        expect(complaints).toEqual([]);
        await page.close();
      },
      HALF_AN_HOUR_MS,
    );

    it(
      'says so while half of the cluster is gone, and can still start the nodes',
      async () => {
        const visitor = await Visitor.arrive(browser, cluster.ready.consoleLink);
        await visitor.sees('.verdict', 'nodes answer');
        const [well] = /\d+ nodes answer, and all \d+ shards have a leader/.exec(await visitor.text('.verdict'))!;
        const press = async (action: string, node: string, next: string): Promise<void> => {
          await visitor.button(`${action} ${node}`).click();
          await visitor.button(`${next} ${node}`).waitFor();
        };
        await press('Kill', 'storage-shard-1', 'Start');
        await visitor.sees('.events', /took the lead of \d+ shards? from storage-shard-1/);
        for (const node of ['consensus-1', 'consensus-2']) await press('Kill', node, 'Start');
        await visitor.sees('main > .notice', /The coordination service does not answer.*last known state/);
        await visitor.open('coordination');
        await visitor.sees('.keys .notice', 'does not answer');
        await visitor.open('overview');
        for (const node of ['consensus-1', 'consensus-2', 'storage-shard-1']) await press('Start', node, 'Kill');
        await visitor.sees('.verdict', well);
        expect(visitor.complaints).toEqual([]);
        await visitor.page.close();
      },
      HALF_AN_HOUR_MS,
    );
  });

  describe('that runs alone', () => {
    it(
      'waits for a cluster, survives its end, and shows the next cluster at the same address',
      async () => {
        const portBase = await ShownCluster.freePortBase();
        const { server, address } = await serveConsole(`127.0.0.1:${portBase}`);
        const visitor = await Visitor.arrive(browser, address);
        await visitor.open('store');
        for (const key of ['first', 'second']) {
          await visitor.sees('main > .notice', 'The coordination service does not answer');
          const cluster = await ShownCluster.start(['--single'], portBase);
          await cluster.client.kv.put(key, 'value');
          await visitor.sees('.rows tr', key).finally(() => cluster.stop());
        }
        expect(visitor.complaints).toEqual([]);
        expect(await server.end('SIGTERM')).toBe(0);
        await visitor.sees('main > .notice', 'The console does not answer');
        await visitor.page.close();
      },
      HALF_AN_HOUR_MS,
    );

    it(
      'does not grow in an hour of refreshes, nor does the page',
      async () => {
        const cluster = await ShownCluster.start(['--single']);
        const [probe = '', heapFile = ''] = ['probe.cjs', 'heap'].map((name) => path.join(cluster.folder, name));
        writeFileSync(
          probe,
          `process.on('SIGUSR2', () => { gc(); gc(); require('fs').writeFileSync(${JSON.stringify(heapFile)}, String(process.memoryUsage().heapUsed)); });`,
        );
        const { server, address } = await serveConsole(cluster.ready.consensus.join(), {
          NODE_OPTIONS: `--expose-gc --require ${probe}`,
        });
        try {
          await cluster.populate();
          const visitor = await Visitor.arrive(browser, address);
          const { page } = visitor;
          // The page refreshes every second. Here it refreshes as fast as the answers arrive, and counts the refreshes as its seconds.
          await page.addInitScript(`const [later, send] = [setTimeout, fetch];
          window.seconds = 0;
          window.setTimeout = (run, ms) => later(run, ms >= 1000 && ms <= 10000 ? ms / 100 : ms);
          window.fetch = (url, options) => { if (url === 'api/cluster') seconds++; return send(url, options); };`);
          await page.reload();
          const devtools = await page.context().newCDPSession(page);
          const measureAfter = async (seconds: number) => {
            const from = await page.evaluate<number>('seconds');
            for (const [index, view] of ['coordination', 'store', 'jobs', 'nodes', 'overview'].entries()) {
              await visitor.open(view);
              const until = from + (seconds * (index + 1)) / 5;
              await page.evaluate(
                `new Promise((done) => { const timer = setInterval(() => seconds >= ${until} && done(clearInterval(timer)), 100); })`,
              );
            }
            writeFileSync(heapFile, '');
            process.kill(server.pid, 'SIGUSR2');
            const serverBytes = await eventually(
              'the size of the heap',
              () => Number(readFileSync(heapFile, 'utf8')) || undefined,
            );
            await devtools.send('HeapProfiler.collectGarbage');
            const { nodes } = await devtools.send('Memory.getDOMCounters');
            return { serverBytes, pageBytes: (await devtools.send('Runtime.getHeapUsage')).usedSize, nodes };
          };
          const [warm, late] = [await measureAfter(900), await measureAfter(3_600)];
          report(`after warming up: ${JSON.stringify(warm)}; one hour later: ${JSON.stringify(late)}`);
          // A leak of one answer for each refresh would be more than 10 MB.
          expect(late.serverBytes - warm.serverBytes).toBeLessThan(2e6);
          expect(late.pageBytes - warm.pageBytes).toBeLessThan(1e6);
          expect(late.nodes - warm.nodes).toBeLessThan(300);
          expect(visitor.complaints).toEqual([]);
          await page.close();
        } finally {
          await server.end('SIGTERM');
          await cluster.stop();
        }
      },
      HALF_AN_HOUR_MS,
    );
  });
});
