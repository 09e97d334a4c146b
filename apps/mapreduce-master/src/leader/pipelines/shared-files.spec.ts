import { DEFAULT_SETTINGS } from '@synod/engine';
import { type Graph, stageJobOf } from '../../pipeline';
import type { FoundInput } from '../../planning/job-plan';
import { SharedFiles } from './shared-files';

const stages = ['/shared', '/shared', '/own'].map((glob, at) => ({
  name: `s${at}`,
  inputs: { in: { kind: 'files', glob } },
  settings: { ...DEFAULT_SETTINGS, inputs: { in: {} } },
}));
const GRAPH = { pipeline: 'report-1', spec: { stages }, stages, scratch: '/scratch' } as unknown as Graph;
/** Frozen sample of format 1. */
const SAMPLE = [
  'shared-files1/report-1/TB-x3s1vdBw8CpszFTFxTeDCjGYTaqPM4iIy25mb9UA',
  '1iOd30RIcJ1AzTEkn4y2k0_Ujs8JIB9Edk-KQlPTZQA',
] as const;

function check(files: SharedFiles, stage: number, stamp: string): void {
  const found = { files: [{ document: Buffer.from('a.csv'), stamp }] };
  files.check(GRAPH, stageJobOf(GRAPH, stage), [{ found } as unknown as FoundInput]);
}

it('each input gets one digest, which equals the frozen sample', () => {
  const journal = { put: jest.fn(), erase: jest.fn() };
  const files = new SharedFiles(journal, new Map());
  for (const stage of [0, 1, 2]) check(files, stage, '8 1');
  expect(journal.put.mock.calls).toEqual([SAMPLE, [expect.any(String), SAMPLE[1]]]);
});

it('a stage is compared with the digest that an earlier master has stored', () => {
  const files = new SharedFiles({ put: jest.fn(), erase: jest.fn() }, new Map([SAMPLE]));
  expect(() => check(files, 1, '8 2')).toThrow('the files of /shared have changed');
  check(files, 1, '8 1');
});
