import path from 'node:path';
import { finished, WORKSPACE } from '@synod/harness';
import type { ScaleCounts } from '../src/counts/scale';

type RunOptions = Parameters<typeof finished>[2];

/** Runs `npm run counts` for the rows that match a pattern. */
export async function printed<T>(pattern: string, options?: RunOptions): Promise<Record<string, T>> {
  const program = path.join(WORKSPACE, 'dist/tools/simulator/counts-main.js');
  const { code, out, err } = await finished(process.execPath, [program, pattern], options);
  expect({ code, err }).toEqual({ code: 0, err: '' });
  return JSON.parse(out.toString()) as Record<string, T>;
}

/** Checks that an operation costs at most twice as much as in a small cluster, and that no node does twice the mean work. */
export async function expectToScale(name: string, options?: RunOptions): Promise<void> {
  const { operations } = (await printed<ScaleCounts>(name, options))[name] as ScaleCounts;
  expect(Object.keys(operations)).toEqual(['get', 'page', 'insert']);
  const all = Object.entries(operations).flatMap(([operation, { ratio, large }]) =>
    Object.entries({ ...ratio, busiestNode: large.busiestNode }).map(([what, factor]) => ({ operation, what, factor })),
  );
  // A factor far below 1 would mean that some work was not counted.
  expect(all.filter(({ factor }) => !(factor >= 0.8 && factor <= 2))).toEqual([]);
}
