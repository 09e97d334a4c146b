// oxlint-disable-next-line no-restricted-imports -- the traces are text files for people to read
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { Trace } from './testing/trace';

const FOLDER = `${__dirname}/../testdata`;

/** Whether to update the expected results in the trace files. Review each changed line before you commit the files to Git. */
const rewrites = process.env['SYNOD_REWRITE'] === '1';

describe('golden traces', () => {
  it.each(readdirSync(FOLDER).filter((name) => name.endsWith('.txt')))('%s', (name) => {
    const path = `${FOLDER}/${name}`;
    const script = readFileSync(path, 'utf8');
    expect(script.startsWith('# ')).toBe(true); // Each trace opens with its point.
    const actual = Trace.rewrite(script);
    if (rewrites) writeFileSync(path, actual);
    else expect(actual).toBe(script);
  });
});
