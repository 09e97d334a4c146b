import { runIsolated } from '../zones/isolated-program';
import { startDistant } from './distance';
import { compareIncrements } from './increments';

/** Measures increments on three distant machines, from clients on a fourth. Runs in namespaces of its own. */
async function main(folder: string): Promise<string> {
  const say = (text: string): unknown => process.stderr.write(`${text}\n`);
  return `${await compareIncrements(say, new RegExp(process.argv[2] ?? ''), await startDistant(folder))}\n`;
}

runIsolated('npm run bench -- collections increment', main);
