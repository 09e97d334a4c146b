import type { Log, LogFields } from '@synod/runtime';

/** Returns the reason why a node is not ready; undefined if the node is ready. */
type Obstacle = () => string | undefined;

/** Whether a node can work. The log, `/readyz`, the gRPC health service and systemd all learn it here. A node starts as not ready. */
export class Readiness {
  private obstacle: Obstacle = () => 'starting';
  private details: () => LogFields = () => ({});
  private ready = false;
  private readonly listeners: ((ready: boolean) => void)[] = [];

  /** @param isStopping reports whether the node has begun to stop. The source is then no longer read, because its parts are closing. */
  constructor(
    private readonly log: Log,
    private readonly isStopping: () => boolean,
  ) {}

  /**
   * Sets the source of the node's readiness.
   * @param details returns the fields of the log line `ready`
   */
  follow(obstacle: Obstacle, details?: () => LogFields): void {
    this.obstacle = obstacle;
    if (details !== undefined) this.details = details;
  }

  /**
   * Reads the source, and announces a change. A node checks by itself at least once a second; a service that knows of a change calls this
   * method to announce it sooner.
   * @returns the reason why the node is not ready; undefined if the node is ready
   */
  check(): string | undefined {
    if (this.isStopping()) return 'stopping';
    const reason = this.obstacle();
    if (this.ready === (reason === undefined)) return reason;
    this.ready = !this.ready;
    for (const listener of this.listeners) listener(this.ready);
    if (reason === undefined) this.log.info('ready', this.details());
    else this.log.warn(`not ready: ${reason}`, { reason });
    return reason;
  }

  /** Calls `listener` now, and after each change. */
  watch(listener: (ready: boolean) => void): void {
    this.listeners.push(listener);
    listener(this.ready);
  }
}
