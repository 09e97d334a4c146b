import { runIsolated } from '../zones/isolated-program';
import { startDistant } from './distance';
import { compareWrites } from './writes';

/** Measures the writes of one layout on three distant machines, from a client on a fourth. Runs in namespaces of its own. */
async function main(folder: string): Promise<string> {
  const [rows = '', layout = ''] = process.argv.slice(2);
  const say = (text: string): unknown => process.stderr.write(`${text}\n`);
  return `${await compareWrites(say, new RegExp(rows), layout, await startDistant(folder))}\n\n`;
}

runIsolated('npm run bench -- collections write', main);
