// The console of one cluster whose nodes and links fail. Each test begins where the one before has ended.
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { builtProgram, eventually, installedChromium, LoggedProcess, succeeds, whereInstalled } from '@synod/harness';
import { serviceDefinition } from '@synod/messages';
import { nodeKey } from '@synod/metadata';
import { lastOf } from '@synod/sdk';
import { type Browser, chromium, type Page, type Route } from 'playwright-core';
import type { Answer, ResultOf } from '../src/api';
import { persistently, ShownCluster } from './shown-cluster';
import { Visitor } from './visitor';

const KV = serviceDefinition('etcdserverpb.KV');
const LEASE = serviceDefinition('etcdserverpb.Lease');
const NODE = serviceDefinition('synod.node.v1.Node');
const WORKER = 'mapreduce-worker-1';

whereInstalled('chromium', 'during an outage', () => {
  let cluster: ShownCluster;
  let browser: Browser;
  let visitor: Visitor;
  let page: Page;

  async function act(action: 'Kill' | 'Start', ...nodes: string[]): Promise<void> {
    await visitor.open('overview');
    for (const node of nodes) await visitor.button(`${action} ${node}`).click();
    for (const node of nodes) await visitor.button(`${action} ${node}`).waitFor({ state: 'detached' });
  }

  beforeAll(async () => {
    cluster = await ShownCluster.start(['--coordinators', '1', '--masters', '1', '--workers', '1']);
    await persistently(() => cluster.client.kv.put('orders/1', 'fruit'));
    await persistently(() => cluster.client.collection('orders', { key: ['id'] }));
    browser = await chromium.launch(installedChromium());
    visitor = await Visitor.arrive(browser, cluster.ready.consoleLink);
    page = visitor.page;
  });

  afterEach(() => expect(visitor.complaints.splice(0)).toEqual([]));

  afterAll(() => Promise.all([cluster.stop(), browser?.close()]));

  it('a broken link appears at the top, in its panel and among the findings, and leaves all three at once', async () => {
    const nodes = ['storage-shard-2', 'storage-shard-3'];
    await act('Kill', ...nodes);
    // Both return with a peer address that drops every connection. They still dial the first node, but cannot reach each other.
    await using firewall = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
    await once(firewall, 'listening');
    const cutOff = nodes.map((node, at) => {
      const flags = [
        ...['--node-id', node, '--data-dir', path.join(cluster.folder, 'data', node)],
        ...['--consensus', cluster.ready.consensus.join(), '--listen', cluster.ready.storage[at + 1] ?? ''],
        ...[
          '--peer-listen',
          '127.0.0.1:0',
          '--peer-advertise',
          `127.0.0.1:${(firewall.address() as AddressInfo).port}`,
        ],
      ];
      return new LoggedProcess(node, { program: builtProgram('storage-shard'), flags });
    });
    try {
      await visitor.sees('.verdict', 'The link between storage-shard-2 and storage-shard-3 is broken.');
      await visitor.sees('.links', 'storage-shard-2 and storage-shard-3');
      await visitor.sees('[data-rule=link-broken]', 'storage-shard-2 and storage-shard-3');
    } finally {
      await Promise.all(cutOff.map((node) => node.end('SIGKILL')));
    }
    await act('Start', ...nodes);
    await visitor.sees('main:not(:has(.links)) .verdict', 'All 9 nodes answer');
    expect(await page.locator('[data-rule=link-broken], [data-rule=node-down]').count()).toBe(0);
  });

  it('the page of a job names the worker that is down with its logs', async () => {
    const id = await cluster.submit('orders/');
    await lastOf(cluster.client.masters.watch(id));
    await visitor.open(`jobs?job=${id}`);
    await visitor.sees('.job-logs', 'reading fruit');
    await act('Kill', WORKER);
    await visitor.open(`jobs?job=${id}`);
    await visitor.sees('.job-logs .notice', `The logs of ${WORKER} are missing`);
    expect(await visitor.text('.job-logs')).not.toContain('no output');
  });

  it('a job without workers shows why it waits, on its page and in the list', async () => {
    await visitor.open(`jobs?job=${await cluster.submit('orders/')}`);
    await visitor.sees('.job .notice', 'no worker is connected');
    await visitor.open('jobs');
    await visitor.sees('.jobs tr', /mapping.*no worker is connected/);
  });

  it('the doctor names a dead worker as long as the line at the top counts it, and advises in Chinese', async () => {
    await visitor.open('overview');
    // The cluster has forgotten the worker once its registration has expired.
    const key = nodeKey('mapreduce-worker', WORKER);
    await eventually('the end of the registration', async () => {
      return (await persistently(() => cluster.client.etcd.read(KV.Range, { key }))).kvs.length === 0;
    });
    await examinationAfter(Date.now());
    await visitor.sees('.verdict', '1 of 9 nodes does not answer.');
    await visitor.sees('[data-rule=node-down]', `${WORKER} does not answer`);
    await visitor.button('中文').click();
    await visitor.sees('[data-rule=node-down] .hint', '请查看该节点的日志');
    expect(await visitor.text('[data-rule=node-down]')).not.toContain('start the node');
    await visitor.button('English').click();
  });

  it('three nodes die although no answer has come between the presses', async () => {
    const nodes = ['storage-shard-1', 'storage-shard-2', 'mapreduce-master-1'];
    const held: Route[] = [];
    await page.route('**/api/nodeAction', (route) => held.push(route));
    for (const node of nodes) await visitor.button(`Kill ${node}`).click();
    await eventually('three calls', () => held.length === nodes.length);
    await Promise.all(held.map((route) => route.continue()));
    await page.unroute('**/api/nodeAction');
    for (const node of nodes) await visitor.sees('[data-health=silent]', node);
  });

  it('without two of three storage nodes, every shard is unavailable', async () => {
    await visitor.open('shards');
    await visitor.sees('.verdict.silent', '17 of 17 shards are unavailable.');
    expect(await page.locator('.shard-list [data-heading=Leader]').allTextContents()).toEqual(
      Array(17).fill('unavailable'),
    );
    expect(await page.locator('.ring .shard.unavailable').count()).toBe(17);
    expect(await page.locator('.locator [data-heading=Leads]').allTextContents()).toEqual(['0', '0', '0']);
    expect(await page.locator('.locator tr:has(.tag.silent)').allTextContents()).toEqual([
      expect.stringContaining('storage-shard-1 silent'),
      expect.stringContaining('storage-shard-2 silent'),
    ]);
    expect(await visitor.inaccessible()).toEqual([]);
  });

  it('after a restart, Top says how little time the figures of a node cover', async () => {
    await act('Start', 'storage-shard-1', 'storage-shard-2');
    await visitor.open('top?last=hour');
    await visitor.sees('.anew', /begin anew.*storage-shard-1 \(.*storage-shard-2 \(.*storage-shard-3 \(/);
    const [first = 0, , third = 0] = [...(await visitor.text('.anew')).matchAll(/\(([\d.]+)\s(ms|s|min)\)/g)].map(
      ([, amount, unit]) => Number(amount) * { ms: 1, s: 1_000, min: 60_000 }[unit as 'ms'],
    );
    expect(first).toBeLessThan(third);
  });

  it('a member without a majority is not called overloaded, although it refuses requests', async () => {
    await act('Kill', 'consensus-1', 'consensus-2');
    await visitor.sees('.verdict.silent', 'The consensus members have no majority.');
    const [{ channels }, survivor = ''] = [cluster, cluster.ready.consensus[2]];
    const stop = new AbortController();
    // Nodes ask for new leases by themselves. The test only asks more often, so that the waiting requests fill the member at once.
    const askForLeases = async (): Promise<void> => {
      const options = { deadlineMs: 10_000, signal: stop.signal };
      while (!stop.signal.aborted)
        await Promise.all([
          succeeds(channels.callUnary(survivor, LEASE.LeaseGrant, { TTL: 10 }, options)),
          pause(1_000),
        ]);
    };
    const asking = Array.from({ length: 300 }, askForLeases);
    try {
      const vitals = await eventually('enough refusals for an overload', async () => {
        const asked = channels.callUnary(survivor, NODE.GetVitals, { withMetrics: true }, { deadlineMs: 10_000 });
        const answer = await asked.catch(() => undefined);
        return /^synod_requests_shed_total.*LeaseGrant.* \d{3,}$/m.test(answer?.metrics ?? '') ? answer : undefined;
      });
      expect(vitals.overloaded).toBe(false);
      await visitor.sees('[data-rule=no-majority]', 'Start consensus-1 and consensus-2');
      expect(await visitor.text('main')).not.toMatch(/overload/i);
    } finally {
      stop.abort();
      await Promise.all(asking);
    }
  });

  /** Waits until the page has drawn an examination that has ended after a time. */
  async function examinationAfter(ms: number): Promise<void> {
    await page.waitForResponse(async (response) => {
      if (!response.url().endsWith('/api/findings')) return false;
      const answer = (await response.json()) as Answer<ResultOf<'findings'>>;
      return 'result' in answer && (answer.result.examination?.atMs ?? 0) > ms;
    });
    await page.waitForRequest('**/api/findings');
  }
});
