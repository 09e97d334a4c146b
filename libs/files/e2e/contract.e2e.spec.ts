import { randomBytes, randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { S3Server, whereInstalled } from '@synod/harness';
import { type FileSystem, filesOf, inParallel, localFiles, readWhole, type S3Files } from '../src';

const scratch = mkdtempSync(path.join(tmpdir(), 'synod-files-'));
afterAll(() => rmSync(scratch, { recursive: true }));

/** Implementation of the port, with a way to write files behind its back. */
interface Subject {
  readonly files: FileSystem;
  readonly root: string;
  put(name: string, bytes: Buffer | string): Promise<void>;
}

const LARGE = randomBytes(17 * 2 ** 20 + 5);
const ODD_NAMES = [
  ' a b ',
  'a+b',
  '100%',
  '%41',
  "(it's)*!",
  'x&<y>"z',
  '?q=1#f',
  '北京😀',
  'line\nbreak',
  'dt=2026-01-01',
];

function contract(subject: () => Subject): void {
  const at = (name: string): string => `${subject().root}/${name}`;
  const listed = async (folder: string): Promise<string[]> =>
    (await subject().files.list(at(folder))).map(({ kind, name }) => `${kind} ${name.toString()}`).sort();

  it('tells files, folders and absent paths apart', async () => {
    const { files, put } = subject();
    await Promise.all([put('kinds/five', '12345'), put('kinds/empty', ''), put('kinds/inner/deep/x', 'x')]);
    expect(await files.stat(at('kinds/five'))).toMatchObject({ kind: 'file', size: 5 });
    expect(await files.stat(at('kinds/empty'))).toMatchObject({ kind: 'file', size: 0 });
    for (const folder of ['', 'kinds', 'kinds/', 'kinds/inner'])
      expect((await files.stat(at(folder)))?.kind).toBe('folder');
    for (const absent of ['kind', 'kinds/fiv', 'kinds/five/x', 'no/'])
      expect(await files.stat(at(absent))).toBeUndefined();
    expect(await listed('kinds/')).toEqual(['file empty', 'file five', 'folder inner']);
    expect(await readWhole(files, at('kinds/empty'))).toHaveLength(0);
    await expect(files.open(at('kinds/absent'))).rejects.toThrow('kinds/absent');
  });

  it.each(ODD_NAMES)('keeps the name %j of a file and of a folder', async (name) => {
    const { files, put } = subject();
    await put(`odd/${name}/${name}`, name);
    expect(await listed('odd/')).toContain(`folder ${name}`);
    expect(await listed(`odd/${name}/`)).toEqual([`file ${name}`]);
    expect((await readWhole(files, at(`odd/${name}/${name}`))).toString()).toBe(name);
  });

  it('lists more entries than fit one page', async () => {
    const names = Array.from({ length: 1_010 }, (_, index) => `${index} +`);
    await inParallel(names, 8, (name) => subject().put(`many/${name}`, ''));
    expect(await listed('many/')).toEqual(names.map((name) => `file ${name}`).sort());
  });

  it.each([0, 3, LARGE.length])('writes a file of %i bytes from a buffer that the writer reuses', async (size) => {
    const { files, put } = subject();
    await put('written/other', '');
    const spool = path.join(scratch, randomUUID());
    const sink = files.create(at(`written/${size}`), spool);
    const piece = Buffer.alloc(1_000_000);
    for (let offset = 0; offset < size; offset += piece.length)
      sink.write(piece.subarray(0, LARGE.copy(piece, 0, offset, Math.min(size, offset + piece.length))));
    await sink.finish();
    sink.close();
    expect((await readWhole(files, at(`written/${size}`))).equals(LARGE.subarray(0, size))).toBe(true);
    expect(existsSync(spool)).toBe(false);
  });

  it('reads any range in any order, and nothing beyond the end', async () => {
    const { files, put } = subject();
    const bytes = LARGE.subarray(0, 300_000);
    await put('ranges', bytes);
    const source = await files.open(at('ranges'));
    const reads = [
      [0, 10, 0],
      [10, 70_000, 0],
      [70_010, 5, 90_000],
      [70_015, 100_000, 90_000],
      [7, 1, 300_000],
      [299_990, 50, 0],
      [300_000, 5, 0],
      [400_000, 5, 0],
    ] as const;
    for (const [offset, length, until] of reads) {
      const into = Buffer.alloc(length);
      const count = await source.read(offset, into, until);
      expect(into.subarray(0, count).equals(bytes.subarray(offset, offset + length))).toBe(true);
    }
    const slices = await Promise.all(reads.map(([offset, length]) => source.slice(offset, offset + length)));
    expect(slices.map((slice) => Buffer.from(slice.buffer).toString('hex'))).toEqual(
      reads.map(([offset, length]) => bytes.toString('hex', offset, offset + length)),
    );
    source.close();
  });

  it('never passes another version off as the stamped one', async () => {
    const { files, put } = subject();
    await put('versions', 'first\n');
    const stamp = await files.growingStamp(at('versions'), (await files.stat(at('versions')))!);
    const read = async (): Promise<string> => {
      const source = await files.open(at('versions'), stamp);
      const text = await source.slice(0, 99).then(String, (error: Error) => error.message);
      const state = source.state();
      source.close();
      return state === 'intact' ? text : state;
    };
    expect(await read()).toBe('first\n');
    await put('versions', 'second\n');
    expect(await read()).toContain('changed');
  });
}

describe('local files', () => {
  const put = async (name: string, bytes: Buffer | string): Promise<void> => {
    mkdirSync(path.dirname(path.join(scratch, name)), { recursive: true });
    writeFileSync(path.join(scratch, name), bytes);
  };
  contract(() => ({ files: localFiles, root: scratch, put }));
});

whereInstalled('weed', 'objects in SeaweedFS', () => {
  let server: S3Server;
  let s3: S3Files;
  beforeAll(async () => {
    server = await S3Server.start(['files']);
    ({ s3 } = filesOf(server.env));
  });
  afterAll(() => server.remove());

  contract(() => ({ files: s3, root: 's3://files', put: (name, bytes) => server.put(`files/${name}`, bytes) }));

  it('gives an object the same stamp in a listing and on its own', async () => {
    await server.put('files/stamps/one', 'one');
    expect((await s3.list('s3://files/stamps/'))[0]?.info?.stamp).toBe((await s3.stat('s3://files/stamps/one'))?.stamp);
  });

  it('copies an object at once and in parts', async () => {
    await server.put('files/copies/a b+é', LARGE);
    for (const partBytes of [2 ** 30, 6 * 2 ** 20]) {
      await s3.copy('s3://files/copies/a b+é', `s3://files/copies/${partBytes}`, LARGE.length, partBytes);
      expect((await server.request('GET', `files/copies/${partBytes}`)).equals(LARGE)).toBe(true);
    }
  });

  it('keeps the first of two conditional writes, and forgets a folder with its last object', async () => {
    for (const text of ['first', 'second']) await s3.putIfAbsent('s3://files/once/key', Buffer.from(text));
    expect(String(await readWhole(s3, 's3://files/once/key'))).toBe('first');
    await s3.remove(['s3://files/once/key', 's3://files/once/absent']);
    expect(await s3.stat('s3://files/once')).toBeUndefined();
  });

  it('aborts the unfinished uploads below a folder, and no others', async () => {
    for (const key of ['uploads/a/1', 'uploads/ab/2']) await server.request('POST', `files/${key}?uploads=`);
    await s3.abortUploads('s3://files/uploads/a');
    expect(String(await server.request('GET', 'files?uploads=')).match(/(?<=<Key>)[^<]+/g)).toEqual(['uploads/ab/2']);
  });

  it('names a missing bucket and a wrong key, but never the key itself', async () => {
    await expect(s3.stat('s3://absent/x')).rejects.toThrow('NoSuchBucket');
    const wrong = filesOf({ ...server.env, AWS_SECRET_ACCESS_KEY: 'wrong' }).list('s3://files/');
    await expect(wrong).rejects.toThrow(
      /^cannot list s3:\/\/files\/: S3 answered 403 SignatureDoesNotMatch; check the secret key$/,
    );
  });
});
