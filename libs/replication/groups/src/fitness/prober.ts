import type { Cancel, Timers } from '@synod/runtime';
import type { NodeId } from '../api';
import type { Probe } from '../service-reach';

/** Pause between two equal probes. */
const PAUSE_US = 1_000_000;

interface Parts {
  /** Runs a probe, and reports whether it has passed. */
  passes(probe: Probe): Promise<boolean>;
  /** Reports whether a peer's heartbeats arrive. */
  isResponsive(nodeId: NodeId): boolean;
  /** Called with each result. */
  ended(probe: Probe, hasFailed: boolean): void;
}

/** Runs probes in the background, and repeats each for as long as it fails. A healthy cluster runs none. */
export class Prober {
  /** Probes that run, or that pause after a result, with the timer of the pause. */
  private readonly busy = new Map<string, Cancel | undefined>();
  private isStopped = false;

  constructor(
    private readonly timers: Timers,
    private readonly parts: Parts,
  ) {}

  start(probe: Probe): void {
    const key = keyOf(probe);
    if (this.isStopped || this.busy.has(key)) return;
    if (this.isMoot(probe)) return this.parts.ended(probe, false);
    this.busy.set(key, undefined);
    void this.parts.passes(probe).then((hasPassed) => this.end(probe, !hasPassed && !this.isMoot(probe)));
  }

  stop(): void {
    this.isStopped = true;
    for (const cancel of this.busy.values()) cancel?.();
  }

  /** An election takes care of a silent peer. */
  private isMoot(probe: Probe): boolean {
    return probe.kind === 'peer' && !this.parts.isResponsive(probe.nodeId);
  }

  private end(probe: Probe, hasFailed: boolean): void {
    if (this.isStopped) return;
    this.parts.ended(probe, hasFailed);
    const cancel = this.timers.after(PAUSE_US, () => {
      this.busy.delete(keyOf(probe));
      if (hasFailed) this.start(probe);
    });
    this.busy.set(keyOf(probe), cancel);
  }
}

function keyOf(probe: Probe): string {
  return probe.kind === 'peer' ? `peer ${probe.nodeId}` : probe.kind;
}
