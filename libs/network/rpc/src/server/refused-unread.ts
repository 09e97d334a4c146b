import type { Lane, Scheduler } from '@synod/runtime';
import { failedStatus } from '../error-table';
import { patienceOf } from './call-task';
import type { FinalStatus, IncomingCall } from './incoming-call';

/** Time after a standing queue during which its connection may have only a short one. */
const FLOOD_MS = 5_000;
/** Factor by which that queue is shorter. */
const FLOOD_DIVISOR = 16;
/** Least patience of a call whose refusal shows a flood. A call with little time left is refused behind a very short queue. */
const FLOOD_PATIENCE_US = 500_000;

/** Methods whose calls are refused before they are decoded. */
export interface UnreadRules {
  /** Lanes in which the calls may wait, by `/package.Service/Method`. */
  readonly lanes: ReadonlyMap<string, readonly Lane[]>;
  readonly error: Error;
}

/**
 * Decides which calls to refuse before anything is spent on them: those of a connection with a standing queue.
 *
 * By the time that a queue stands, a flood has added far more calls than the node can serve, and each was decoded in vain. So that this
 * does not repeat whenever the queue has drained, the connection then gets a much shorter queue for a while.
 */
export class RefusedUnread {
  /** Status of all refused calls. It has no trace id, so it is encoded only once. */
  readonly status: FinalStatus;
  /** End of the short queue by the address of the connection, earliest first. */
  private readonly floods = new Map<string, number>();

  constructor(
    private readonly scheduler: Pick<Scheduler, 'waitingIn' | 'refuses'>,
    private readonly rules: UnreadRules,
  ) {
    this.status = failedStatus(rules.error, '');
  }

  /** @param nowMs Unix time */
  refuses(call: Pick<IncomingCall, 'peer' | 'deadlineAtMs'>, method: string, nowMs: number): boolean {
    const { scheduler, floods } = this;
    for (const lane of this.rules.lanes.get(method) ?? []) {
      if (scheduler.waitingIn(lane) === 0) continue;
      const isFlooding = nowMs < (floods.get(call.peer) ?? 0);
      const patienceUs = patienceOf(Math.max(0, call.deadlineAtMs - nowMs)) / (isFlooding ? FLOOD_DIVISOR : 1);
      if (!scheduler.refuses({ lane, flow: call.peer, patienceUs })) continue;
      if (!isFlooding && scheduler.refuses({ lane, flow: call.peer, patienceUs: FLOOD_PATIENCE_US }))
        this.beginFlood(call.peer, nowMs);
      return true;
    }
    return false;
  }

  private beginFlood(peer: string, nowMs: number): void {
    for (const [other, endMs] of this.floods) {
      if (endMs > nowMs) break;
      this.floods.delete(other);
    }
    this.floods.set(peer, nowMs + FLOOD_MS);
  }
}
