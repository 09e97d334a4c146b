import { checkTimestamp, type ShardLead } from '@synod/messages';
import { decodeStep, Layout, runStep } from '@synod/records';
import { SynodError } from '@synod/runtime';
import type { NodeRequest } from '../declaration';
import { NodeView } from './node-view';

export const query: NodeRequest<'query'> = {
  callers: ['store-user', 'txn-coordinator', 'storage-shard'],
  // Between its slices, a step holds one batch of records and its results.
  cost: { lane: 'long', bytes: 128 << 10 },
  async runAtNode(node, request, work) {
    const host = node.hostOf(request.shard);
    host.checkHasSpan();
    checkTimestamp(request.readTs, 'readTs');
    const layout = new Layout(request.collection);
    const step = decodeStep(layout, request.step);
    const leads: ShardLead[] | undefined = request.attested && [];
    try {
      return { kind: 'queried', result: await runStep(new NodeView(node, request, work, leads), layout, step), leads };
    } catch (error) {
      const isAboutRows =
        error instanceof SynodError && (error.kind === 'corrupt' || error.kind === 'invalid-argument');
      if (!isAboutRows || !leads?.length) throw error;
      // No attester confirms an error, and the rows of a deposed leader may be outdated.
      return { kind: 'queried', result: await runStep(new NodeView(node, request, work, undefined), layout, step) };
    }
  },
};
