import { filesOf, type S3Files } from '@synod/files';
import { S3Server, whereInstalled } from '@synod/harness';
import { BucketOutput } from '../src/files/bucket-output';
import { findFiles } from '../src/files/glob-walk';
import { stagingFolderOf } from '../src/files/output-folder';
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
  async function staged(job: string): Promise<BucketOutput> {
    for (const attempt of [...PARTS, 'superseded'])
      await server.put(`${stagingFolderOf(`jobs/${parent}/out`, job)}/${attempt}`, `${attempt} of ${job}`);
    return new BucketOutput(s3, `s3://jobs/${parent}/out`, job);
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

  it('has a manifest whose format 1 stays readable', async () => {
    await server.put(
      `jobs/${parent}/out/_manifest.json`,
      '{"synodOutput":1,"job":"job-1","parts":[{"name":"part-00000.csv","size":1}]}\n',
    );
    for (const part of ['part-00000.csv', 'part-00001.csv']) await server.put(`jobs/${parent}/out/${part}`, 'x');
    expect(await visible()).toEqual(['other', 'out/part-00000.csv']);
  });
});
