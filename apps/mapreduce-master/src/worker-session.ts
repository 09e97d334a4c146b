import type { AttemptId, WorkerId } from '@synod/mapreduce';
import type { Connection } from '@synod/runtime';
import type { MasterMessage } from './session-protocol';

/** Master's side of a worker session. It lasts from registration until the connection closes. */
export class WorkerSession {
  /** Attempts that the worker is running, as far as the master knows. Each attempt occupies one slot. */
  readonly running = new Set<AttemptId>();

  constructor(
    /** Id of this session. Ids are never reused. */
    readonly id: WorkerId,
    readonly nodeId: string,
    /** Address from which reducers fetch map outputs. */
    readonly address: string,
    readonly slots: number,
    private readonly connection: Connection<MasterMessage>,
    /** Time of the last message from this worker, by the monotonic clock. */
    public heardUs: number,
  ) {}

  get freeSlots(): number {
    return this.slots - this.running.size;
  }

  /** Sends a message to the worker. @returns false if the queue to the worker is full; the caller must end the session */
  say(message: MasterMessage): boolean {
    return this.connection.send(message);
  }

  close(): void {
    this.connection.close();
  }
}
