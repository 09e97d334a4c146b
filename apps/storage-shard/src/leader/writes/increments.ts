// The leader computes the increment of a record, and logs an ordinary conditional write. So apply never decodes a record.
//
//   1. plan    adds to the record as the increments in flight will leave it, and so waits for none of them    increment-planner.ts
//   2. stamp   makes each write check the timestamp of the increment before it                                  planned-increment.ts
//   3. apply   refuses a write whose guess was wrong, and stores all results in the client's session
//   4. answer  has the record. The answer to a repeat has only the stored result, and the client reads the record at its timestamp.
//
// Invariant `one-effect-per-sequence`: two copies of a batch may get different plans. So every refusal is logged too, and only the copy that
// is applied first counts.
import {
  type AnswerTo,
  checkedKeysOf,
  mutationBytes,
  type MutationResult,
  type RequestOf,
  writesOf,
} from '@synod/messages';
import type { Probes } from '@synod/runtime';
import type { Key, Timestamp } from '@synod/two-phase-commit';
import type { ShardCommand } from '../../state/commands';
import { keyText } from '../../state/rows/key-text';
import type { Session } from '../../state/rows/sessions';
import type { ShardStateMachine } from '../../state/shard-state-machine';
import { hasSplit } from '../../state/splits/ownership';
import type { Gate } from '../gate/gate';
import type { GuardedRows } from '../gate/guarded-rows';
import type { WriteFlow } from '../pipeline/write-flow';
import type { WritePipeline } from '../pipeline/write-pipeline';
import type { DueKeys } from './due-keys';
import { IncrementPlanner, type ParsedIncrement, parseIncrement } from './increment-planner';
import { sessionError, type ShardMutations } from './mutations';
import { handBack, NO_VERSION, type PlannedIncrement, resultOf, stamped } from './planned-increment';

type Request = RequestOf<'increment'>;
type Answer = AnswerTo<'increment'>;

/** Handles batches of increments of records on the shard's leader. */
export class ShardIncrements {
  private readonly planner: IncrementPlanner;
  /** Batches in progress. Clients repeat a slow batch, and the plans of a second copy would spoil those that build on them. */
  private readonly running = new Map<string, Promise<Answer>>();

  constructor(
    private readonly state: Omit<ShardStateMachine, 'rows'>,
    private readonly parts: {
      readonly rows: GuardedRows;
      readonly due: DueKeys;
      readonly gate: Gate;
      readonly pipeline: WritePipeline;
      readonly flow: WriteFlow;
      readonly mutations: ShardMutations;
    },
    private readonly ports: { readonly probes: Probes },
  ) {
    this.planner = new IncrementPlanner(state, parts.rows, parts.due);
  }

  /** @throws {SynodError} `outcome-unknown` if the batch may take effect; `failed-precondition` if its session has expired */
  increment(request: Request): Promise<Answer> {
    const name = `${request.owner}/${request.session}/${request.sequence}`;
    const answer = this.running.get(name) ?? this.waitAndRun(request).finally(() => this.running.delete(name));
    this.running.set(name, answer);
    return answer;
  }

  private async waitAndRun(request: Request): Promise<Answer> {
    const { gate } = this.parts;
    const increments = request.increments.map(parseIncrement);
    if (!request.wait) return this.run(request, increments);
    const { written, checked } = keysOf(this.planner.plan(increments));
    return gate.afterClaimsAndLocks(written, async () => {
      await gate.awaitIntents(checked, gate.newestIntentTs(checked));
      await gate.awaitLatches(checked);
      return this.run(request, increments);
    });
  }

  private async run(request: Request, increments: readonly ParsedIncrement[]): Promise<Answer> {
    const isNew = (this.sessionOf(request)?.sequence ?? -1) < request.sequence;
    const planned = isNew ? await this.log(request, this.planner.plan(increments)) : undefined;
    // After a split, the plan of a late copy may name fewer keys, and so still run here. The session must store this refusal too.
    const answer = planned ?? (await this.log(request, increments.map(handBack)));
    if (answer === undefined) throw hasSplit(request.shard);
    return answer;
  }

  /** Returns undefined if nothing has run, because a split has taken a key of the first plan. */
  private async log(request: Request, plans: readonly PlannedIncrement[]): Promise<Answer | undefined> {
    const { flow, pipeline, mutations } = this.parts;
    const keys = keysOf(plans).written;
    const bytes = plans.reduce(
      (sum, { write, before }) => sum + Math.max(mutationBytes(write), before?.value.length ?? 0),
      0,
    );
    let ownTs = 0n;
    let ownResults: readonly MutationResult[] | undefined;
    const stamp = (firstTs: Timestamp): ShardCommand => {
      ownTs = firstTs;
      // If the oracle has gone back, the timestamp may be the version of another write.
      const isFresh = firstTs > this.state.highestTs;
      const writes = plans.map((plan, at) => stamped(plan, isFresh ? firstTs + BigInt(at) : NO_VERSION));
      return mutations.commandOf({ ...request, mutations: writes }, keys, firstTs);
    };
    this.planner.begin(plans);
    try {
      const result = await flow.admit(bytes, () =>
        pipeline.submit({ keys, timestampCount: plans.length, bytes, stamp }),
      );
      if (result.kind === 'moved') return undefined;
      if (result.kind === 'session-refused') {
        if (result.refusal !== 'other-content') throw sessionError(result.refusal, request);
        return this.answerRepeat(request);
      }
      if (result.kind !== 'mutated') throw new Error(`an increment was answered as ${result.kind}`);
      if (result.firstTs !== ownTs) return this.answerRepeat(request);
      ownResults = result.results;
      return answerOf(result, plans);
    } finally {
      this.planner.end(plans, ownResults);
    }
  }

  private answerRepeat(request: Request): Answer {
    const session = this.sessionOf(request);
    if (session?.sequence !== request.sequence) throw sessionError('superseded', request);
    this.ports.probes.sometimes('increment-repeated');
    return answerOf(session, []);
  }

  private sessionOf({ session: id, owner }: Request): Session | undefined {
    return this.state.sessions.get({ id, owner });
  }
}

function answerOf(
  { firstTs, results }: Pick<Session, 'firstTs' | 'results'>,
  plans: readonly PlannedIncrement[],
): Answer {
  return {
    kind: 'incremented',
    firstTs,
    results: results.map((result, at) => resultOf(result, firstTs + BigInt(at), plans[at])),
  };
}

function keysOf(plans: readonly PlannedIncrement[]): { readonly written: Key[]; readonly checked: Key[] } {
  const writes = plans.map(({ write }) => write);
  return { written: writesOf(writes).map(({ key }) => keyText(key)), checked: checkedKeysOf(writes).map(keyText) };
}
