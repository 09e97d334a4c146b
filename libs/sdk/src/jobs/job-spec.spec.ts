import path from 'node:path';
import { parseSettings } from '@synod/engine';
import { collectionPrefix, Namespace } from '@synod/messages';
import { matches, parseCondition } from '@synod/records';
import { aPipeline } from '../testing/made-up-jobs';
import { checkTimeIsUsed, type JobRequest } from './job-request';
import { jobSpec } from './job-spec';

const time = new Date('2027-01-31T03:00:00Z');

describe('a pipeline', () => {
  const program = aPipeline(time);

  it('has its program once, and its places in its stages', () => {
    const { stages, ...whole } = jobSpec({ program, params: { day: 'monday' } }, Namespace.of('staging'));
    expect(Object.keys(whole)).toEqual(['user', 'settings']);
    expect(JSON.parse(whole.settings!)).toMatchObject({ pipeline: 1, namespace: 'staging' });
    const [group, total, write] = stages!.map(({ spec }) => spec!);
    expect(stages!.map(({ name }) => name)).toEqual(['1-group', '2-total', '3-write']);
    expect(Object.keys(group!)).toEqual(['inputs', 'reducers', 'splitBytes', 'settings']);
    expect(group!.inputs).toEqual([
      { name: 'a', files: { glob: path.resolve('in/*.csv') } },
      { name: 'b', store: { prefix: Namespace.of('staging').keys.add(Buffer.from('notes/')) } },
    ]);
    expect(total).toMatchObject({
      inputs: [{ name: 'a', stage: '1-group' }],
      output: path.resolve(`total/${time.getTime()}`),
    });
    const report = Namespace.of('staging').qualify('report');
    expect(parseSettings(write!.settings!).outputCollection).toEqual({ collection: report });
    expect(String(write!.storeOutput!.prefix)).toContain(String(collectionPrefix(report)));
    for (const { settings } of [group!, total!, write!]) {
      expect(parseSettings(settings!)).toMatchObject({ params: { day: 'monday' }, namespace: 'staging' });
      expect(parseSettings(settings!).pipeline).toBeUndefined();
    }
  });

  it('gives the sizes of the submitter to the stages that have none of their own', () => {
    const { stages } = jobSpec({ program, params: { day: '' }, reducers: 7, splitBytes: 100 });
    expect(stages!.map(({ spec }) => [spec!.reducers, spec!.splitBytes])).toEqual([
      [7, 100],
      [1, 100],
      [0, 100],
    ]);
  });

  it.each<[string, Partial<JobRequest>]>([
    ['input', { input: 'in' }],
    ['inputs', { inputs: { a: 'in' } }],
    ['where', { conditions: { a: '{}' } }],
    ['output', { output: '' }],
    ['side files', { sideFiles: { a: 'a.csv' } }],
    ['pattern', { settings: { pattern: 'a' } }],
    ['words', { settings: { words: 'unicode' } }],
    ['encoding', { settings: { encoding: 'gbk' } }],
  ])('refuses the option %s', (name, option) => {
    expect(() => jobSpec({ program, params: { day: '' }, ...option })).toThrow(
      `report.ts is a pipeline, which takes no ${name}; declare a parameter`,
    );
  });
});

describe('{time} in a job', () => {
  const program = {
    ...{ name: 'job.ts', bundle: Buffer.alloc(0), params: { run: String, range: {} } },
    ...{ input: { files: 'in/{time}' }, output: { folder: 'out/{time}' } },
  };
  const params = { run: 'at {time}', range: { ends: ['{time}'] } };

  it('is short in places, and can be parsed in values', () => {
    const spec = jobSpec({ program, params, time, conditions: { '': '{"at":"at {time}"}' } });
    expect(spec).toMatchObject({
      files: { glob: path.resolve('in/20270131T030000Z') },
      output: path.resolve('out/20270131T030000Z'),
    });
    expect(JSON.parse(spec.settings!)).toEqual({
      params: { run: 'at 2027-01-31T03:00:00.000Z', range: '{"ends":["2027-01-31T03:00:00.000Z"]}' },
      condition: '{"at":"at 2027-01-31T03:00:00.000Z"}',
    });
  });

  it.each([
    ['"{time}"', [1]],
    ['{"$lt":"{time}"}', [0]],
    ['{"$not":{"$lt":"{time}"}}', [1, 2]],
    ['{"$oneOf":["never","{time}"]}', [1]],
  ])('is compared with texts and with Dates in the condition %s', (test, expected) => {
    const { settings } = jobSpec({ program, params, time, conditions: { '': `{"at":${test}}` } });
    const condition = parseCondition(parseSettings(settings!).condition!);
    const dates = [-1, 0, 1].map((ms) => new Date(time.getTime() + ms));
    for (const values of [dates, dates.map((date) => date.toISOString())])
      expect([0, 1, 2].filter((at) => matches(condition, { at: values[at] }))).toEqual(expected);
    expect(jobSpec({ program, params, time, input: ['store:{time}/'], output: 'store:to/{time}/' })).toMatchObject({
      store: { prefix: Buffer.from('20270131T030000Z/') },
      storeOutput: { prefix: Buffer.from('to/20270131T030000Z/') },
    });
  });

  it('stays text without a time', () => {
    expect(jobSpec({ program, params }).output).toBe(path.resolve('out/{time}'));
  });

  it('must appear if the submitter sets a time', () => {
    const request = { program: 'sort', input: 'in', output: 'out', time } as const;
    expect(() => checkTimeIsUsed(request)).toThrow('the job does not use its time');
    expect(() => checkTimeIsUsed({ ...request, output: 'out/{time}' })).not.toThrow();
    expect(() => checkTimeIsUsed({ program, time })).not.toThrow();
    expect(() => checkTimeIsUsed({ program: aPipeline(time), time })).not.toThrow();
  });
});

describe('replace', () => {
  const own = (output: object): JobRequest['program'] =>
    ({ name: 'own', bundle: Buffer.from('code'), input: { store: 'in/' }, output }) as JobRequest['program'];

  it.each([
    [{ replace: true }, {}, [undefined, true]],
    [{ replace: true }, { merge: true }, [true, undefined]],
    [{ replace: true }, { replace: false }, [undefined, undefined]],
    [{ replace: true }, { output: 'store:other/' }, [undefined, undefined]],
    [{ merge: true }, { replace: true }, [undefined, true]],
  ])('with %j in the program and the options %j, merge and the setting replace are %j', (choice, options, wanted) => {
    const { merge, settings } = jobSpec({ program: own({ store: 'out/', ...choice }), ...options });
    expect([merge, parseSettings(settings!).replace]).toEqual(wanted);
  });

  it('applies to the stages of a pipeline that have an output, and excludes merge', () => {
    const program = aPipeline(time);
    const stages = jobSpec({ program, params: { day: 'monday' }, replace: true }).stages!.map(({ spec }) => spec!);
    expect(stages.map(({ settings }) => parseSettings(settings!).replace === true)).toEqual(
      stages.map(({ output, storeOutput }) => (output ?? storeOutput) !== undefined),
    );
    expect(() => jobSpec({ program, replace: true, merge: true })).toThrow('choose one');
  });
});
