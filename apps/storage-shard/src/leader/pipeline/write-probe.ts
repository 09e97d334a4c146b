import { callWithin, type Clock, SynodError, type Timers, waitFor } from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';
import type { ShardCommand } from '../../state/commands';
import type { ShardStateMachine } from '../../state/shard-state-machine';
import type { Leadership } from '../leadership';
import type { TimestampSource } from '../ports';
import { oracleBehind, type WritePipeline } from './write-pipeline';

/** Time after which the caller learns which step hangs. The probe itself goes on. */
const ANSWER_US = 2_000_000;
/** Collection of no garbage. It has no timestamp, so an idle shard stays idle. */
const NO_CHANGE: ShardCommand = { kind: 'collect', versions: [], txns: [], sessionExpiryTs: 0n };

export interface WriteProbeParts {
  readonly shard: ShardId;
  readonly timestamps: TimestampSource;
  readonly ports: { readonly clock: Clock; readonly timers: Timers };
}

/** Finds out whether a shard can write, for `synod status --check`. Takes a timestamp, and logs a command that changes no key. */
export class WriteProbe {
  /** Probe in progress. Callers share it, because every user may ask for one, and must not be able to fill the log. */
  private running: Promise<unknown> | undefined;
  private awaited = '';

  constructor(
    private readonly state: Pick<ShardStateMachine, 'highestTs'>,
    private readonly leadership: Leadership,
    private readonly pipeline: WritePipeline,
    private readonly parts: WriteProbeParts,
  ) {}

  /** @throws {SynodError} `unavailable` with the reason `time-limit`, which names the step that hangs; otherwise the error that a write would meet */
  async run(): Promise<void> {
    const { shard, ports } = this.parts;
    this.leadership.current();
    const probe = (this.running ??= this.write().finally(() => (this.running = undefined)));
    await waitFor(ports, callWithin(ports.clock, ANSWER_US), probe, 'a write').catch((error: unknown) => {
      if (this.running !== probe) throw error;
      throw new SynodError('unavailable', `the leader of shard ${shard} waits for ${this.awaited}`, {
        reason: 'time-limit',
      });
    });
  }

  private async write(): Promise<unknown> {
    const { highestTs } = this.state;
    this.awaited = 'a timestamp';
    if ((await this.parts.timestamps.next(1)) <= highestTs) throw oracleBehind(highestTs);
    this.awaited = 'a majority of the replicas to store a write';
    return this.pipeline.append(NO_CHANGE, 0);
  }
}
