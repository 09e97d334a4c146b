import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { buildSync } from 'esbuild';
import { WORKSPACE } from '@synod/harness';

/** Returns the name of everything in a data folder but `.gitignore`, with the hash of each file. */
export function contentsOf(folder: string): string[] {
  return readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((name) => path.basename(name) !== '.gitignore')
    .sort()
    .map((name) => {
      const file = path.join(folder, name);
      return statSync(file).isFile()
        ? `${name} ${createHash('sha256').update(readFileSync(file)).digest('hex')}`
        : name;
    });
}

/**
 * Opens a data folder in another process, which dies of SIGKILL when its migration logs a message for the first time.
 * @param table path of the module that exports the service's `MIGRATIONS`
 * @throws {Error} if the process ends in any other way
 */
export function killMigration(table: string, folder: string, message: string): void {
  const contents = `
    import { DataFolder, readVersion } from '@synod/service-kit';
    import { MIGRATIONS } from ${JSON.stringify(table)};
    const [folder, fatal] = process.argv.slice(2);
    const log = { info: (message) => message === fatal && process.kill(process.pid, 'SIGKILL') };
    readVersion(folder).then((owner) => DataFolder.open({ ...owner, folder, migrations: MIGRATIONS, log }));
  `;
  const scratch = mkdtempSync(path.join(tmpdir(), 'synod-migration-'));
  try {
    const outfile = path.join(scratch, 'migrate.js');
    const stdin = { contents, resolveDir: WORKSPACE };
    buildSync({ stdin, outfile, bundle: true, platform: 'node', packages: 'external' });
    const env = { ...process.env, NODE_PATH: path.join(WORKSPACE, 'node_modules') };
    const { signal, stderr } = spawnSync(process.execPath, [outfile, folder, message], { env, encoding: 'utf8' });
    if (signal !== 'SIGKILL') throw new Error(`the migration never logged "${message}": ${stderr}`);
  } finally {
    rmSync(scratch, { recursive: true });
  }
}
