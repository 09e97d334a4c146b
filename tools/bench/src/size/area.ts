import { setTimeout as pause } from 'node:timers/promises';
import { median, table, whole } from '../measure';
import { fill, uniform } from '../store/keys';
import { measureReplicas } from './replicas';
import { writeAmplification } from './tight-disk';
import { WatchedNode } from './watched-node';

const VALUES = { large: Buffer.alloc(1_000, 'x'), small: Buffer.alloc(20, 'x') };
/** Of three keys, one has a large value. */
const KEYS_PER_MEGABYTE = 3_000;
const DELETED_KEYS = 200_000;
const PAGE_ROWS = 20;
const COUNTS = { put: 30_000, get: 30_000, page: 600 };
const ROUNDS = 3;
const RETENTION_MS = 10_000;
/** Time after which an idle engine has begun to merge its scattered garbage. */
const QUIET_MS = 12_000;
const RECLAIM_MS = 120_000;

type Say = (text: string) => void;
/** Adds a row to the table of results. */
type Report = (name: string, result: string, detail?: string) => void;

const PARTS: Readonly<Record<string, (megabytes: number, report: Report, say: Say) => Promise<void>>> = {
  node: measureNode,
  replicas: measureReplicas,
  disk: async (megabytes, report) =>
    report(
      'bytes written for a byte of overwrites, disk 80% full',
      (await writeAmplification(1_000 * megabytes)).toFixed(1),
    ),
};

/** Measures what grows with the data: `size [MEGABYTES] [PARTS]`. Each megabyte is 1,000 values of 1 KB, and 2,000 small keys besides. */
export async function sizeArea(say: Say, [size = '5000', only = '']: readonly string[]): Promise<string> {
  const parts = Object.entries(PARTS).filter(([name]) => new RegExp(only).test(name));
  if (!/^[1-9]\d\d+$/.test(size) || parts.length === 0)
    throw new Error(`npm run bench -- size [MEGABYTES] [${Object.keys(PARTS).join('|')}], with at least 100 megabytes`);
  if (process.platform !== 'linux') throw new Error('this benchmark reads /proc, and needs Linux');
  const rows = [[`${whole(Number(size))} MB`, 'result', '']];
  const report: Report = (name, result, detail = '') => {
    say(`${name}: ${result} ${detail}`);
    rows.push([name, result, detail]);
  };
  for (const [, measure] of parts) await measure(Number(size), report, say);
  return table(rows);
}

async function measureNode(megabytes: number, report: Report, say: Say): Promise<void> {
  const node = await WatchedNode.start(say);
  const reportStall = (activity: string): void => {
    const { ownMs, wholeMs } = node.takeStall();
    report(`longest stall while ${activity}, ms`, whole(ownMs), `${whole(wholeMs)} with waits for a processor`);
  };
  try {
    await node.change({ replicas: 1 });
    node.takeStall();
    const keys = megabytes * KEYS_PER_MEGABYTE;
    const putUs = await measureGrowth(node, keys, report, say);
    reportStall('loading');
    await measureDeletedKeys(node, report);
    await measureReclaim(node, report);
    report('processor time of a loaded key, µs', putUs.toFixed(1));
    reportStall('deleting');
    await node.moveHalf();
    reportStall('moving');
  } finally {
    await node.remove();
  }
}

/** Returns key number `index`. Consecutive numbers give keys in random order, half of them below `data/8`. */
function keyOf(index: number): string {
  return `data/${(Math.imul(index, 0x9e37_79b1) >>> 0).toString(16).padStart(8, '0')}`;
}

function put({ client }: WatchedNode, index: number): Promise<void> {
  return client.kv.put(keyOf(index), index % 3 === 0 ? VALUES.large : VALUES.small);
}

async function page({ client }: WatchedNode, start: string): Promise<void> {
  await client.kv.entries({ start, end: '~' }, { limit: PAGE_ROWS }).toArray();
}

/** Loads the keys, and compares the costs at a tenth with those at the end. Returns the processor time of a loaded key. */
async function measureGrowth(node: WatchedNode, keys: number, report: Report, say: Say): Promise<number> {
  const tenth = keys / 10;
  let loadUs = 0;
  const load = async (part: number): Promise<void> => {
    loadUs += await node.cpuUs(() => fill(tenth, (index) => put(node, part * tenth + index)));
    say(`${whole((part + 1) * tenth)} keys, ${whole(node.tableBytes() / 1e6)} MB of tables`);
  };
  await load(0);
  const small = await costsOf(node, tenth);
  for (let part = 1; part < 10; part++) await load(part);
  for (const [name, cost] of await costsOf(node, keys)) {
    const before = small.get(name) ?? NaN;
    report(
      `${name}, against a tenth of the data`,
      (cost / before).toFixed(2),
      `${cost.toFixed(1)} / ${before.toFixed(1)}`,
    );
  }
  return loadUs / keys;
}

async function costsOf(node: WatchedNode, keys: number): Promise<Map<string, number>> {
  const draw = uniform(keys);
  const calls = {
    put: () => put(node, draw()),
    get: () => node.client.kv.get(keyOf(draw())),
    page: () => page(node, keyOf(draw())),
  };
  const costs = new Map<string, number>();
  const memory: number[] = [];
  for (const name of ['put', 'get', 'page'] as const) {
    await node.idle();
    const rounds: number[] = [];
    for (let round = 0; round < ROUNDS; round++) {
      rounds.push(await node.cpuUs(() => fill(COUNTS[name], calls[name], name === 'page' ? 8 : 256)));
      memory.push(node.anonymousBytes() / 1e6);
    }
    costs.set(`µs of a ${name}`, median(rounds) / COUNTS[name]);
  }
  return costs.set('MB of anonymous memory', median(memory));
}

/** Reads the same page from the start of a deleted range, and from its end. The deletions are within the retention time. */
async function measureDeletedKeys(node: WatchedNode, report: Report): Promise<void> {
  const { kv } = node.client;
  const itemOf = (index: number): string => `queue/${String(index).padStart(7, '0')}`;
  const [first, live] = [itemOf(0), itemOf(DELETED_KEYS)];
  const putUs = await node.cpuUs(() => fill(DELETED_KEYS + 1_000, (index) => kv.put(itemOf(index), VALUES.small)));
  const deleteUs = await node.cpuUs(() => kv.deleteRange({ start: first, end: live }));
  const each = (us: number): string => (us / DELETED_KEYS).toFixed(1);
  report(
    'µs of a small key in deleteRange, against its put',
    (deleteUs / putUs).toFixed(2),
    `${each(deleteUs)} / ${each(putUs)}`,
  );
  await node.idle();
  await page(node, first);
  let [behindUs, plainUs] = [0, 0];
  for (let round = 0; round < ROUNDS; round++) {
    behindUs += await node.cpuUs(() => fill(COUNTS.page, () => page(node, first), 8));
    plainUs += await node.cpuUs(() => fill(COUNTS.page, () => page(node, live), 8));
  }
  const detail = [behindUs, plainUs].map((us) => whole(us / ROUNDS / COUNTS.page)).join(' / ');
  report(
    `µs of a page after ${whole(DELETED_KEYS)} deleted keys, against none`,
    (behindUs / plainUs).toFixed(2),
    detail,
  );
}

async function measureReclaim(node: WatchedNode, report: Report): Promise<void> {
  // The garbage of the earlier measurements must not count as space that has come back.
  await node.change({ retentionMs: RETENTION_MS });
  await pause(2.5 * RETENTION_MS);
  await node.idle();
  await pause(QUIET_MS);
  await node.idle();
  const before = node.tableBytes();
  const shareBack = (): number => (before - node.tableBytes()) / (before / 2);
  let [deleted, waitedMs] = [0, 0];
  const usedUs = await node.cpuUs(async () => {
    deleted = await node.client.kv.deleteRange({ start: 'data/', end: 'data/8' });
    await pause(RETENTION_MS);
    for (
      const since = performance.now();
      waitedMs < RECLAIM_MS && shareBack() < 0.95;
      waitedMs = performance.now() - since
    )
      await pause(500);
  });
  report(
    'space back after deleting half, %',
    whole(100 * shareBack()),
    `${whole(waitedMs / 1_000)} s after the retention time`,
  );
  report('processor time of a deleted key until then, µs', (usedUs / deleted).toFixed(1));
}
