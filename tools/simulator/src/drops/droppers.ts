import type { World } from '@synod/simulation';
import {
  type ClientHost,
  counted,
  endOfFailure,
  inBurst,
  pause,
  type Tally,
  type Workload,
} from '../workload/workload';
import { DropHistory, type Interval } from './drop-history';
import type { Target } from './targets';

const KEY_COUNT = 40;
const DROPPERS = 2;
const DROP_PAUSE_US_MAX = 4_000_000;
/** Time after which the other dropper joins a drop. */
const JOIN_US_MAX = 60_000;
/** Time after which a dropper crashes. */
const CRASH_US_MAX = 40_000;

/** Fills a collection or a namespace and reads it, while two clients drop it, at times together. */
export class Droppers implements Workload {
  readonly name: string;
  readonly clients = DROPPERS + 3;
  private readonly history: DropHistory;
  private readonly droppers = new Set<ClientHost>();

  constructor(
    private readonly context: { readonly world: World; readonly tally: Tally },
    private readonly target: Target,
  ) {
    this.name = `droppers of ${target.name}`;
    this.history = new DropHistory(target.name);
  }

  async prepare(host: ClientHost): Promise<void> {
    for (let count = 0; count < KEY_COUNT / 2; count++) await this.put(host);
  }

  async step(host: ClientHost, client: number): Promise<void> {
    if (client === DROPPERS) return counted(this.context, this.read(host));
    if (client > DROPPERS) return inBurst(host, () => counted(this.context, this.put(host)));
    this.droppers.add(host);
    await pause(host, DROP_PAUSE_US_MAX);
    const joining = [...this.droppers].filter((other) => other !== host && host.random.below(2) === 0);
    await Promise.all([
      this.drop(host),
      ...joining.map((other) => pause(other, JOIN_US_MAX).then(() => this.drop(other))),
    ]);
  }

  /** Drops once more without writers, and uses the name again at once. */
  async finish(host: ClientHost): Promise<void> {
    await this.drop(host);
    await pause(host, 1);
    await this.read(host);
    for (let count = 0; count < KEY_COUNT / 2; count++) await counted(this.context, this.put(host));
    await this.read(host);
  }

  check() {
    return this.history.check();
  }

  private async put(host: ClientHost): Promise<void> {
    const { random } = host;
    const { puts } = this.history;
    const expires = random.below(8) === 0;
    const key = `${expires ? 'brief' : 'key'}-${random.below(KEY_COUNT)}`;
    // The store keeps a large value apart from its row.
    const value = `v${puts.length}`.padEnd(random.below(10) === 0 ? 600 : 0, '.');
    const put = { ...this.begin(), key, value, expires };
    puts.push(put);
    await this.target.put(host, key, value, expires ? 1 + random.below(1_500) : undefined);
    put.endUs = this.context.world.now;
  }

  private async read(host: ClientHost): Promise<void> {
    const { startUs } = this.begin();
    const rows = await this.target.read(host);
    this.history.reads.push({ startUs, endUs: this.context.world.now, rows });
  }

  private async drop(host: ClientHost): Promise<void> {
    const { world } = this.context;
    const { drops } = this.history;
    if (drops.some(({ endUs }) => endUs === Infinity)) world.probes.sometimes('drops-overlapped');
    const drop = this.begin();
    drops.push(drop);
    while (drop.endUs === Infinity) {
      try {
        await this.attemptDrop(host);
        drop.endUs = world.now;
      } catch (error) {
        endOfFailure(error);
        world.probes.sometimes('drop-repeated');
        await pause(host, 200_000);
      }
    }
  }

  /** Makes one attempt. Some lose their client in the middle, as if its process had crashed. */
  private async attemptDrop(host: ClientHost): Promise<void> {
    const client = this.target.connect(host);
    if (host.random.below(2) === 0) void pause(host, CRASH_US_MAX).then(() => client.close());
    try {
      await this.target.drop(client);
    } finally {
      await client.close();
    }
  }

  private begin(): Interval {
    return { startUs: this.context.world.now, endUs: Infinity };
  }
}
