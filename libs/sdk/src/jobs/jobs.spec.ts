import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { collect, MemoryClient } from '../testing/memory-client';
import type { JobProgress } from './job-progress';

it('the iterations of a job end while their consumer waits', async () => {
  const { synod } = new MemoryClient();
  const output = await mkdtemp(path.join(tmpdir(), 'synod-results-'));
  try {
    await writeFile(path.join(output, 'part-00000'), 'text');
    jest.spyOn(synod.masters, 'job').mockResolvedValue({ jobId: 'j', state: 'succeeded', output } as JobProgress);
    const job = await synod.jobs.get('j');
    const [file] = await job.results();
    expect(await collect(file!.stream())).toEqual([Buffer.from('text')]);
    // The cluster has no master, and its time stands still.
    for (const iteration of [job.progress(), job.logs(), file!.stream()]) {
      const iterator = iteration[Symbol.asyncIterator]();
      expect(await Promise.all([iterator.next(), iterator.return?.()])).toMatchObject([{ done: true }, { done: true }]);
    }
  } finally {
    await rm(output, { recursive: true });
  }
});
