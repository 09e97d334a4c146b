import { cacheScale } from '@synod/service-kit';
import { DEFAULT_PORT_BASE, DEFAULT_SHAPE, fixedPorts, planCluster } from './cluster-plan';
import { withMemoryShare } from './node-environment';
import { CONSENSUS_NODE_FLAGS, nodeFlagsOf } from './node-flags';

it('the nodes of a local cluster get smaller young generations only on a small machine', () => {
  const plan = planCluster(DEFAULT_SHAPE, fixedPorts(DEFAULT_PORT_BASE));
  const flagsIn = (size: string): string[] =>
    nodeFlagsOf('consensus', cacheScale('consensus', withMemoryShare({ SYNOD_MEMORY_MB: size }, plan, 'consensus')));
  expect(flagsIn('16384')).toEqual(CONSENSUS_NODE_FLAGS);
  expect(flagsIn('3072')).toEqual(expect.arrayContaining(['--max-semi-space-size=8', '--min-semi-space-size=8']));
});
