import { type Call, callWithin } from '@synod/runtime';
import type { Client } from '@synod/sdk';
import {
  asAtomic,
  checkRegisters,
  checkWitnessOrder,
  History,
  type RegisterInput,
  type RegisterOutput,
} from '@synod/simulation';
import { type ClientHost, endOfFailure, inBurst, recordFailure, type Workload, type WorkloadContext } from './workload';

const KEYS = ['kv/a', 'kv/b', 'kv/c'];
const OPERATIONS_PER_GENERATION = 90;
const TIMEOUT_US = 25_000_000;
/** Keys that half of the reads fetch too. Reads of several nodes are confirmed by attesters, and gets travel together from eight on. */
const COMPANIONS = Array.from({ length: 7 }, (_, index) => Buffer.from(`companion/${index}`));

/** Result of an operation: the value read and the operation's timestamp. */
interface Answer {
  readonly value: Buffer | undefined;
  readonly ts: bigint;
}

/**
 * Reads and writes single keys of the sharded store, directly and in transactions. The answers must be linearizable in timestamp order. The
 * public calls hide timestamps, so this workload uses the parts below them.
 */
export class KeyValueRegisters implements Workload {
  readonly name = 'key-value registers';
  private readonly history: History<RegisterInput, RegisterOutput>;
  private counter = 0;
  /** Highest timestamp of any finished operation. */
  private finishedTs = 0n;

  constructor(
    private readonly context: WorkloadContext,
    readonly clients: number,
    /** Number of keys that a transaction writes. `two-keys` adds an unrelated key, which is often on a second shard. */
    private readonly transactions: 'one-key' | 'two-keys' = 'one-key',
  ) {
    this.history = new History(() => context.world.now);
  }

  step(host: ClientHost): Promise<void> {
    return inBurst(host, () => this.operate(host));
  }

  check() {
    const operations = this.history.operations();
    return [
      { name: 'key-value-linearizable', verdict: checkRegisters(operations) },
      { name: 'key-value-in-timestamp-order', verdict: checkWitnessOrder(asAtomic(operations)) },
    ];
  }

  private async operate({ client, clock, random }: ClientHost): Promise<void> {
    const number = this.counter++;
    const key = `${KEYS[random.below(KEYS.length)]}/${Math.floor(number / OPERATIONS_PER_GENERATION)}`;
    const chance = random.below(8);
    const input: RegisterInput =
      chance === 0 ? { f: 'delete', key } : chance < 4 ? { f: 'write', key, value: `v${number}` } : { f: 'read', key };
    const pending = this.history.invoke(`p${number}`, input);
    try {
      // Deletions use transactions, which can always find out their outcome. The checker cannot place a deletion of unknown outcome.
      const direct = input.f !== 'delete' && random.below(3) > 0;
      const otherKey = this.transactions === 'two-keys' ? `anchor/${number}` : undefined;
      const companions = input.f === 'read' && number % 2 === 0 ? COMPANIONS : [];
      const { value, ts } = await (direct
        ? this.directly(client, input, companions, callWithin(clock, TIMEOUT_US))
        : inTransaction(client, input, companions, otherKey));
      pending.ok(value === undefined ? {} : { value: value.toString() }, ts);
      if (ts > this.finishedTs) this.finishedTs = ts;
      this.context.tally.acknowledged++;
    } catch (error) {
      recordFailure(this.context, pending, error);
    }
  }

  private async directly(
    { store: { direct } }: Client,
    input: RegisterInput,
    companions: readonly Buffer[],
    call: Call,
  ): Promise<Answer> {
    const key = Buffer.from(input.key);
    if (input.f === 'write') {
      const { ts } = await direct.mutate({ kind: 'put', key, value: Buffer.from(input.value) }, call);
      return { value: undefined, ts };
    }
    // A get has no timestamp of its own. It must be valid at the earliest one that follows both its value and all finished operations.
    const { finishedTs } = this;
    for (const companion of companions) direct.get(companion, call).catch(endOfFailure);
    const { value, version } = await direct.get(key, call);
    return { value, ts: version > finishedTs ? version : finishedTs };
  }
}

function inTransaction(
  client: Client,
  input: RegisterInput,
  companions: readonly Buffer[],
  otherKey: string | undefined,
): Promise<Answer> {
  return client.store.transactions.run(async (transaction) => {
    if (input.f === 'read') return (await transaction.getMany([input.key, ...companions]))[0];
    if (otherKey !== undefined) transaction.put(otherKey, '');
    if (input.f === 'write') transaction.put(input.key, input.value);
    else transaction.delete(input.key);
    return undefined;
  });
}
