import type { Owner } from './event-heap';
import type { VirtualTime } from './virtual-time';

/** Processor of one simulated process. While it works off the time that was charged, the events of the process wait in order. */
export class Processor {
  private busyUntilUs = 0;
  private readonly waiting: (() => void)[] = [];
  /** Owner of the events that serve the queue. It is the process without its processor, so these events never wait in the queue. */
  private readonly server: Owner;

  constructor(
    private readonly time: VirtualTime,
    private readonly process: Owner,
  ) {
    this.server = {
      id: process.id,
      node: process.node,
      get state() {
        return process.state === 'dead' ? 'dead' : 'running';
      },
    };
  }

  /** Time by which the running code is ahead of the world, because it has used processor time. */
  get aheadUs(): number {
    return Math.max(0, this.busyUntilUs - this.time.now);
  }

  get isBusy(): boolean {
    return this.waiting.length > 0 || this.aheadUs > 0;
  }

  charge(us: number): void {
    this.busyUntilUs = this.time.now + this.aheadUs + Math.ceil(us);
  }

  enqueue(event: () => void): void {
    if (this.waiting.push(event) === 1) this.serveLater();
  }

  private serveLater(): void {
    this.time.schedule(this.aheadUs, this.server, () => {
      const event = this.aheadUs > 0 ? undefined : this.waiting.shift();
      if (this.waiting.length > 0) this.serveLater();
      if (event === undefined) return;
      if (this.process.state === 'suspended') this.process.defer?.(event);
      else event();
    });
  }
}
