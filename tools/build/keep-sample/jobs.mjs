// @ts-check
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { until } from './release.mjs';

/** @import { Keys } from './keys.mjs' */
/** @import { Release, Synod } from './release.mjs' */

const WORDS = ['ballot', 'quorum', 'shard'];
const TEXTS = Array.from({ length: 12 }, (_, index) => `all ${WORDS[index % WORDS.length]}`);
const COUNTS = { all: '12', ballot: '4', quorum: '4', shard: '4' };

/**
 * Counts words into a folder, and from 0.2.0 on into the store. The masters of 0.1.0 keep no jobs.
 * @param {Release} release
 * @param {Synod} synod
 * @param {Keys} keys
 */
export async function finishJobs(release, synod, keys) {
  for (const [index, text] of TEXTS.entries()) await keys.put(`text/${index}`, text);
  await release.synod('mr', 'run', 'wordcount', '--input', 'store:text/', '--output', release.at('files/counts'));
  if (!release.isAtLeast('0.2.0')) return { counts: COUNTS, ids: [] };
  await (await synod.jobs.run('wordcount', { input: 'store:text/', output: 'store:counts/' })).done();
  for (const [word, count] of Object.entries(COUNTS)) keys.values.set(`counts/${word}`, count);
  return { counts: COUNTS, ids: (await synod.jobs.list()).map(({ id }) => id) };
}

/**
 * Writes a table with partitions, decimals and days into the folder `sales`. Only its manifest has the types of the columns.
 * @param {Release} release
 * @param {Synod} synod
 * @returns the rows, as lines of CSV
 */
export async function writeTable(release, synod) {
  const lines = ['a/b,0.10,2026-01-31', 'a/b,0.20,2026-02-01', '杭州,1234567890123456.70,1969-12-31'];
  writeFileSync(release.at('sales.csv'), ['shop,price,day', ...lines].join('\n'));
  writeFileSync(
    release.at('sales.js'),
    `import { definePipeline } from 'synod/jobs';
    const columns = { shop: 'string', price: 'decimal(20,2)', day: 'date' };
    export default definePipeline(({ read }) => {
      read({ files: ${JSON.stringify(release.at('sales.csv'))}, columns })
        .write({ folder: ${JSON.stringify(release.at('files/sales'))}, format: 'csv', columns, partitionBy: ['shop'] });
    });`,
  );
  await (await synod.jobs.run(release.at('sales.js'))).done();
  return lines;
}

/**
 * Starts a job, and from 0.5.0 on a pipeline. In each, one task stalls while a file of the recorder exists, and others finish. Both read
 * and write only the store, because a journal names folders by their absolute paths. So the pipeline has no scratch data either.
 * From 0.6.0 on, the job has a parameter and values with bigints, and replaces an earlier output.
 * @param {Release} release
 * @param {Synod} synod
 * @returns the ids, and the keys below `running/` that they must leave
 */
export async function leaveJobsRunning(release, synod) {
  writeFileSync(release.at('stall'), '');
  const stall = `
    import { existsSync } from 'node:fs';
    function stallAt(key) {
      while (key === 'text/7' && existsSync(${JSON.stringify(release.at('stall'))}))
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100);
    }`;
  /** @type {(name: string, source: string, options?: import('@synod/sdk').JobOptions) => Promise<string>} */
  const run = async (name, source, options = {}) => {
    writeFileSync(release.at(name), `${stall}\n${source}`);
    return (await synod.jobs.run(release.at(name), { splitBytes: 40, ...options })).id;
  };
  /** @param {string} id */
  const progressOf = async (id) => (await synod.jobs.get(id)).latest;
  const output = Object.fromEntries(Object.entries(COUNTS).map(([word, count]) => [`running/job/${word}`, count]));

  const isTyped = release.isAtLeast('0.6.0');
  if (isTyped) await synod.kv.put('running/job/replaced', '');
  const job = await run(
    'job.js',
    `import { defineJob } from 'synod/jobs';
    export default defineJob({
      input: { store: 'text/' },
      ${isTyped ? 'params: { weights: {} },' : ''}
      map({ key, value, params, emit }) {
        stallAt(key);
        for (const word of value.split(' ')) emit(word, ${isTyped ? 'params.weights.word' : '1'});
      },
      reduce: 'sum',
      output: { store: 'running/job/' },
    });`,
    isTyped ? { params: { weights: { word: 1n } }, replace: true } : {},
  );
  await until('a finished map task', async () => ((await progressOf(job)).counters['map-output-pairs'] ?? 0) > 0);
  assert.equal((await progressOf(job)).state, 'mapping');
  if (!release.isAtLeast('0.5.0')) return { ids: [job], output };

  const pipeline = await run(
    'pipeline.js',
    `import { definePipeline } from 'synod/jobs';
    export default definePipeline(({ read }) => {
      const measure = (prefix, visit) =>
        read({ store: 'text/', format: 'text' })
          .map(({ key, value }) => (visit(key), { key, value: value.length }))
          .write({ store: prefix });
      measure('running/first/', () => {});
      measure('running/second/', stallAt);
    });`,
  );
  await until('a finished stage', async () => {
    const { stages = [] } = await progressOf(pipeline);
    return stages.map(({ state }) => state).join() === 'succeeded,mapping';
  });
  for (const stage of ['first', 'second'])
    for (const [index, text] of TEXTS.entries()) output[`running/${stage}/text/${index}`] = String(text.length);
  return { ids: [job, pipeline], output };
}
