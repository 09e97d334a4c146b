import { serviceDefinition } from '@synod/messages';
import type { Cancel, Channels, Clock, Timers } from '@synod/runtime';

const HEALTH = serviceDefinition('grpc.health.v1.Health');
/** Pause between two health checks of a member. */
const PAUSE_US = 750_000;
/** Polling interval while the client waits for the response to a health check. */
const LOOK_US = 250_000;
/**
 * Number of times that the client polls for a health-check response before it treats the member as unresponsive. Polling is safer than a
 * single timeout: after a pause of the client process, a timeout can fire although the response has arrived.
 */
const LOOKS_MAX = 3;
/** Timeout of a health check. Prevents an abandoned check from staying open forever. */
const CHECK_MS = 5_000;

/** Cool-down period before the client uses an unresponsive member again. */
const AVOID_US = 10_000_000;

interface Observed {
  readonly listeners: Set<() => void>;
  cancel: Cancel;
  /** Whether the member has sent anything since the latest health check began. */
  answered: boolean;
}

/** Detects consensus members that keep their connections open but do not answer, for example because their process is suspended. */
export class SilenceDetector {
  private readonly members = new Map<string, Observed>();
  /** Unresponsive members to avoid, each with an expiry time. */
  private readonly avoided = new Map<string, number>();

  constructor(
    private readonly ports: { readonly channels: Channels; readonly clock: Clock; readonly timers: Timers },
  ) {}

  /**
   * Returns the index of the next member to try after `index`. Skips members that were recently unresponsive, unless no other member is
   * left.
   */
  next(endpoints: readonly string[], index: number): number {
    const now = this.ports.clock.monotonicUs();
    const following = endpoints.map((_, step) => (index + 1 + step) % endpoints.length);
    const usable = following.find((each) => (this.avoided.get(endpoints[each] ?? '') ?? -Infinity) <= now);
    return usable ?? (index + 1) % endpoints.length;
  }

  /**
   * Monitors a member's responsiveness. Returns a function that stops the monitoring.
   * @param silent called once if the member does not answer for about 1.5 s
   */
  observe(address: string, silent: () => void): Cancel {
    let member = this.members.get(address);
    if (member === undefined) {
      member = { listeners: new Set(), cancel: () => undefined, answered: false };
      this.members.set(address, member);
      this.checkLater(address, member);
    }
    const { listeners } = member;
    const listener = (): void => silent();
    listeners.add(listener);
    return () => {
      if (!listeners.delete(listener) || listeners.size > 0 || this.members.get(address) !== member) return;
      this.members.delete(address);
      member.cancel();
    };
  }

  /** Records a message from a member. A busy member may answer other requests long before a health check. */
  heard(address: string): void {
    const member = this.members.get(address);
    if (member !== undefined) member.answered = true;
  }

  private checkLater(address: string, member: Observed): void {
    member.cancel = this.ports.timers.after(PAUSE_US, () => {
      member.answered = false;
      const options = { idempotent: true, deadlineMs: CHECK_MS };
      const done = (): void => void (member.answered = true);
      // An error is an answer as well. If the member does not run, the observed calls fail by themselves.
      this.ports.channels.callUnary(address, HEALTH.Check, {}, options).then(done, done);
      let looks = 0;
      const look = (): void => {
        if (member.answered) this.checkLater(address, member);
        else if (++looks < LOOKS_MAX) member.cancel = this.ports.timers.after(LOOK_US, look);
        else this.report(address, member);
      };
      member.cancel = this.ports.timers.after(LOOK_US, look);
    });
  }

  private report(address: string, { listeners }: Observed): void {
    this.members.delete(address);
    this.avoided.set(address, this.ports.clock.monotonicUs() + AVOID_US);
    for (const silent of listeners) silent();
  }
}
