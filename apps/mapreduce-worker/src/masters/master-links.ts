import type { Cancel, Log, Random, Timers, Transport } from '@synod/runtime';
import type { Owner } from '@synod/service-kit';
import { connectToMaster } from './sealed-sessions';
import { type MasterMessage, PROTOCOL_VERSION, type WorkerMessage } from './session-protocol';

/** Addresses of all running masters. */
export interface MasterDirectory {
  masters(): readonly string[];
  onChange(listener: () => void): Cancel;
}

/** One stream to a master. A stream that has ended drops further messages. */
export interface Session {
  readonly master: string;
  readonly open: boolean;
  send(message: WorkerMessage): void;
  /** Queues a message until the next `send`, or for at most `LINGER_US`. Messages keep their order. */
  sendSoon(message: WorkerMessage): void;
}

interface LinkPorts {
  readonly transport: Transport;
  readonly timers: Timers;
  readonly random: Random;
  readonly log: Log;
  readonly directory: MasterDirectory;
  readonly owner?: Owner | undefined;
}

/**
 * Delay before reconnecting a broken stream. The delay must be short, because the master reassigns a disconnected worker's tasks after one
 * second.
 */
const REDIAL = { minUs: 50_000, jitterUs: 200_000 };
/**
 * Maximum time for which a message waits to be batched with others. Sending each message separately would cost more than running a tiny
 * task.
 */
export const LINGER_US = 50_000;
/**
 * Delay before reconnecting to a master that rejected this worker. The delay is long, because the master will keep rejecting the worker
 * until one of them is upgraded.
 */
const REFUSED_US = 5_000_000;

/** Keeps a stream open to every master, so that a newly elected leader is already connected to this worker. */
export class MasterLinks {
  /** For each master's address, the function that closes the stream or cancels the next dial. */
  private readonly links = new Map<string, Cancel>();
  private unfollow: Cancel = () => undefined;

  constructor(
    private readonly ports: LinkPorts,
    private readonly nodeId: string,
    private readonly receive: (session: Session, message: MasterMessage) => void,
  ) {}

  start(): void {
    this.unfollow = this.ports.directory.onChange(() => this.dialMissing());
    this.dialMissing();
  }

  stop(): void {
    this.unfollow();
    for (const cancel of this.links.values()) cancel();
  }

  private dialMissing(): void {
    // An open stream stays if its master leaves the directory. The master may have lost its registration only for a moment.
    for (const master of this.ports.directory.masters()) if (!this.links.has(master)) this.dial(master);
  }

  private dial(master: string): void {
    const { transport, owner, timers, random, log } = this.ports;
    const close = (): void => {
      session.open = false;
      connection.close();
    };
    const replace = (reason: string, delayUs = REDIAL.minUs + random.below(REDIAL.jitterUs)): void => {
      log.debug('a stream to a master has ended', { master, reason });
      close();
      this.dialLater(master, delayUs);
    };
    const connection = connectToMaster(transport, owner, master, {
      receive: (message) => {
        if (!message.refusal) return this.receive(session, message);
        log.error('a master refuses this worker', { master, reason: message.refusal.reason });
        replace(message.refusal.reason, REFUSED_US);
      },
      closed: (reason) => replace(reason),
    });
    const unsent: WorkerMessage[] = [];
    let cancelFlush: Cancel = () => undefined;
    const flush = (): void => {
      cancelFlush();
      // The master would wait forever for a dropped report. The registration on a new stream repeats the report.
      for (const message of unsent.splice(0))
        if (session.open && !connection.send(message)) replace('its queue is full');
    };
    const session = {
      master,
      open: true,
      send: (message: WorkerMessage): void => {
        unsent.push(message);
        flush();
      },
      sendSoon: (message: WorkerMessage): void => {
        if (unsent.push(message) === 1) cancelFlush = timers.after(LINGER_US, flush);
      },
    };
    this.links.set(master, close);
    session.send({ hello: { nodeId: this.nodeId, protocol: PROTOCOL_VERSION } });
  }

  private dialLater(master: string, delayUs: number): void {
    const cancel = this.ports.timers.after(delayUs, () => {
      this.links.delete(master);
      this.dialMissing();
    });
    this.links.set(master, cancel);
  }
}
