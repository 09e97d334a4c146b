import { filesOf, readWhole, type S3Files } from '@synod/files';
import { S3Server, whereInstalled } from '@synod/harness';
import { BucketOutput } from '../src/files/bucket-output';
import { findFiles } from '../src/files/glob-walk';
import { stagingFolderOf } from '../src/files/output-folder';
import { resultFiles } from '../src/files/result-files';
import { DEFAULT_SETTINGS } from '../src/settings/settings';

whereInstalled('weed', 'the commit of an output in S3', () => {
  const PARTS = ['a', 'b'];
  let server: S3Server;
  let s3: S3Files;
  let count = 0;
  let parent = '';
  beforeAll(async () => {
    server = await S3Server.start(['jobs']);
    ({ s3 } = filesOf(server.env));
  });
  afterAll(() => server.remove());
  beforeEach(async () => {
    parent = `test-${++count}`;
    await server.put(`jobs/${parent}/other`, 'x');
  });
  afterEach(() => jest.restoreAllMocks());

  /** Returns the output of a job whose attempts have all written their objects. */
  async function staged(job: string, replace = false): Promise<BucketOutput> {
    for (const attempt of [...PARTS, 'superseded'])
      await server.put(`${stagingFolderOf(`jobs/${parent}/out`, job)}/${attempt}`, `${attempt} of ${job}`);
    return new BucketOutput(s3, `s3://jobs/${parent}/out`, job, { replace });
  }
  const stored = async (): Promise<string[]> =>
    (await server.keys('jobs', `${parent}/`)).map((key) => key.slice(parent.length + 1)).sort();
  const visible = async (): Promise<string[]> =>
    (await findFiles(s3, `s3://jobs/${parent}/**/[ops]*`, () => Promise.resolve())).files.map(({ document }) =>
      document.toString(),
    );
  const failSecondCopy = (): void => {
    const copy = s3.copy.bind(s3);
    jest.spyOn(s3, 'copy').mockImplementationOnce(copy).mockRejectedValueOnce(new Error('stopped'));
  };
  const COMMITTED = ['other', 'out/_manifest.json', 'out/part-00000', 'out/part-00001'];

  it('succeeds for two masters at once, and for a third one after the cleanup', async () => {
    const output = await staged('job-1');
    await Promise.all([output.commit(PARTS, DEFAULT_SETTINGS), output.commit(PARTS, DEFAULT_SETTINGS)]);
    await output.release();
    await output.commit(PARTS, DEFAULT_SETTINGS);
    expect(await stored()).toEqual(COMMITTED);
    expect(String(await server.request('GET', `jobs/${parent}/out/part-00001`))).toBe('b of job-1');
  });

  it('shows a job nothing if it stops half-way, and can be continued', async () => {
    const output = await staged('job-1');
    failSecondCopy();
    await expect(output.commit(PARTS, DEFAULT_SETTINGS)).rejects.toThrow('stopped');
    expect(await stored()).toContain('out/part-00000');
    expect(await visible()).toEqual(['other']);
    await output.commit(PARTS, DEFAULT_SETTINGS);
    expect(await visible()).toEqual(['other', 'out/part-00000', 'out/part-00001']);
  });

  it('leaves nothing if it is given up, even if a deposed master tries again', async () => {
    const output = await staged('job-1');
    failSecondCopy();
    await expect(output.commit(PARTS, DEFAULT_SETTINGS)).rejects.toThrow('stopped');
    await output.release();
    await expect(output.commit(PARTS, DEFAULT_SETTINGS)).rejects.toThrow('is missing');
    expect(await stored()).toEqual(['other']);
  });

  it('succeeds for only one of two jobs, and the other removes nothing of it', async () => {
    const [first, rival] = [await staged('job-1'), await staged('job-2')];
    failSecondCopy();
    await expect(first.commit(PARTS, DEFAULT_SETTINGS)).rejects.toThrow('stopped');
    await expect(rival.commit(PARTS, DEFAULT_SETTINGS)).rejects.toMatchObject({ kind: 'already-exists' });
    await first.commit(PARTS, DEFAULT_SETTINGS);
    await first.release();
    await expect(rival.commit(PARTS, DEFAULT_SETTINGS)).rejects.toMatchObject({ kind: 'already-exists' });
    await rival.release();
    expect(await stored()).toEqual(COMMITTED);
    expect(String(await server.request('GET', `jobs/${parent}/out/part-00000`))).toBe('a of job-1');
  });

  describe('that replaces an earlier one', () => {
    const PARTITIONED = { ...DEFAULT_SETTINGS, outputFormat: 'jsonl', outputTable: { partitionBy: ['k'] } } as const;
    const out = (): string => `s3://jobs/${parent}/out`;
    const textsOf = (job: string): string[] => PARTS.map((attempt) => `${attempt} of ${job}`);

    /** Returns an output whose first attempt has written one partition, and the second another. */
    async function partitioned(job: string, partitions: readonly string[]): Promise<BucketOutput> {
      for (const [task, attempt] of PARTS.entries()) {
        const file = `${stagingFolderOf(`jobs/${parent}/out`, job)}/${attempt}`;
        await server.put(`${file}.0`, `${attempt} of ${job}`);
        await server.put(`${file}.index`, JSON.stringify({ synodAttempt: 1, partitions: [partitions[task]] }));
      }
      return staged(job, true);
    }

    async function finish(output: BucketOutput, settings = DEFAULT_SETTINGS): Promise<void> {
      await output.commit(PARTS, settings);
      await output.release();
    }

    /** Returns the contents of the files that a job would read. */
    async function read(glob = out()): Promise<string[]> {
      const { folder, files } = await findFiles(s3, glob, () => Promise.resolve());
      const paths = files.map(({ document, stamp }) => [Buffer.concat([folder, document]), stamp] as const);
      const texts = await Promise.all(paths.map(async ([path, stamp]) => String(await readWhole(s3, path, stamp))));
      return texts.sort();
    }

    /** Makes every write fail after some have succeeded, as for a master that has crashed. */
    function crashAfter(writes: number): void {
      let left = writes;
      for (const method of ['copy', 'putIfUnchanged', 'remove'] as const) {
        const real = s3[method].bind(s3) as (...args: unknown[]) => Promise<void>;
        const limited = (...args: unknown[]): Promise<void> =>
          left-- > 0 ? real(...args) : Promise.reject(new Error('crashed'));
        jest.spyOn(s3, method).mockImplementation(limited);
      }
    }

    it('shows one whole output after a crash at any write, and the next master finishes it', async () => {
      let earlier = 'job-0';
      await finish(await staged(earlier));
      const seen = new Set<string>();
      for (let writes = 0; writes < 10; writes++) {
        const job = `job-${writes + 1}`;
        const settings = writes % 3 === 2 ? DEFAULT_SETTINGS : PARTITIONED;
        const output = await partitioned(job, ['k=%2F%20/', `k=${writes}/`]);
        await output.probe();
        crashAfter(writes);
        const outcome = await finish(output, settings).then(
          () => 'finished',
          () => 'crashed',
        );
        jest.restoreAllMocks();
        const isPublished = await output.published();
        seen.add(`${outcome}, ${isPublished}`);
        expect(await read()).toEqual(textsOf(isPublished ? job : earlier));
        await finish(output, settings);
        expect(await read()).toEqual(textsOf(job));
        const names = (await resultFiles(s3, out())).map(({ name }) => `out/${name}`);
        expect(await stored()).toEqual(['other', 'out/_manifest.json', ...names].sort());
        earlier = job;
      }
      expect([...seen]).toEqual(['crashed, false', 'crashed, true', 'finished, true']);
    });

    it('hides the next parts from a reader of one partition, and keeps the earlier ones if it is given up', async () => {
      await finish(await partitioned('job-1', ['k=1/', 'k=2/']), PARTITIONED);
      const before = await stored();
      const output = await partitioned('job-2', ['k=1/', 'k=3/']);
      crashAfter(3);
      await expect(output.commit(PARTS, PARTITIONED)).rejects.toThrow('crashed');
      jest.restoreAllMocks();
      expect((await stored()).filter((key) => key.startsWith('out/k=1/'))).toHaveLength(2);
      for (const glob of ['k=1', 'k=1/part-*']) expect(await read(`${out()}/${glob}`)).toEqual(['a of job-1']);
      expect(await read(`${out()}/k=*/*.jsonl`)).toEqual(textsOf('job-1'));
      await output.release();
      expect(await stored()).toEqual(before);
    });

    it('is not undone by a deposed master of an earlier job', async () => {
      await finish(await staged('job-0'));
      const first = await staged('job-1', true);
      const put = s3.putIfUnchanged.bind(s3);
      const stalled = jest.spyOn(s3, 'putIfUnchanged').mockImplementation(async (path, ...rest) => {
        if (path.toString().endsWith('_manifest.json')) {
          stalled.mockRestore();
          await finish(first);
          await finish(await staged('job-2', true));
        }
        return put(path, ...rest);
      });
      await expect(first.commit(PARTS, DEFAULT_SETTINGS)).rejects.toMatchObject({ kind: 'already-exists' });
      expect(await read()).toEqual(textsOf('job-2'));
    });

    it.each(['notes.txt', 'part-00007', 'k=1/data.csv'])('refuses a folder that also holds %s', async (name) => {
      await finish(await staged('job-1'));
      await server.put(`jobs/${parent}/out/${name}`, 'mine');
      const before = await stored();
      const output = await staged('job-2', true);
      await expect(output.probe()).rejects.toThrow(`"${name}" in it is no part`);
      await expect(output.commit(PARTS, DEFAULT_SETTINGS)).rejects.toMatchObject({ kind: 'already-exists' });
      await output.release();
      expect(await stored()).toEqual(before);
    });
  });

  it('has a manifest whose format 1 stays readable', async () => {
    await server.put(
      `jobs/${parent}/out/_manifest.json`,
      '{"synodOutput":1,"job":"job-1","parts":[{"name":"part-00000.csv","size":1}]}\n',
    );
    for (const part of ['part-00000.csv', 'part-00001.csv']) await server.put(`jobs/${parent}/out/${part}`, 'x');
    expect(await visible()).toEqual(['other', 'out/part-00000.csv']);
  });
});
