// @ts-check
import { writeFileSync } from 'node:fs';
import { until } from './release.mjs';

/** @import { Release } from './release.mjs' */

/**
 * Starts `synod backup follow`, and waits for its full backup. All later writes are therefore in its segments.
 * @param {Release} release
 */
export async function startFollower(release) {
  release.spawn('follower', 'cli', ['backup', 'follow', release.at('files/followed'), '--interval', '1s']);
  await untilFollowed(release);
  return 'follower';
}

/**
 * Waits until the present moment can be restored.
 * @param {Release} release
 */
async function untilFollowed(release) {
  const nowMs = Date.now();
  // While nothing changes, the follower reports its progress only once a minute.
  await release.synod('kv', 'put', 'tick', '');
  await release.synod('kv', 'del', 'tick');
  await until('the follower', async () => {
    const status = await release.synod('backup', 'status', release.at('files/followed'), '--json').catch(() => '{}');
    /** @type {(text: string) => { windows?: { through: string }[] }} */
    const parse = JSON.parse;
    const { windows = [] } = parse(status);
    return windows.some(({ through }) => Date.parse(through) > nowMs);
  });
}

/**
 * Saves each kind of snapshot, backup and export that the release has, and returns their names.
 * @param {Release} release
 * @param {string | undefined} follower
 */
export async function saveFiles(release, follower) {
  const names = release.isAtLeast('0.6.0') ? ['secret', 'snapshot'] : ['snapshot'];
  await release.synod('snapshot', 'save', release.at('files/snapshot'));
  if (release.isAtLeast('0.2.0')) {
    await release.synod('backup', 'save', release.at('files/backup'));
    names.push('backup');
  }
  if (follower !== undefined) {
    await untilFollowed(release);
    await release.stop([follower], 'SIGTERM');
    names.push('followed');
  }
  const exports = {
    ...(release.isAtLeast('0.2.1') && { 'keys.jsonl': ['kv', 'export', ''] }),
    ...(release.isAtLeast('0.3.0') && { 'users.jsonl': ['collection', 'export', 'users'] }),
    ...(release.isAtLeast('0.4.0') && { 'declared-users.jsonl': ['collection', 'export', 'users', '--declaration'] }),
  };
  for (const [name, command] of Object.entries(exports))
    writeFileSync(release.at('files', name), await release.synod(...command));
  return [...names, ...Object.keys(exports)];
}
