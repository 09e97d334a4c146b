import { callWithin } from '@synod/runtime';
import { type Anomaly, type NodePorts, type SimNode, verdictOf, type World } from '@synod/simulation';
import { Committer } from '@synod/store-client';
import { datedTxnId } from '@synod/two-phase-commit';
import { type ClientHost, counted, type Workload, type WorkloadContext } from '../workload/workload';

const KEYS = 8;

/** Workload that sends commits again long after their answer, when their keys may have moved. The outcome must stay the same. */
export class LateRepeats implements Workload {
  readonly name = 'late repeats';
  readonly clients = 1;
  private readonly anomalies: Anomaly[] = [];
  private readonly commits: (() => Promise<void>)[] = [];
  private readonly machine: SimNode<NodePorts>;
  private committer: Committer | undefined;

  constructor(
    private readonly context: WorkloadContext,
    world: World,
  ) {
    this.machine = world.addNode('repeater', (ports) => ports, { role: 'client' });
    this.machine.start();
  }

  async step(host: ClientHost): Promise<void> {
    const earlier = this.commits[host.random.below(2 * this.commits.length + 1)];
    await counted(this.context, earlier?.() ?? this.commitNew(host));
  }

  async finish(): Promise<void> {
    for (const send of this.commits) await counted(this.context, send());
  }

  check(): ReturnType<Workload['check']> {
    return [{ name: 'repeats-keep-their-outcome', verdict: verdictOf(this.anomalies) }];
  }

  private async commitNew({ client: { store }, random }: ClientHost): Promise<void> {
    const ports = this.machine.host as NodePorts;
    const committer = (this.committer ??= new Committer(ports, store.router));
    const priority = await store.timestamps.next();
    const attempt = { txn: { id: datedTxnId(priority), anchor: 0 }, attempt: 1, priority };
    const key = Buffer.from(`repeats/${random.below(KEYS)}`);
    const { version } = await store.direct.get(key);
    const footprint = { reads: [{ key, version }], ranges: [], writes: [{ key, value: key }] };
    const answers = new Set<string>();
    const send = async (): Promise<void> => {
      const { outcome } = await committer.commit(attempt, footprint, callWithin(ports.clock, 5_000_000));
      if (answers.add(outcome.state).size > 1)
        this.anomalies.push({
          name: 'two-outcomes',
          detail: `${attempt.txn.id} has both committed and aborted`,
          operations: [],
        });
    };
    this.commits.push(send);
    await send();
  }
}
