import { execFileSync } from 'node:child_process';
import { appendFileSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { digestOf, filesOf } from './code-state.mjs';
import { Ledger } from './ledger.mjs';
import { optionsOf } from './options.mjs';
import { selects, type Step, stepsOf } from './parts.mjs';
import { entryOf, stillToRun } from './results.mjs';
import { runRounds } from './rounds.mjs';

let folder: string;
beforeEach(() => void (folder = mkdtempSync(path.join(tmpdir(), 'synod-campaign-'))));
afterEach(() => rmSync(folder, { recursive: true }));

type Scripted = Step & { seconds: number; succeeded: boolean; output: string };

function step(name: string, script: Partial<Scripted> = {}): Scripted {
  const [part = '', subject = ''] = name.split(/[: ]/);
  return { name, part, subject, command: ['true'], replay: name, seconds: 10, succeeded: true, output: '', ...script };
}

/** Runs scripted steps on a counted clock. Returns the steps that were running after each start. */
async function campaign(steps: Scripted[], { seconds = Infinity, rounds = 1, lanes = 1 } = {}) {
  const ledger = new Ledger(folder);
  const running = new Set<string>();
  const starts: string[] = [];
  let left = seconds;
  const run = async (started: Step, round: number) => {
    const script = started as Scripted;
    starts.push([...running.add(script.name)].join(' + '));
    await new Promise(setImmediate);
    const stopped = script.seconds > left;
    const took = Math.min(script.seconds, left);
    left -= took;
    running.delete(script.name);
    const result = { ...script, stage: script.part, seconds: took, succeeded: script.succeeded && !stopped };
    ledger.add(entryOf(script, result, { round, stopped }));
  };
  await runRounds({ ledger, rounds, lanes, run, stepsOf: () => steps, secondsLeft: () => left });
  return starts;
}

const outcomes = () => new Ledger(folder).entries().map(({ outcome }) => outcome);

it('a campaign goes on where the last one stopped, and names what is left', async () => {
  const steps = [step('e2e:a'), step('e2e:b'), step('e2e:c')];
  await campaign(steps, { seconds: 15 });
  expect(outcomes()).toEqual(['passed', 'stopped']);
  expect(stillToRun(steps, new Ledger(folder))).toContain('  e2e: 2 of 3 steps: b c');
  expect(await campaign(steps)).toEqual(['e2e:b', 'e2e:c']);
  expect(stillToRun(steps, new Ledger(folder))).toEqual(['every step has run on this code']);
});

it('a step that is too long for the time does not use up the next campaign too', async () => {
  const steps = [step('e2e:long', { seconds: 100 }), step('e2e:b')];
  expect(await campaign(steps, { seconds: 30 })).toEqual(['e2e:long']);
  expect(await campaign(steps, { seconds: 30 })).toEqual(['e2e:b']);
  expect(await campaign(steps, { seconds: 200 })).toEqual(['e2e:long']);
});

it('a failed step gets no second try', async () => {
  await campaign([step('e2e:a', { succeeded: false })]);
  expect(await campaign([step('e2e:a')])).toEqual([]);
  expect(outcomes()).toEqual(['failed']);
});

it('a seed that fails before the time ends is a failure', async () => {
  await campaign([step('simulation:store', { output: 'seed 7 FAILED: no-phantoms\n' })], { seconds: 5 });
  expect(outcomes()).toEqual(['failed']);
});

it('a step that lacks its tool runs once in each campaign', async () => {
  const steps = [step('storm:cluster', { succeeded: false, output: 'not run: storm (needs root)\n' })];
  expect(await campaign(steps, { rounds: 5 })).toHaveLength(1);
  expect(await campaign(steps, { rounds: 5 })).toHaveLength(1);
  expect(outcomes()).toEqual(['incomplete']);
});

it('time that is left goes to further rounds', async () => {
  await campaign([step('fuzz:a')], { seconds: 35, rounds: Infinity });
  expect(new Ledger(folder).entries().map(({ round }) => round)).toEqual([1, 2, 3]);
});

it('the part that has had the least time goes next', async () => {
  const steps = [step('e2e:a', { seconds: 15 }), ...['e2e:b', 'fuzz:a', 'fuzz:b', 'fuzz:c'].map((name) => step(name))];
  expect(await campaign(steps)).toEqual(['e2e:a', 'fuzz:a', 'fuzz:b', 'e2e:b', 'fuzz:c']);
});

it('steps share the machine, except with a storm', async () => {
  const steps = [step('e2e:a'), step('e2e:b'), step('e2e:c'), step('storm:cluster', { alone: true })];
  expect(await campaign(steps, { lanes: 2 })).toEqual(['e2e:a', 'e2e:a + e2e:b', 'storm:cluster', 'e2e:c']);
});

it('the steps of one area run one after the other', async () => {
  const steps = [step('simulation:a 1'), step('simulation:a 2')];
  expect(await campaign(steps, { lanes: 2 })).toEqual(['simulation:a 1', 'simulation:a 2']);
});

it('a ledger keeps its seed and its results after a crash within a line', async () => {
  const { seed } = new Ledger(folder);
  await campaign([step('e2e:a')]);
  appendFileSync(path.join(folder, 'ledger.jsonl'), '\n{"name":"e2e:b","ou');
  expect(await campaign([step('e2e:a'), step('e2e:b')])).toEqual(['e2e:b']);
  expect([new Ledger(folder).seed, outcomes()]).toEqual([seed, ['passed', 'passed']]);
});

it('the state of the code changes with the content of files alone', () => {
  const state = () => digestOf(folder, filesOf(folder));
  execFileSync('git', ['init', '--quiet', folder]);
  for (const file of ['a', 'b']) writeFileSync(path.join(folder, file), '1');
  const first = state();
  execFileSync('git', ['add', 'a'], { cwd: folder });
  expect(state()).toBe(first);
  writeFileSync(path.join(folder, 'b'), '2');
  expect(state()).not.toBe(first);
});

it('the steps of an area cover its seeds once', () => {
  const round = { number: 1, seed: 500, specs: [], propertySpecs: [], stormOptions: [], folder };
  const steps = stepsOf({
    ...round,
    areas: [
      ['store', 100],
      ['jobs', 20],
    ],
  });
  const seeds = steps
    .filter((each) => selects('simulation:store', each))
    .map(({ replay }) => replay.match(/\d+/g)?.map(Number) ?? [])
    .flatMap(([first = 0, length = 0]) => Array.from({ length }, (_, index) => first + index));
  expect(seeds).toEqual(Array.from({ length: 100 }, (_, index) => 500 + index));
  expect(new Set(steps.map(({ name }) => name)).size).toBe(steps.length);
});

it('a storm with options is one storm of that length', () => {
  expect(optionsOf('storm --minutes 60 --seed 1 --splits'.split(' ')).singleStorm).toEqual([
    '--minutes=60',
    '--seed=1',
    '--splits',
  ]);
  expect(optionsOf('storm e2e --minutes 60'.split(' '))).toMatchObject({ singleStorm: undefined, minutes: 60 });
});

it.each(['--minutes=ten', '--minutes=', '--minutes=99999', '--rounds=0', '--seed=1', '--hours=1'])(
  'the option %s is refused by its name',
  (option) => expect(() => optionsOf(['e2e', option])).toThrow(option.split('=')[0]),
);
