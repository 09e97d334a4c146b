import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { serviceDefinition } from '@synod/messages';
import type { AnyService } from '../server/server-engine';
import { loadedService, protosFolder } from './loaded-service';

const shapeOf = (service: AnyService): unknown =>
  Object.entries(service).map(([name, method]) => [name, method.path, method.requestStream, method.responseStream]);

it.each([
  'synod.txn.v1.TransactionCoordinator',
  'synod.mapreduce.v1.MapReduce',
  'synod.mapreduce.v1.Master',
  'synod.mapreduce.v1.Shuffle',
  'synod.node.v1.Node',
] as const)('proto-loader finds the same methods of %s as the generated code has', (name) => {
  expect(shapeOf(loadedService(name))).toEqual(shapeOf(serviceDefinition(name)));
});

it('a handler gets the same request from proto-loader as from the generated code', () => {
  const { SubmitJob } = serviceDefinition('synod.mapreduce.v1.MapReduce');
  const spec = { builtIn: 'BUILT_IN_PROGRAM_INDEX', store: {}, splitBytes: '18446744073709551615' } as const;
  const bytes = SubmitJob.requestSerialize({ requestId: 'é', spec });
  const loaded = loadedService('synod.mapreduce.v1.MapReduce')['SubmitJob']?.requestDeserialize(bytes);
  expect(loaded).toMatchObject({ spec: { ...spec, program: 'builtIn', input: 'store', storeOutput: null } });
  expect(loaded).toStrictEqual(SubmitJob.requestDeserialize(bytes));
});

it('a program uses the nearest protos above it, and names the place if there are none', () => {
  const root = mkdtempSync(path.join(tmpdir(), 'synod-protos-'));
  const program = path.join(root, 'programs/cli');
  try {
    expect(() => protosFolder(program)).toThrow(`there is no folder protos in or above ${program};`);
    for (const folder of [root, program]) {
      mkdirSync(path.join(folder, 'protos/synod'), { recursive: true });
      expect(protosFolder(program)).toBe(path.join(folder, 'protos'));
    }
  } finally {
    rmSync(root, { recursive: true });
  }
});
