import type { Verdict } from '@synod/simulation';
import { type ClientHost, counted, inBurst, type Workload, type WorkloadContext } from '../workload/workload';

const KEYS = Array.from({ length: 6 }, (_, index) => Buffer.from(`fresh/${index}`));
const RANGE = { start: Buffer.from('fresh/'), end: Buffer.from('fresh0') };
const VALUE = Buffer.from('v');
/** Number of client machines. The clients of a workload take them in turn, so each machine does each kind of work. */
const MACHINES = 4;

/** Version that a client has read, and the timestamp up to which it must show all writes. */
interface Sight {
  readonly key: Buffer;
  readonly version: bigint;
  readonly throughTs: bigint;
}

/** Workload of blind puts, lone gets and pages on few keys, from every client machine. No read may miss a write of its past. */
export class FreshReads implements Workload {
  readonly name = 'fresh reads';
  readonly clients = 4 * MACHINES;
  private readonly written: { readonly key: Buffer; readonly ts: bigint }[] = [];
  private readonly sights: Sight[] = [];

  constructor(private readonly context: WorkloadContext) {}

  step(host: ClientHost, client: number): Promise<void> {
    const key = KEYS[host.random.below(KEYS.length)] as Buffer;
    if (client < 2 * MACHINES) return inBurst(host, () => counted(this.context, this.put(host, key)));
    return counted(this.context, client < 3 * MACHINES ? this.get(host, key) : this.page(host));
  }

  check(): { name: string; verdict: Verdict }[] {
    const anomalies = this.sights.flatMap(({ key, version, throughTs }) => {
      const missed = this.written.find((write) => write.key === key && write.ts > version && write.ts <= throughTs);
      const detail = `${key.toString()} was read in version ${version}, without the write at ${missed?.ts}`;
      return missed === undefined ? [] : { name: 'write-missed', detail, operations: [] };
    });
    return [
      {
        name: 'reads-are-fresh',
        verdict: anomalies.length === 0 ? { verdict: 'legal' } : { verdict: 'illegal', anomalies },
      },
    ];
  }

  private async put({ client }: ClientHost, key: Buffer): Promise<void> {
    const { ts } = await client.store.direct.mutate({ kind: 'put', key, value: VALUE });
    this.written.push({ key, ts });
  }

  private async get({ client }: ClientHost, key: Buffer): Promise<void> {
    const throughTs = this.written.findLast((write) => write.key === key)?.ts ?? 0n;
    const { version } = await client.store.direct.get(key);
    this.sights.push({ key, version, throughTs });
  }

  private async page({ client }: ClientHost): Promise<void> {
    const acknowledgedTs = this.written.at(-1)?.ts ?? 0n;
    const { rows, readTs } = await client.store.firstPage(RANGE, { limit: KEYS.length });
    const throughTs = readTs > acknowledgedTs ? readTs : acknowledgedTs;
    for (const key of KEYS)
      this.sights.push({ key, version: rows.find((row) => row.key.equals(key))?.version ?? 0n, throughTs });
  }
}
