import { mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { DataFolder } from '@synod/service-kit';
import { DATA_FOLDER } from '../data-format';
import { claimLogFolder } from './log-folder';

let base: string;
beforeEach(() => (base = mkdtempSync(path.join(tmpdir(), 'synod-log-folder-'))));
afterEach(() => rmSync(base, { recursive: true }));

const at = (...parts: string[]): string => path.join(base, ...parts);

/** Simulates a short run of a node: claims the log folder, writes a log file, joins a cluster, and releases the data folder. */
async function start(nodeId: string, walDir?: string): Promise<void> {
  const data = await DataFolder.open({ folder: at(nodeId), nodeId, ...DATA_FOLDER });
  try {
    await claimLogFolder(data, walDir);
    writeFileSync(at(nodeId, 'wal', '1.wal'), nodeId);
    await data.join('c1');
  } finally {
    await data.release();
  }
}

it('a new node writes its log to the given folder, and finds it there', async () => {
  await start('n1', at('log'));
  expect(readdirSync(at('log'))).toEqual(['.gitignore', '1.wal', 'OWNER']);
  await start('n1', at('log'));
  await start('n1');
  expect(readdirSync(at('log'))).toEqual(['.gitignore', '1.wal', 'OWNER']);
});

it('the log can move to another folder and back while the node is stopped', async () => {
  await start('n1');
  renameSync(at('n1', 'wal'), at('log'));
  await start('n1', at('log'));
  renameSync(at('log'), at('other'));
  await start('n1', at('other'));
  rmSync(at('n1', 'wal'));
  renameSync(at('other'), at('n1', 'wal'));
  await start('n1');
});

it('a node does not start without its log', async () => {
  await start('n1', at('log'));
  await expect(start('n1', at('empty'))).rejects.toThrow(/empty does not hold the log of this node/);
  await start('n1', at('log'));
  rmSync(at('n1', 'wal'));
  await expect(start('n1')).rejects.toThrow(/wal does not hold the log of this node/);
});

it('a node does not start with the log of another node', async () => {
  await start('n1', at('log'));
  await start('n2');
  await expect(start('n3', at('log'))).rejects.toThrow(/log holds the log of another data folder/);
  rmSync(at('n2', 'wal'), { recursive: true });
  await expect(start('n2', at('log'))).rejects.toThrow(/log holds the log of another data folder/);
});

it('a log in the data folder must be moved before another folder is used', async () => {
  await start('n1');
  await expect(start('n1', at('log'))).rejects.toThrow(/holds the log; move its files to/);
  await start('n1');
});

it('a log of an earlier release is accepted in the data folder only', async () => {
  await start('n1');
  rmSync(at('n1', 'wal', 'OWNER'));
  renameSync(at('n1', 'wal'), at('log'));
  await expect(start('n1', at('log'))).rejects.toThrow(/log holds a log without an owner/);
  rmSync(at('n1', 'wal'));
  renameSync(at('log'), at('n1', 'wal'));
  await start('n1');
  mkdirSync(at('log'));
  for (const name of readdirSync(at('n1', 'wal'))) renameSync(at('n1', 'wal', name), at('log', name));
  await start('n1', at('log'));
});
