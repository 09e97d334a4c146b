import { mkdirSync, writeFileSync } from 'node:fs';
import { type Span, traceContext } from '@synod/runtime';
import { tellStory } from '@synod/tracing';
import { type BenchMaster, MasterBench, SECOND_US } from '../testing/master-bench';

let bench: MasterBench;
let first: BenchMaster;

beforeEach(async () => {
  bench = new MasterBench();
  first = await bench.addMaster('master1');
});
afterEach(() => bench.close());

function submitTraced(): Promise<string> {
  const call = first.tracer.resume(traceContext(undefined, 't'), 'SubmitJob', {}, 'server') as Span;
  return call.during(() => first.submit());
}

const told = ({ tracer }: BenchMaster): string[] =>
  tellStory([{ node: 'master', ...tracer.book.stepsOf('t') }]).steps.map(({ text }) => text);

it('the story of a job has its splits, an attempt for each task, and its commit', async () => {
  const id = await submitTraced();
  const worker = await bench.addWorker('w1');
  await first.runToEnd(id, () => worker.finish());
  await bench.time.advance(SECOND_US);
  expect(told(first).filter((text) => /^(divides|assigns|commits)/.test(text))).toEqual([
    'divides 24 bytes of input into 3 splits, one for each map task, whose output has 2 partitions',
    ...[0, 1, 2].map((index) => `assigns map task ${index} to w1`),
    ...[0, 1].map((index) => `assigns reduce task ${index} to w1`),
    'commits the output',
  ]);
  expect(first.tracer.isTracing).toBe(false);
});

it('the story of a job has the attempts that a dead worker took along', async () => {
  const id = await submitTraced();
  const dying = await bench.addWorker('w1');
  dying.dead = true;
  dying.disconnect();
  await bench.time.advance(10 * SECOND_US);
  const worker = await bench.addWorker('w2');
  await first.runToEnd(id, () => worker.finish());
  expect(told(first).filter((text) => text.includes('map task 0 '))).toEqual([
    'assigns map task 0 to w1, and gives the attempt up as lost',
    'assigns map task 0 to w2',
  ]);
});

it('the story of a job whose output is taken meanwhile has the failed commit', async () => {
  const id = await submitTraced();
  const worker = await bench.addWorker('w1');
  await bench.until(() => worker.orders.length > 0);
  mkdirSync(bench.at('out'));
  writeFileSync(bench.at('out/other'), '');
  await first.runToEnd(id, () => worker.finish());
  expect(told(first)).toContainEqual(expect.stringMatching(/^commits the output, and fails: [a-z-]+$/));
});

it('the next master goes on with the story', async () => {
  const id = await submitTraced();
  await first.kill();
  const second = await bench.addMaster('master1');
  const worker = await bench.addWorker('w1');
  await second.runToEnd(id, () => worker.finish());
  expect(told(first)).toContainEqual(expect.stringMatching(/^runs job .*, until it stops leading the masters$/));
  expect(told(second)).toContain('commits the output');
  expect(first.tracer.isTracing).toBe(false);
});

it('a job without a trace id has no spans', async () => {
  await first.submit();
  await bench.addWorker('w1');
  expect(first.tracer.isTracing).toBe(false);
});
