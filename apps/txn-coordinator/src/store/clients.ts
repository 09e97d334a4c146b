import type { Namespace } from '@synod/messages';
import { type Cancel, SynodError, type Timers } from '@synod/runtime';
import { type Client, RemoteQueues } from '@synod/sdk';

/** Time for which a client outlives its last call. */
const IDLE_US = 60_000_000;

interface Open {
  readonly synod: Client;
  readonly queues: RemoteQueues;
  calls: number;
  cancelClose?: Cancel;
}

/** Clients of the namespaces that are in use. All users share them, so a user costs a coordinator nothing between calls. */
export class Clients {
  /** Clients by namespace, in the order of their last use. */
  private readonly open = new Map<string, Open>();

  /** @param stopping signal that ends the waits of all clients */
  constructor(
    private readonly create: (namespace: string | undefined) => Client,
    private readonly max: number,
    private readonly timers: Timers,
    private readonly stopping: AbortSignal,
  ) {}

  get size(): number {
    return this.open.size;
  }

  /** @throws {SynodError} `overloaded` if too many other namespaces have calls in progress */
  async use<T>({ name }: Namespace, work: (synod: Client, queues: RemoteQueues) => Promise<T>): Promise<T> {
    const client = this.open.get(name) ?? this.add(name);
    this.open.delete(name);
    this.open.set(name, client);
    client.cancelClose?.();
    client.calls++;
    try {
      return await work(client.synod, client.queues);
    } finally {
      if (--client.calls === 0 && this.open.get(name) === client)
        client.cancelClose = this.timers.after(IDLE_US, () => void this.close(name));
    }
  }

  async closeAll(): Promise<void> {
    await Promise.all([...this.open.keys()].map((name) => this.close(name)));
  }

  private add(name: string): Open {
    if (this.open.size >= this.max) {
      const [idle] = [...this.open].find(([, { calls }]) => calls === 0) ?? [];
      if (idle === undefined)
        throw new SynodError(
          'overloaded',
          `${this.max} namespaces have calls here; back off, or use another coordinator`,
        );
      void this.close(idle);
    }
    const synod = this.create(name || undefined);
    return { synod, queues: new RemoteQueues(synod.queueParts, this.stopping), calls: 0 };
  }

  private async close(name: string): Promise<void> {
    const client = this.open.get(name);
    this.open.delete(name);
    client?.cancelClose?.();
    await client?.synod.close();
  }
}
