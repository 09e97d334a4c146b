import type { StageName } from '../chapters/tour';
import type { Stage } from '../engine/stage';

/** Creates a stage. Each stage is loaded on demand, so that the first chapter need not wait for the code of the whole cluster. */
export async function openStage(name: StageName, seed: number): Promise<Stage> {
  switch (name) {
    case 'paxos':
    case 'paxos-without-leader':
      return new (await import('./paxos-stage.js')).PaxosStage(seed, name === 'paxos' ? ['n1'] : ['n1', 'n3']);
    case 'bank':
    case 'shards':
    case 'split':
    case 'cluster':
      return new (await import('./cluster-stage.js')).ClusterStage(seed, name);
    case 'textbook-bank':
      return new (await import('./textbook-stage.js')).TextbookStage(seed);
    case 'ring':
      return new (await import('./ring-stage.js')).RingStage(seed);
    case 'word-count':
      return new (await import('./word-count-stage.js')).WordCountStage(seed);
  }
}
