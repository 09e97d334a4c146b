import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { FitnessTrace } from '../testing/fitness-trace';

const FOLDER = `${__dirname}/../../testdata/fitness`;

/** Whether to update the expected results in the trace files. Review each changed line before you commit it. */
const rewrites = process.env['SYNOD_REWRITE'] === '1';

it.each(readdirSync(FOLDER))('%s', async (name) => {
  const script = readFileSync(`${FOLDER}/${name}`, 'utf8');
  const actual = await FitnessTrace.rewrite(script);
  if (rewrites) writeFileSync(`${FOLDER}/${name}`, actual);
  else expect(actual).toBe(script);
});
