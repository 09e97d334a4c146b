import { type Random, SynodError, type Timers } from '@synod/runtime';
import { type Incarnation, ProcessGone, type World } from '@synod/simulation';
import type { ConsensusNode } from '../../../../apps/consensus/src/node';
import type { CoordinationClient } from '../workload/workload';
import type { Machine } from './machine';

/** Client-side timeout of a call. It is longer than the timeout that a member uses for its own requests to the leader. */
const PATIENCE_US = 12_000_000;
/** Interval at which a waiting client checks its connection. */
const LOOK_US = 500_000;
/** Maximum delay of a message to or from a member. */
const WAY_US_MAX = 3_000;

/** Error kind reported to a client when no reply arrives. */
type Lost = 'unavailable' | 'outcome-unknown';

/**
 * Simulated client of the consensus members, similar to an etcd client. A call gets no answer if its member dies. The client bypasses
 * network faults, so it can reach even an isolated member.
 */
export class MemberClient implements CoordinationClient {
  readonly coordination: CoordinationClient['coordination'];
  readonly timestamps = { next: () => this.call('unavailable', (node) => node.timestamps.next()) };

  constructor(
    private readonly world: World,
    private readonly machines: readonly Machine[],
    readonly random: Random,
    readonly timers: Timers,
  ) {
    this.coordination = {
      range: (key, rangeEnd) => this.call('unavailable', (node) => node.coordination.range(key, rangeEnd)),
      transaction: (request) => this.call('outcome-unknown', (node) => node.coordination.transaction(request)),
    };
  }

  /** Runs an operation on the given member, or on a random running member. */
  call<T>(lost: Lost, work: (node: ConsensusNode) => Promise<T>, at?: Machine): Promise<T> {
    const machine = at ?? this.any();
    return new Promise((resolve, reject) => {
      const until = this.world.now + PATIENCE_US;
      let asked: Incarnation | undefined;
      const look = (): void => {
        if (this.world.now >= until) reject(new SynodError(lost, 'no answer'));
        else if (asked?.state === 'dead') reject(new SynodError(lost, 'connection lost'));
        else cancel = this.timers.after(LOOK_US, look);
      };
      let cancel = this.timers.after(LOOK_US, look);
      const back = (settle: () => void): void => {
        this.world.after(this.wayUs(), () => {
          cancel();
          settle();
        });
      };
      this.world.after(this.wayUs(), () => {
        const { incarnation, host } = machine?.node ?? {};
        asked = incarnation;
        if (incarnation === undefined || host === undefined) {
          return back(() => reject(new SynodError('unavailable', 'connection refused')));
        }
        incarnation.deliver(() => {
          work(host).then(
            (answer) => back(() => resolve(answer)),
            (error: Error) => {
              // The gRPC layer reports a damaged block as `unavailable`.
              if (error instanceof SynodError && error.kind === 'corrupt')
                return back(() => reject(new SynodError(lost, error.message)));
              // A client's abort signal can wake work in a killed process. Such a process answers nothing.
              if (!(error instanceof ProcessGone)) back(() => reject(error));
            },
          );
        });
      });
    });
  }

  /** Returns a random machine whose process is running or suspended; undefined if all machines are down. */
  any(): Machine | undefined {
    const up = this.machines.filter(({ node }) => node.host !== undefined);
    return up.length === 0 ? undefined : up[this.random.below(up.length)];
  }

  pause(us: number): Promise<void> {
    return new Promise((resolve) => void this.timers.after(us, resolve));
  }

  private wayUs(): number {
    return 1 + this.random.below(WAY_US_MAX);
  }
}
