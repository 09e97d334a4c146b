// Takes the picture of the console that the manual shows: a real cluster under load, after two of its nodes were killed.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { buildProject, WORKSPACE } from '../../tools/build/build.mjs';

const PICTURE = 'docs/operate/console.png';
const PORT_BASE = '7379';
/** Time between two steps of the screenshot scenario, so that the charts have some history to show. */
const STEP_MS = 40_000;
const PATIENCE_MS = 120_000;

export default async function takePictures(browser, save) {
  await buildProject('libs/sdk');
  const { openClient: connect } = createRequire(import.meta.url)(path.join(WORKSPACE, 'dist/libs/sdk/index.js'));
  const folder = mkdtempSync(path.join(tmpdir(), 'synod-pictures-'));
  const flags = [path.join(WORKSPACE, 'dist/apps/cli/main.js'), 'up', '--data', folder, '--port-base', PORT_BASE];
  const up = spawn(process.execPath, [...flags, '--shards=16'], { stdio: ['ignore', 'pipe', 'inherit'] });
  const ended = once(up, 'close');
  const stop = new AbortController();
  try {
    const failed = ended.then(() => Promise.reject(new Error('the cluster did not start')));
    const ready = JSON.parse(await Promise.race([once(up.stdout, 'data'), failed]));
    const synod = await connect({ endpoints: ready.consensus });
    stop.signal.addEventListener('abort', () => void synod.close());
    applyLoad(synod, stop.signal);
    const page = await open(browser, ready.consoleLink);
    await tellStory(page);
    const shown = await open(browser, ready.consoleLink);
    save(path.join(WORKSPACE, PICTURE), await shown.screenshot({ fullPage: true }));
    process.stdout.write(`${PICTURE}\n`);
  } finally {
    stop.abort();
    up.kill();
    await ended;
    rmSync(folder, { recursive: true });
  }
}

async function open(browser, address) {
  const page = await browser.newPage({ viewport: { width: 1400, height: 800 }, locale: 'en' });
  page.setDefaultTimeout(PATIENCE_MS);
  await page.goto(address);
  await page.locator('.charts').waitFor();
  await page.locator('.verdict:not(.unknown)').waitFor();
  return page;
}

async function tellStory(page) {
  const leader = await page.locator('[data-node^=consensus]:has(.leads)').getAttribute('data-node');
  for (const action of [`Kill ${leader}`, `Start ${leader}`, 'Kill storage-shard-3']) {
    process.stderr.write(`in ${STEP_MS / 1_000} s: ${action}\n`);
    await pause(STEP_MS);
    await page.getByRole('button', { name: action }).click();
  }
  await pause(STEP_MS / 2);
}

/** Sends requests of every kind until `signal` aborts. Requests may fail while a node dies. */
function applyLoad(synod, signal) {
  const keys = (prefix, count) => Array.from({ length: count }, () => `${prefix}${Math.floor(Math.random() * 1_000)}`);
  const work = [
    () => Promise.all(keys('user/', 60).map((key) => synod.kv.get(key))),
    () => Promise.all(keys('user/', 15).map((key) => synod.kv.put(key, 'profile'))),
    () => synod.transaction(async (txn) => keys('account/', 2).forEach((key) => txn.put(key, '100'))),
    () => synod.coordination.put('config/version', String(Date.now())),
  ];
  for (const request of work) {
    void (async () => {
      while (!signal.aborted) await Promise.allSettled([request(), pause(100)]);
    })();
  }
}
