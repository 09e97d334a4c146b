import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { installedChromium, whereInstalled } from '@synod/harness';
import { type Browser, chromium } from 'playwright-core';
import type { JobDetails, Stage } from '../src/api';
import { persistently, ShownCluster } from './shown-cluster';
import { Visitor } from './visitor';

const SMALL = ['--consensus', '1', '--storage', '1', '--coordinators', '1', '--masters', '1', '--workers', '1'];
const MARKUP = `/a/long/path/to/the/reports/of/this/year/<img src=x>/*.csv`;

const PIPELINE = `import { definePipeline } from 'synod/jobs';
export default definePipeline(({ read }) => {
  const totals = read({ store: 'orders/' }).groupBy((order) => order.value).aggregate(({ count }) => ({ n: count() }));
  const named = totals.join(read({ store: 'names/' }), (total) => total.key, (name) => name.value);
  named.map(([{ n }, { key }]) => ({ key, value: n })).write({ store: 'report/<b>/' });
  totals.top(1, ({ n }) => -n).map(({ key, n }) => ({ key, value: n })).write({ store: 'top/' });
});`;

/** Returns a pipeline that has failed after two thirds of its stages. Every third stage also reads the first. */
function madeUp(count: number): JobDetails {
  const stages = Array.from({ length: count }, (_, at): Stage => {
    const states = ['succeeded', 'reducing', 'failed', 'unstarted'] as const;
    const state = states[Math.max(0, Math.min(3, at - Math.floor((count * 2) / 3) + 2))]!;
    return {
      ...{ name: `${at + 1}-join`, state, rows: 1_234_567, elapsedMs: 2_500 },
      progress: state === 'succeeded' ? 1 : state === 'unstarted' ? 0 : 0.4,
      jobId: state === 'unstarted' ? '' : `stage-${at}`,
      after: at === 0 ? [] : [`${at % 4 === 2 ? at - 1 : at}-join`, ...(at % 3 === 0 ? ['1-join'] : [])],
      inputs: at % 4 === 0 ? [MARKUP, 'store:a/', 'collection:b', 'collection:c'].slice(0, 1 + at) : [],
      output: at % 4 === 1 || at === count - 1 ? 'collection:report' : '',
    };
  });
  const tasks = { total: 2, completed: 1 };
  return {
    ...{ id: 'p', state: 'failed', program: 'report.ts', owner: '', progress: 0.6, submittedMs: 0, elapsedMs: 9_000 },
    ...{ output: 'collection:report', reason: '', inputBytes: 0, maps: tasks, reduces: tasks, counters: {} },
    ...{ badRecords: [], skippedCount: 0, timeline: [], parent: '', lastFault: '', stages },
  };
}

whereInstalled('chromium', 'the graph of a pipeline', () => {
  let cluster: ShownCluster;
  let browser: Browser;

  beforeAll(async () => {
    cluster = await ShownCluster.start(SMALL);
    browser = await chromium.launch(installedChromium());
  });

  afterAll(() => Promise.all([cluster.stop(), browser?.close()]));

  it('links to the job of each stage, which links back', async () => {
    const file = path.join(cluster.folder, 'report.ts');
    writeFileSync(file, PIPELINE);
    for (const key of ['orders/1', 'orders/2', 'names/ada']) await persistently(() => cluster.client.kv.put(key, '7'));
    const { id } = await cluster.client.jobs.run(file);
    const visitor = await Visitor.arrive(browser, cluster.ready.consoleLink);
    await using page = visitor.page;
    await visitor.open(`jobs?job=${id}`);
    await visitor.sees('.job .tag', 'succeeded');
    await visitor.sees('.stage-frame li', /succeeded1 row.*writes store:report\/<b>\//);
    await page.locator('.stage-frame a').first().click();
    await page.locator('.timeline rect').first().waitFor();
    expect(await visitor.inaccessible()).toEqual([]);
    await page.getByRole('link', { name: id, exact: true }).click();
    await visitor.sees('.stages', /(\d) of \1 finished/);
    expect(visitor.complaints).toEqual([]);
  });

  it("shows a job's error only to a browser that has opened the printed link", async () => {
    const file = path.join(cluster.folder, 'fails.mjs');
    writeFileSync(
      file,
      `import { defineJob } from 'synod/jobs'; export default defineJob({ map() { throw new Error('a-private-value'); } });`,
    );
    const job = await cluster.client.jobs.run(file, { input: file, output: 'store:never/' });
    await expect(job.done()).rejects.toThrow('a-private-value');
    const visitor = await Visitor.arrive(browser, cluster.ready.console);
    await using page = visitor.page;
    await visitor.open(`jobs?job=${job.id}`);
    await visitor.sees('main', 'only the account that runs the cluster');
    expect(await page.content()).not.toContain('a-private-value');
    await page.goto(cluster.ready.consoleLink);
    await page.waitForURL(cluster.ready.console);
    await visitor.open(`jobs?job=${job.id}`);
    await visitor.sees('main', 'a-private-value');
  });

  it.each([
    [1, 'light', 1400],
    [12, 'light', 1400],
    [12, 'dark', 380],
    [100, 'dark', 1400],
  ] as const)('is readable with %i stages, in %s, at a width of %i', async (count, colorScheme, width) => {
    const visitor = await Visitor.arrive(browser, cluster.ready.consoleLink, {
      colorScheme,
      viewport: { width, height: 900 },
    });
    await using page = visitor.page;
    await page.route('**/api/job', (route) => route.fulfill({ json: { result: madeUp(count) } }));
    await page.route('**/api/jobLogs', (route) =>
      route.fulfill({ json: { result: { rows: [], skip: 0, count: 0, quietWorkers: [] } } }),
    );
    await visitor.open('jobs?job=p');
    await visitor.sees('.stage-place', MARKUP);
    expect(await page.locator('.stage-frame li').count()).toBe(count);
    await page.waitForFunction(`(() => {
      const [box, frame] = ['li.failed', ''].map((it) => document.querySelector('.stage-frame ' + it).getBoundingClientRect());
      return box.left >= frame.left && box.right <= frame.right;
    })()`);
    const overfull = `[...document.querySelectorAll('.stage-frame li')].filter((it) => it.scrollHeight > it.clientHeight).length`;
    expect(await page.evaluate(overfull)).toBe(0);
    expect(await visitor.overflow()).toBeLessThanOrEqual(0);
    expect(await visitor.inaccessible()).toEqual([]);
    await page.locator('.stage-frame').focus();
    await page.keyboard.press('Tab');
    await page.keyboard.press('Enter');
    await visitor.sees('.job h2', 'Job stage-0');
    expect(visitor.complaints).toEqual([]);
  });
});
