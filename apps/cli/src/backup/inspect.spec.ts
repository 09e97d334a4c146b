import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { runProgram } from '../program';

it('backup status exits with 1 if the only full backup is unfinished', async () => {
  const folder = mkdtempSync(path.join(tmpdir(), 'synod-status-'));
  const stdout = jest.spyOn(process.stdout, 'write').mockReturnValue(true);
  try {
    writeFileSync(path.join(folder, 'full-0000000000000000010-00000.rows'), '');
    const write = jest.fn();
    expect(await runProgram(['backup', 'status', folder], { stdout: { write }, stderr: { write } })).toBe(1);
    expect(write).toHaveBeenCalledWith(expect.stringContaining('can restore no moment'));
  } finally {
    stdout.mockRestore();
    rmSync(folder, { recursive: true });
  }
});
