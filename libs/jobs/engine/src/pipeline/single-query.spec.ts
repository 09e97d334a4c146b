import { prepareQuery } from '../bundle/prepare-program';
import { parseSettings } from '../settings/settings';
import { Decimal } from '../values/decimal';
import { stepsOf } from './plan/definition';
import { queryBuild, type SingleQuery } from './plan/single-query';
import { graphHash, type Step } from './plan/steps';

const QUERY: SingleQuery = {
  text: 'FROM sales WHERE cents BETWEEN $low AND $high AND city = $city',
  tables: new Map([['sales', { files: ['/sales.csv'], delimiter: ';' }]]),
  values: new Map<string, unknown>([
    ['low', Decimal.from('1.10')],
    ['high', 2n ** 53n + 1n],
    ['city', "'); process.exit() //"],
  ]),
  output: { store: 'rows/' },
  isPrinted: true,
};

/** `QUERY` in `FORMATS.singleQuery` 1. The journal of the masters keeps it, so later releases must read it. */
const FROZEN = String.raw`{"text":"FROM sales WHERE cents BETWEEN $low AND $high AND city = $city","tables":[["sales",{"files":["/sales.csv"],"delimiter":";"}]],"values":[["low","{\"$bigint\":[110,2]}"],["high","{\"$bigint\":\"9007199254740993\"}"],["city","\"'); process.exit() //\""]],"output":{"store":"rows/"},"isPrinted":true}`;

const stepsIn = (bundle: string): readonly Step[] => stepsOf({ build: queryBuild(Buffer.from(bundle)) }, {}, 0);

it('a worker finds the steps that the submitter has planned, with exact values', () => {
  const { bundle, stages = [] } = prepareQuery(QUERY, { memoryMb: 300 });
  expect(Buffer.from(bundle).toString()).toBe(FROZEN);
  const steps = stepsIn(FROZEN);
  expect(steps.find(({ kind }) => kind === 'sql')).toMatchObject({ values: Object.fromEntries(QUERY.values) });
  const each = { singleQuery: 1, limits: { memoryMb: 300 }, stage: { graph: graphHash(steps) } };
  expect(stages.map(({ settings }) => parseSettings(JSON.stringify(settings)))).toMatchObject([each, each]);
});

it('the submitter refuses an unknown option of a table', () => {
  const tables = new Map([['sales', { files: ['/sales.csv'], separator: ';' }]]);
  expect(() => prepareQuery({ ...QUERY, tables })).toThrow("input has no field 'separator'");
});
