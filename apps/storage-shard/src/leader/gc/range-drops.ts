import type { AnswerTo, RequestOf } from '@synod/messages';
import { type Clock, type Probes, SynodError } from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';
import { lockWithin } from '../../state/drop-range';
import type { ShardStateMachine } from '../../state/shard-state-machine';
import { hasSplit } from '../../state/splits/ownership';
import type { Gate } from '../gate/gate';
import type { ShardHostOptions } from '../options';
import type { WritePipeline } from '../pipeline/write-pipeline';

/** Drops ranges at the shard's leader. `state/drop-range.ts` has the outline. */
export class RangeDrops {
  constructor(
    private readonly shard: ShardId,
    private readonly state: Pick<ShardStateMachine, 'locks'>,
    private readonly pipeline: WritePipeline,
    private readonly gate: Gate,
    private readonly options: ShardHostOptions,
    private readonly ports: { readonly clock: Clock; readonly probes: Probes },
  ) {}

  /** @throws {SynodError} `outcome-unknown` if the drop may take effect; `unavailable` if transactions keep the range locked */
  async drop(request: RequestOf<'drop-range'>): Promise<AnswerTo<'drop-range'>> {
    const { start, end, upTo, epochs } = request;
    const { clock, probes } = this.ports;
    const giveUpUs = clock.monotonicUs() + this.options.lockWaitUs;
    do {
      const result = await this.pipeline.submit({
        keys: [],
        latchesAllKeys: true,
        timestampCount: 1,
        bytes: start.length + end.length,
        stamp(ts) {
          // A late copy of such a drop would delete keys that were written after its answer.
          if (upTo >= ts) throw new SynodError('invalid-argument', 'upTo lies in the future; take it from the oracle');
          return { kind: 'drop-range', start, end, upTo, ts, epoch: epochs?.[0] ?? 0 };
        },
      });
      if (result.kind === 'range-dropped') return result;
      if (result.kind === 'moved') throw hasSplit(this.shard);
      probes.sometimes('drop-met-lock');
      // A drop holds no locks, so its wait cannot cause a deadlock.
      for (let lock; (lock = lockWithin(this.state.locks, request)) !== undefined && clock.monotonicUs() < giveUpUs;)
        await this.gate.waits.wait(lock);
    } while (clock.monotonicUs() < giveUpUs);
    throw new SynodError('unavailable', `transactions hold keys of the range at shard ${this.shard}; try again`);
  }
}
