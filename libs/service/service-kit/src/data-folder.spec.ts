import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { DataFolder } from './data-folder';

const self = { service: 'storage-shard', nodeId: 'n1', format: 1 };

describe('DataFolder', () => {
  let folder: string;
  beforeEach(() => (folder = mkdtempSync(path.join(tmpdir(), 'synod-data-'))));
  afterEach(() => rmSync(folder, { recursive: true }));

  async function opened(options: Partial<typeof self & { folder: string }> = {}): Promise<DataFolder> {
    const data = await DataFolder.open({ folder, ...self, ...options });
    await data.release();
    return data;
  }

  it('an empty folder gets an incarnation and keeps it', async () => {
    const first = await opened();
    const second = await opened();
    expect(first.wasEmpty).toBe(true);
    expect(second.wasEmpty).toBe(false);
    expect(second.version).toEqual(first.version);
    expect(first.version.incarnation).toMatch(/^[0-9a-f]{16}$/);
  });

  it.each([
    [{ service: 'consensus' }, /is a data folder of storage-shard, not of consensus; use another --data-dir/],
    [{ nodeId: 'n2' }, /belongs to node n1, not to n2; use another --data-dir or --node-id/],
    [{ format: 2 }, /has format 1, this release reads 2; start the release that wrote it/],
  ])('opening it as %j is an error and changes nothing', async (options, message) => {
    await opened();
    const before = readFileSync(path.join(folder, 'VERSION'));
    await expect(opened(options)).rejects.toThrow(message);
    expect(readFileSync(path.join(folder, 'VERSION'))).toEqual(before);
  });

  it('the error for a folder in use names the process', async () => {
    const data = await DataFolder.open({ folder, ...self });
    await expect(opened()).rejects.toThrow(new RegExp(`in use by process ${process.pid}`));
    await data.release();
  });

  it('a folder can be opened for reading only while its node is stopped', async () => {
    const { service, format } = self;
    const borrow = (of = service): Promise<DataFolder> => DataFolder.openReadOnly({ folder, service: of, format });
    await expect(borrow()).rejects.toThrow('has no VERSION: it is not a data folder');
    expect(readdirSync(folder)).toEqual([]);
    const data = await DataFolder.open({ folder, ...self });
    await expect(borrow()).rejects.toThrow(`in use by process ${process.pid}`);
    await data.release();
    await expect(borrow('consensus')).rejects.toThrow('is a data folder of storage-shard, not of consensus');
    const borrowed = await borrow();
    expect(borrowed.version).toEqual(data.version);
    await expect(opened()).rejects.toThrow('in use by');
    await borrowed.release();
    expect(readdirSync(folder)).toEqual(['.gitignore', 'VERSION']);
  });

  it('the lock of a dead process is taken over', async () => {
    writeFileSync(path.join(folder, 'LOCK'), '1 not-its-start-time\n');
    expect((await opened()).wasEmpty).toBe(true);
  });

  it('a folder never changes its cluster', async () => {
    const data = await DataFolder.open({ folder, ...self });
    await data.join('c1');
    await expect(data.join('c2')).rejects.toThrow(/belongs to cluster c1, not to c2/);
    await data.release();
    expect((await opened()).version.clusterId).toBe('c1');
  });

  it('a missing folder is created with its parents', async () => {
    const data = await DataFolder.open({ ...self, folder: path.join(folder, 'a/b/c') });
    expect(data.folder).toBe(path.join(folder, 'a/b/c'));
    expect(data.wasEmpty).toBe(true);
    await data.release();
  });

  it('the error names a folder that cannot be created', async () => {
    writeFileSync(path.join(folder, 'file'), '');
    await expect(opened({ folder: path.join(folder, 'file/below') })).rejects.toMatchObject({
      kind: 'failed-precondition',
      message: expect.stringMatching(/file\/below cannot be a data folder: ENOTDIR/) as string,
    });
  });

  it('a folder with other files, or with a damaged VERSION, is an error', async () => {
    writeFileSync(path.join(folder, 'thesis.txt'), 'mine');
    await expect(opened()).rejects.toThrow(/holds files \(thesis.txt …\) but no VERSION/);
    writeFileSync(path.join(folder, 'VERSION'), '{"format":');
    await expect(opened()).rejects.toThrow(/VERSION is damaged/);
  });

  describe('quarantine', () => {
    const inside = (...parts: string[]): string => path.join(folder, ...parts);

    /** Creates a data folder that contains files and belongs to cluster `c1`. */
    async function used(): Promise<DataFolder> {
      const data = await DataFolder.open({ folder, ...self });
      await data.join('c1');
      fill();
      return data;
    }

    function fill(): void {
      mkdirSync(inside('wal'));
      writeFileSync(inside('wal', '1.wal'), 'votes');
      mkdirSync(inside('store'));
      writeFileSync(inside('store', 'data.mdb'), 'state');
    }

    it('a quarantined folder has a new incarnation and can only rejoin its cluster', async () => {
      const data = await used();
      const { incarnation } = data.version;
      const next = await data.reserveIncarnation();
      expect(await data.quarantine()).toBe('harmed-1');
      expect(data.version).toEqual({ ...self, incarnation: next, returnsTo: 'c1' });
      expect(readdirSync(folder).sort()).toEqual(['.gitignore', 'LOCK', 'VERSION', 'harmed-1']);
      expect(readFileSync(inside('harmed-1', 'wal', '1.wal'), 'utf8')).toBe('votes');
      // The quarantine folder can be opened like a data folder. It keeps the old incarnation.
      const aside = await DataFolder.open({ folder: inside('harmed-1'), ...self });
      expect(aside.version).toEqual({ ...self, incarnation, clusterId: 'c1', nextIncarnation: next });
      await aside.release();
      await expect(data.join('c2')).rejects.toThrow(/must rejoin cluster c1, not c2/);
      await data.join('c1');
      await data.release();
      expect((await opened()).version).toEqual({ ...self, incarnation: next, clusterId: 'c1' });
    });

    it('files behind a link move beside themselves, and the link stays', async () => {
      const data = await used();
      const disk = mkdtempSync(path.join(tmpdir(), 'synod-log-'));
      renameSync(inside('wal', '1.wal'), path.join(disk, '1.wal'));
      rmSync(inside('wal'), { recursive: true });
      symlinkSync(disk, inside('wal'));
      await data.quarantine();
      expect(readdirSync(inside('wal'))).toEqual(['harmed-1']);
      expect(readFileSync(inside('harmed-1', 'wal', '1.wal'), 'utf8')).toBe('votes');
      await data.release();
      rmSync(disk, { recursive: true });
    });

    it('a reserved incarnation survives restarts until it is used', async () => {
      const data = await used();
      const { incarnation } = data.version;
      const next = await data.reserveIncarnation();
      expect(next).not.toBe(incarnation);
      await data.release();
      const again = await DataFolder.open({ folder, ...self });
      expect(again.version).toMatchObject({ incarnation, clusterId: 'c1' });
      expect(await again.reserveIncarnation()).toBe(next);
      await again.quarantine();
      expect(again.version.incarnation).toBe(next);
      expect(await again.reserveIncarnation()).not.toBe(next);
      await again.release();
    });

    it('a folder has at most two quarantines', async () => {
      const data = await used();
      await data.quarantine();
      fill();
      expect(await data.quarantine()).toBe('harmed-2');
      fill();
      await expect(data.quarantine()).rejects.toThrow(/has 2 quarantines already \(harmed-1, harmed-2\)/);
      expect(existsSync(inside('wal', '1.wal'))).toBe(true);
      rmSync(inside('harmed-1'), { recursive: true });
      expect(await data.quarantine()).toBe('harmed-1');
      expect(await data.quarantines()).toEqual(['harmed-1', 'harmed-2']);
      await data.release();
    });

    // Invariant `old-disk-or-new-one`, checked for a crash after each step of a quarantine.
    it.each([
      ['before the new incarnation is durable', false, []],
      ['before the first file moves', true, []],
      ['between two files', true, ['wal']],
      ['after the last file has moved', true, ['wal', 'store']],
    ] as const)(
      'a crash %s leaves all data under the old incarnation, or none under the new one',
      async (_, renamed, moved) => {
        const data = await used();
        const { version } = data;
        await data.release();
        mkdirSync(inside('harmed-1'));
        writeFileSync(inside('harmed-1', 'VERSION'), JSON.stringify(version));
        const { clusterId: returnsTo, ...rest } = version;
        const next = { ...rest, incarnation: 'new', returnsTo, settingAside: 'harmed-1' };
        if (renamed) writeFileSync(inside('VERSION'), JSON.stringify(next));
        for (const name of moved) renameSync(inside(name), inside('harmed-1', name));
        const found = await opened();
        const held = ['store', 'wal'];
        expect(found.version.incarnation).toBe(renamed ? 'new' : version.incarnation);
        expect(readdirSync(folder).filter((name) => held.includes(name))).toEqual(renamed ? [] : held);
        if (!renamed) return;
        expect(readdirSync(inside('harmed-1')).filter((name) => held.includes(name))).toEqual(held);
        expect((await opened()).version).toEqual({ ...self, incarnation: 'new', returnsTo: 'c1' });
      },
    );
  });
});
