import { definePipeline, type PipelineContext, type PipelineOptions } from '../../api/pipeline';
import { parseSettings } from '../../settings/settings';
import { sharedSettings, stepsOf } from './definition';
import { planStages } from './planner';

type Build = (context: PipelineContext) => void;
const same = (row: unknown) => row as string;

function plan(build: Build, options: PipelineOptions = {}) {
  const pipeline = definePipeline(options, build);
  return planStages(stepsOf(pipeline, {}, Date.UTC(2026, 0, 2, 3)), sharedSettings(pipeline), 0);
}

/** Returns one line for each stage: its inputs with their steps, its name, and its steps after the shuffle. */
function outline(build: Build, options?: PipelineOptions): string[] {
  return plan(build, options).map(({ name, inputs, output, settings: { stage } }) => {
    const feeds = Object.entries(inputs).map(([source, input]) =>
      [...Object.values(input), ...stage!.feeds[source]!.steps].join('>'),
    );
    return `${feeds.join(' + ')} | ${[name, ...stage!.steps].join('>')} | ${output ? Object.values(output).join() : 'scratch'}`;
  });
}

const joinAndRank: Build = ({ read }) => {
  const left = read({ files: 'a' }).filter(same);
  left
    .join(read({ files: 'b' }), same, same)
    .map(same)
    .top(3, same)
    .map(same)
    .write({ folder: 'top-{time}' });
};

it('the steps before a shuffle run in its map tasks, and those after it in its reduce tasks', () => {
  expect(outline(joinAndRank)).toEqual(['a>1 + b | 1-join>4 | scratch', '1-join | 2-top>6 | top-20260102T030000Z']);
  expect(plan(joinAndRank).map(({ reducers }) => reducers)).toEqual([undefined, 1]);
});

it('no step runs in a reduce task if bad rows are skipped', () => {
  expect(outline(joinAndRank, { onError: 'skip' })).toEqual([
    'a>1 + b | 1-join | scratch',
    '1-join>4 | 2-top | scratch',
    '2-top>6 | 3-write | top-20260102T030000Z',
  ]);
});

it('rows that two steps take are computed once, and steps without an output never', () => {
  const stages = outline(({ read }) => {
    const rows = read({ files: 'a' }).map(same);
    rows.distinct();
    rows.write({ folder: 'all' });
    rows
      .union(read({ files: 'b' }))
      .filter(same)
      .distinct()
      .write({ folder: 'different' });
  });
  expect(stages).toEqual(['a>1 | 1-map | scratch', '1-map | 2-write | all', '1-map>6 + b>6 | 3-distinct | different']);
});

it('a collection is written only after its shuffle has succeeded', () => {
  expect(outline(({ read }) => read({ files: 'a' }).distinct().map(same).write({ collection: 'c' }))).toEqual([
    'a | 1-distinct>2 | scratch',
    '1-distinct | 2-write | c',
  ]);
});

it('only files that go straight into a query, without types, may be passed on unread', () => {
  const [stage] = plan(({ read, sql }) => {
    const [a, b, c] = [
      read({ files: 'a' }),
      read({ files: 'b' }).filter(same),
      read({ files: 'c', columns: { n: 'integer' } }),
    ];
    sql({ a, b, c }, 'FROM a').write({ folder: 'out' });
  });
  expect(Object.values(stage!.settings.inputs!).map((input) => input.passesParquet)).toEqual([
    true,
    undefined,
    undefined,
  ]);
});

it('the settings of a stage have format 2', () => {
  const [first] = plan(joinAndRank);
  const sample =
    '{"graph":"vQH-Oo8CMKfgotqf","timeMs":0,"feeds":{"input1":{"steps":[1],"side":0,"read":0},"input2":{"steps":[],"side":1,"read":2}},"steps":[4],"shuffle":3}';
  expect(parseSettings(JSON.stringify(first!.settings)).stage).toEqual({
    format: 2,
    ...(JSON.parse(sample) as object),
  });
});

const rounds =
  (count: number): Build =>
  ({ read }) => {
    let rows = read({ files: 'a' });
    for (let round = 0; round < count; round++) rows = rows.distinct();
    rows.write({ folder: 'out' });
  };

it('a pipeline may have 100 stages', () => {
  expect(plan(rounds(100))).toHaveLength(100);
  expect(() => plan(rounds(101))).toThrow('needs 101 stages, more than 100');
  expect(() => plan(rounds(Infinity))).toThrow('at most 2000 steps');
});

it('a pipeline may rewrite a collection that it has read before', () => {
  expect(plan(({ read }) => read({ collection: 'c' }).write({ collection: 'c' }))).toHaveLength(1);
});

it.each<[string, Build]>([
  ['has no output', ({ read }) => void read({ files: 'a' })],
  ['has a cycle: it reads out,', ({ read }) => read({ files: ['a', './out/*.jsonl'] }).write({ folder: 'out' })],
  [
    'has a cycle: it reads c,',
    ({ read }) => {
      read({ files: 'a' }).write({ collection: 'c' });
      read({ collection: 'c' }).write({ folder: 'out' });
    },
  ],
  [
    'has a cycle: it reads k/,',
    ({ read }) => {
      read({ store: 'a/' }).write({ store: 'k/' });
      read({ store: 'k/1' }).write({ folder: 'out' });
    },
  ],
  [
    'two outputs are in the folder out',
    ({ read }) => ['out', 'out/more'].forEach((folder) => read({ files: 'a' }).write({ folder })),
  ],
  [
    'takes 33 inputs',
    ({ read }) =>
      read({ files: 'a' })
        .union(...Array.from({ length: 32 }, () => read({ files: 'b' })))
        .write({ folder: 'out' }),
  ],
  [
    'needs the columns of these rows',
    ({ read }) => read({ files: 'a' }).write({ folder: 'out', format: 'csv' } as never),
  ],
  ['input.columns.id must be', ({ read }) => void read({ files: 'a', columns: { id: 'int' } as never })],
  ['map cannot be async', ({ read }) => void read({ files: 'a' }).map(async () => 1)],
  [
    'must be rows, not groups',
    ({ read }) => void read({ files: 'a' }).union(read({ files: 'b' }).groupBy(same) as never),
  ],
  [
    'the field half of aggregate must be',
    ({ read }) => void read({ files: 'a' }).aggregate(({ count }) => ({ half: (count() as number) / 2 }) as never),
  ],
])('a wrong pipeline is refused: %s', (message, build) => {
  expect(() => plan(build)).toThrow(message);
});
