import { type AnswerTo, checkTimestamp, type RequestOf } from '@synod/messages';
import { decodeStep, Layout, type RemoteStep, runBatch, runStep } from '@synod/records';
import { type Demand, SynodError, type Work } from '@synod/runtime';
import { AccountedStep } from '../accounts/accounted-step';
import { ChosenSnapshot, NeedsOracle, Outdated, type Overlap } from '../../leader/reads/chosen-snapshot';
import { type Arrival, arrive, StepReads } from '../../leader/reads/step-reads';
import { keyText } from '../../state/rows/key-text';
import { later } from '../../state/rows/timestamps';
import type { NodeRequest, RequestNode } from '../declaration';
import { LedShards } from '../queries/led-shards';
import { NodeView, type StepScope } from '../queries/node-view';

type Result = Pick<AnswerTo<'query'>, 'result' | 'readTs' | 'leads'>;

/** Answer to a step without a timestamp, if the leader cannot choose one. */
const NEEDS_TIMESTAMP: Result = { result: Buffer.alloc(0) };
/** Number of snapshots that a leader chooses for one step. Each earlier transaction could spoil one. */
const CHOICES_MAX = 3;
/**
 * Between its slices, a step holds one batch of records and its results. A batch for another node takes the lane of reads: steps wait for
 * it, and could otherwise fill the lanes of all nodes.
 */
const STEP: Demand = { lane: 'long', bytes: 128 << 10 };

export const query: NodeRequest<'query'> = {
  callers: ['store-user', 'txn-coordinator', 'storage-shard'],
  cost: ({ batch }) => (batch === undefined ? STEP : { lane: 'read', bytes: STEP.bytes + batch.length }),
  runAtNode: answer,
};

async function answer(node: RequestNode, request: RequestOf<'query'>, work: Work): Promise<AnswerTo<'query'>> {
  const { shard } = request;
  const host = node.hostOf(shard);
  checkTimestamp(request.readTs, 'readTs');
  const layout = new Layout(request.collection);
  const step = decodeStep(layout, request.step);
  const record = new AccountedStep(layout, step.spent, () => work.times?.() ?? { timeUs: 0, cpuUs: 0 });
  node.accounts.steps.set(work, record);
  const arrival = await arrive(host, request.attested);
  const scope = { node, host, layout, work, record, hidesOverdue: request.hidesOverdue };
  try {
    const { result, readTs, leads } = await (request.batch !== undefined
      ? examineBatch(request, request.batch, scope, arrival, step)
      : request.newest
        ? runOnNewest(request.readTs, scope, arrival, step)
        : runAt(request.readTs, scope, arrival, step));
    const own = arrival.lead && [{ shard, ...arrival.lead }];
    return { kind: 'queried', result, readTs, leads: leads === undefined ? own : [...(own ?? []), ...leads] };
  } catch (error) {
    const isAboutRows = error instanceof SynodError && (error.kind === 'corrupt' || error.kind === 'invalid-argument');
    if (!isAboutRows || request.attested === undefined) throw error;
    // No attester confirms an error, and the rows of a deposed leader may be outdated.
    return answer(node, { ...request, attested: undefined }, work);
  }
}

async function runAt(readTs: bigint, scope: StepScope, { term, latches }: Arrival, step: RemoteStep): Promise<Result> {
  const reads = new StepReads(scope.host, term, readTs, latches);
  if (step.goal.positions !== undefined) await reads.awaitLatches((keys) => overlapWith(scope.layout)(keys).length > 0);
  const view = new NodeView(scope, new LedShards(scope, reads));
  return { result: await runStep(view, scope.layout, step, scope.record) };
}

async function examineBatch(
  { readTs, attested, otherShards }: RequestOf<'query'>,
  batch: Buffer,
  scope: StepScope,
  { term, latches }: Arrival,
  step: RemoteStep,
): Promise<Result> {
  const shards = new LedShards(scope, new StepReads(scope.host, term, readTs, latches), attested && otherShards);
  const result = await runBatch(new NodeView(scope, shards), scope.layout, step, batch, scope.record);
  return { result, leads: shards.leads };
}

/**
 * Runs a step on a snapshot that is chosen when the step has its slice. So the step never falls behind the writers while it waits.
 * @param floorTs timestamp that was issued before the request, or 0. An index that rarely changes would choose one below most records.
 */
async function runOnNewest(floorTs: bigint, scope: StepScope, arrival: Arrival, step: RemoteStep): Promise<Result> {
  const { host, layout, work } = scope;
  const snapshot = new ChosenSnapshot(host, arrival);
  const inCollection = overlapWith(layout);
  // A count, a total or a skip would mostly meet a batch only after much work.
  if (step.goal.output !== 'records' || step.goal.positions !== undefined) await snapshot.awaitBatches(inCollection);
  if (host.expiry.due.mayBeOverdue()) await host.expiry.learnEarliest();
  for (let choices = 0; choices < CHOICES_MAX; choices++) {
    await work.slice();
    const { ownership, dispute } = host.stateMachine;
    const hasSplit = !ownership.ownsCollection(layout.prefix);
    if (!host.parts.owns(layout.prefix) || (hasSplit && floorTs === 0n)) break;
    // Only the oracle's time may hide an expired record.
    if (dispute !== undefined || host.expiry.due.mayBeOverdue()) break;
    const readTs = later(snapshot.choose(), floorTs);
    try {
      const view = new NodeView(scope, new LedShards(scope, new StepReads(host, arrival.term, readTs, [])), snapshot);
      const result = await runStep(view, layout, step, scope.record);
      // Further steps would not notice an earlier write, or a newer one at another shard.
      return hasSplit || snapshot.misses(inCollection) ? { result } : { result, readTs };
    } catch (error) {
      if (error instanceof NeedsOracle) break;
      if (!(error instanceof Outdated)) throw error;
    }
  }
  return NEEDS_TIMESTAMP;
}

/** Returns a function that finds one key of a collection among written keys. */
function overlapWith(layout: Layout): Overlap {
  return (keys) => {
    const prefix = keyText(layout.prefix);
    for (const key of keys) if (key.startsWith(prefix)) return [key];
    return [];
  };
}
