import path from 'node:path';
import { isolated, missing } from '../../../storm/src/machines/isolation';

/** Runs `zones-main.ts` in namespaces of its own. That program prints the table. */
export async function zonesArea(args: readonly string[]): Promise<string> {
  const lack = missing();
  if (lack !== undefined) throw new Error(`this benchmark needs ${lack}`);
  if ((await isolated(path.join(__dirname, 'zones-main.js'), args)) !== 0) throw new Error('the benchmark has failed');
  return '';
}
