#!/usr/bin/env node
// @ts-check
// Freezes all that a built checkout of a release can store. See apps/cli/testdata/releases/README.md.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { WORKSPACE } from '../workspace.mjs';
import { leaveBulkChanges, leaveIndexBuild, writeCollections, writeRules } from './collections.mjs';
import { keepCursors } from './cursors.mjs';
import { dropCollection, dropNamespace } from './drops.mjs';
import { saveFiles, startFollower } from './files.mjs';
import { finishJobs, leaveJobsRunning, writeTable } from './jobs.mjs';
import { Keys, writeCoordination } from './keys.mjs';
import { TYPED, writeQueues, writeRequests, writeSchedules } from './queues.mjs';
import { Release, SHARDS } from './release.mjs';

const { values: flags } = parseArgs({
  options: {
    release: { type: 'string' },
    commit: { type: 'string' },
    checkout: { type: 'string', default: WORKSPACE },
    port: { type: 'string', default: '25000' },
  },
});
const version = flags.release ?? assert.fail('--release is missing');
const commit = flags.commit ?? assert.fail('--commit is missing');
const target = path.join(WORKSPACE, 'apps/cli/testdata/releases', version);
assert(!existsSync(target), 'a kept sample never changes');

/**
 * Fills a namespace, or the default one.
 * @param {Release} release
 * @param {string} [namespace]
 */
async function fill(release, namespace) {
  const synod = await release.connect(namespace);
  const keys = new Keys(release, synod);
  await keys.writeFirst();
  const collections = release.isAtLeast('0.3.0') ? await writeCollections(release, synod) : {};
  const queues = release.isAtLeast('0.2.1') ? await writeQueues(release, synod) : {};
  return { synod, namespace, keys, collections, queues };
}

/**
 * Writes the sample, and returns what the cluster has acknowledged. A part is undefined if the release cannot store it.
 * @param {Release} release
 */
async function record(release) {
  await release.start();
  // A job, a watch and a bulk change need old versions when they go on.
  if (release.isAtLeast('0.2.0')) await release.synod('settings', '--retention', '24h');
  const main = await fill(release);
  const spaces = release.isAtLeast('0.4.0') ? [main, await fill(release, 'shop')] : [main];
  const { synod, keys, collections } = main;
  const follower = release.isAtLeast('0.3.0') ? await startFollower(release) : undefined;
  if (release.isAtLeast('0.3.0')) await release.synod('shards', 'split', '--yes', `${SHARDS - 1}`);
  // A restart moves the rows into tables. The later writes are in the logs.
  await release.restartStorage();
  const past = release.isAtLeast('0.2.0') ? await keys.past() : undefined;
  const cursors = await keepCursors(release, synod, keys, collections);
  const bulkChanges = release.isAtLeast('0.3.0') ? await leaveBulkChanges(release, synod, collections) : undefined;
  if (release.isAtLeast('0.3.0')) await leaveIndexBuild(synod, collections);
  if (release.isAtLeast('0.6.0')) await writeRules(release, synod, collections);
  if (release.isAtLeast('0.6.0')) await dropCollection(synod, collections);
  const drop = release.isAtLeast('0.6.0') ? await dropNamespace(release) : undefined;
  const scheduledData = release.isAtLeast('0.6.0') ? TYPED : undefined;
  const schedules = release.isAtLeast('0.2.1') ? await writeSchedules(synod, scheduledData) : undefined;
  const requests = release.isAtLeast('0.4.0') ? await writeRequests(release, keys) : undefined;
  const quotas = release.isAtLeast('0.5.0') ? await setQuotas(release) : undefined;
  const coordination = await writeCoordination(release, synod);
  const finishedJobs = await finishJobs(release, synod, keys);
  const table = release.isAtLeast('0.6.0') ? await writeTable(release, synod) : undefined;
  const cordoned = release.isAtLeast('0.6.0') ? 'storage-shard-3' : undefined;
  if (cordoned !== undefined) await release.synod('node', 'cordon', cordoned);
  const files = await saveFiles(release, follower);
  const runningJobs = release.isAtLeast('0.2.0') ? await leaveJobsRunning(release, synod) : undefined;
  return {
    spaces: [...spaces.map((space) => ({ ...space, synod: undefined })), ...(drop ? [drop.space] : [])],
    past,
    cursors,
    dropWatch: drop?.watch,
    bulkChanges,
    schedules,
    scheduledData,
    requests,
    quotas,
    coordination,
    cordoned,
    finishedJobs,
    table,
    files,
    followsCoordination: release.isAtLeast('0.6.0') || undefined,
    runningJobs,
  };
}

/**
 * Gives `shop` a quota with room, and `attic` one that it has used up.
 * @param {Release} release
 */
async function setQuotas(release) {
  const quotas = { attic: 1_000, shop: 10_000_000 };
  await (await release.connect('attic')).kv.put('box', 'x'.repeat(2 * quotas.attic));
  for (const [name, bytes] of Object.entries(quotas))
    await release.synod('namespace', 'quota', name, '--size', `${bytes / 1_000}kB`);
  return quotas;
}

/**
 * Gives a JSON form to the values that have none.
 * @this {Record<string, unknown>}
 * @param {string} name
 * @param {unknown} value
 */
function tagged(name, value) {
  const original = this[name];
  if (original instanceof Date) return { $date: original.toISOString() };
  if (original instanceof Uint8Array) return { $bytes: Buffer.from(original).toString('base64') };
  return typeof original === 'bigint' ? { $bigint: String(original) } : value;
}

const release = new Release(version, path.resolve(flags.checkout), Number(flags.port));
// The nodes have process groups of their own, so Ctrl-C does not reach them.
process.once('SIGINT', () => void release.remove().finally(() => process.exit(1)));
try {
  const acknowledged = await record(release);
  await release.kill();
  const sample = { release: version, commit, shards: SHARDS, killedAtMs: Date.now(), ...acknowledged };
  mkdirSync(target, { recursive: true });
  const packing = ['--exclude=LOCK', '--sort=name', '--sparse', '--owner=0', '--group=0'];
  execFileSync('tar', [...packing, '-czf', path.join(target, 'folders.tar.gz'), '-C', release.at(), 'nodes', 'files']);
  writeFileSync(path.join(target, 'acknowledged.json'), `${JSON.stringify(sample, tagged, 1)}\n`);
} finally {
  await release.remove();
}
// The workers of the queues still hold their messages, and would keep the process alive.
process.exit(0);
