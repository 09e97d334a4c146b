import { serviceDefinition } from '@synod/messages';
import { type Cancel, type Channels, type Clock, Patience, SynodError, type Timers } from '@synod/runtime';

const HEALTH = serviceDefinition('grpc.health.v1.Health');
/**
 * Sign of life that a consensus member sends on a watch stream with the metadata `header`: an empty response with the id `watchId`. etcd
 * sends none.
 */
export const PULSE = { header: 'synod-pulse', watchId: '-2', periodUs: 1_000_000 } as const;
/** Pause between two health checks of a member. */
const PAUSE_US = 750_000;
/** Polling interval while the client waits for the response to a health check. */
const LOOK_US = 250_000;
/**
 * Number of times that the client polls for a health-check response before it treats the member as unresponsive. Polling is safer than a
 * single timeout: after a pause of the client process, a timeout can fire although the response has arrived.
 */
const LOOKS_MAX = 3;
/** Longest wait for the response of a member that has been slow lately. */
const WAIT_US_MAX = 4_000_000;
/** Time after a pulse at which the next one is overdue. The delay counts as the first look. */
const PULSE_LATE_US = PULSE.periodUs + LOOK_US;
/** Timeout of a health check. Prevents an abandoned check from staying open forever. */
const CHECK_MS = 5_000;

interface Observed {
  readonly listeners: Set<() => void>;
  /** Listeners that have joined since the last answered check. A pulse does not show that their requests have reached the member. */
  readonly unchecked: Set<() => void>;
  /** Time of the latest pulse since the last check. */
  pulsedAtUs: number | undefined;
  isChecking: boolean;
  cancel: Cancel;
  /** Whether the member has sent anything since the latest health check began. */
  answered: boolean;
  /** Number of polls that have found the latest health check unanswered. */
  looks: number;
}

export function fellSilent(address: string): SynodError {
  return new SynodError('outcome-unknown', `${address} fell silent; the process may be suspended`);
}

/** Detects consensus members that keep their connections open but do not answer, for example because their process is suspended. */
export class SilenceDetector {
  private readonly members = new Map<string, Observed>();
  private readonly patiences = new Map<string, Patience>();

  /**
   * @param stream the one stream to observe; by default, the detector sends health checks. `ask` sends a request whose answer the caller
   * reports with `heard`. `patience` is that of the member, because the stream ends at an alarm.
   */
  constructor(
    private readonly ports: { readonly channels: Channels; readonly clock: Clock; readonly timers: Timers },
    private readonly stream?: { readonly ask: () => void; readonly patience: Patience },
  ) {}

  /** Returns the time limit for a member's response to a check. */
  patienceWith(address: string): Patience {
    let patience = this.stream?.patience ?? this.patiences.get(address);
    if (patience === undefined) {
      patience = new Patience(this.ports.clock, LOOKS_MAX * LOOK_US, WAIT_US_MAX);
      this.patiences.set(address, patience);
    }
    return patience;
  }

  /**
   * Monitors a member's responsiveness. Returns a function that stops the monitoring.
   * @param silent called once if the member does not answer for about 1.5 s, or longer if it has been slow lately
   */
  observe(address: string, silent: () => void): Cancel {
    let member = this.members.get(address);
    if (member === undefined) {
      member = {
        listeners: new Set(),
        unchecked: new Set(),
        pulsedAtUs: undefined,
        isChecking: false,
        answered: false,
        looks: 0,
        cancel: () => undefined,
      };
      this.members.set(address, member);
      this.checkLater(address, member);
    }
    const { listeners, unchecked } = member;
    const listener = (): void => silent();
    listeners.add(listener);
    unchecked.add(listener);
    return () => {
      unchecked.delete(listener);
      if (!listeners.delete(listener) || listeners.size > 0 || this.members.get(address) !== member) return;
      this.members.delete(address);
      member.cancel();
    };
  }

  /** Records a message from a member. A busy member may answer other requests long before a health check. */
  heard(address: string): void {
    this.patienceWith(address).recordLife();
    const member = this.members.get(address);
    if (member !== undefined) this.recordAnswer(address, member);
  }

  /** Records a pulse from a member, which postpones the next health check. */
  pulsed(address: string): void {
    const member = this.members.get(address);
    if (member === undefined) return;
    member.pulsedAtUs = this.ports.clock.monotonicUs();
    if (member.unchecked.size === 0 && !member.isChecking) this.checkLater(address, member, PULSE_LATE_US);
  }

  private recordAnswer(address: string, member: Observed): void {
    if (!member.answered) this.patienceWith(address).recordDelay((member.looks + 1) * LOOK_US);
    member.answered = true;
  }

  private checkLater(address: string, member: Observed, delayUs = PAUSE_US): void {
    member.cancel();
    member.isChecking = false;
    member.cancel = this.ports.timers.after(delayUs, () => {
      const { pulsedAtUs, unchecked } = member;
      if (pulsedAtUs === undefined) return this.check(address, member, LOOKS_MAX);
      const leftUs = pulsedAtUs + PULSE_LATE_US - this.ports.clock.monotonicUs();
      if (leftUs <= 0) this.check(address, member, LOOKS_MAX - 1);
      else if (unchecked.size > 0) this.check(address, member, LOOKS_MAX);
      else this.checkLater(address, member, leftUs);
    });
  }

  private check(address: string, member: Observed, looksMax: number): void {
    member.isChecking = true;
    member.pulsedAtUs = undefined;
    const covered = [...member.unchecked];
    member.answered = false;
    member.looks = 0;
    const options = { idempotent: true, deadlineMs: CHECK_MS };
    const patience = this.patienceWith(address);
    const done = (): void => void (member.answered = true);
    const alive = (): void => {
      patience.recordLife();
      this.recordAnswer(address, member);
    };
    // An error is an answer as well. If the member does not run, the observed calls fail by themselves.
    if (this.stream === undefined) this.ports.channels.callUnary(address, HEALTH.Check, {}, options).then(alive, done);
    else this.stream.ask();
    const look = (): void => {
      if (member.answered) {
        for (const listener of covered) member.unchecked.delete(listener);
        this.checkLater(address, member);
      } else if (++member.looks < looksMax + patience.extraUs / LOOK_US)
        member.cancel = this.ports.timers.after(LOOK_US, look);
      else this.report(address, member);
    };
    member.cancel = this.ports.timers.after(LOOK_US, look);
  }

  private report(address: string, { listeners }: Observed): void {
    this.patienceWith(address).recordAlarm();
    this.members.delete(address);
    for (const silent of listeners) silent();
  }
}
