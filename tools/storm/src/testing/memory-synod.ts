import { type CoordinationChange, type Synod, SynodError } from '@synod/sdk';

/** Bugs that a test can plant. */
export type Bug =
  | 'torn transaction'
  | 'refused write takes effect'
  | 'lost write'
  | 'last byte changes'
  | 'tokens fall'
  | 'result written twice'
  | 'job fails'
  | 'record counted twice';

/** In-memory fake of the SDK calls that the workloads use. It behaves correctly for one client at a time, unless a test sets `bug`. */
export class MemorySynod {
  bug: Bug | undefined;
  private readonly values = new Map<string, { value: string; modRevision: bigint }>();
  private readonly changes: CoordinationChange[] = [];
  private changed: () => void = () => undefined;
  private revision = 0n;
  private token = 1_000n;

  get synod(): Synod {
    const get = async (key: string) => this.values.get(key)?.value;
    const put = async (key: string, value: string) => this.write(key, value);
    const remove = async (key: string) => this.values.delete(key);
    const kv = {
      get,
      put,
      insert: put,
      delete: remove,
      append: async (key: string, value: string) => put(key, `${(await get(key)) ?? ''}${value}`),
      compareAndSet: (key: string, _expected: unknown, value: string) => put(key, value).then(() => true),
      entries: ({ prefix }: { prefix: string }) => this.entries(prefix),
    };
    const transaction = async (work: (tx: unknown) => Promise<unknown>) => {
      const writes = new Map<string, string>();
      const result = await work({
        get: async (key: string) => writes.get(key) ?? get(key),
        put: writes.set.bind(writes),
        increment: (key: string, by: number) => writes.set(key, String(Number(this.values.get(key)?.value) + by)),
      });
      for (const [key, value] of [...writes].slice(this.bug === 'torn transaction' ? 1 : 0)) this.write(key, value);
      return result;
    };
    return {
      kv,
      transaction,
      snapshot: transaction,
      coordination: {
        get: async (key: string) => this.values.get(key),
        put,
        delete: remove,
        watch: async () => this.watch(this.changes.length),
      },
      locks: { acquire: async () => this.lock() },
      jobs: {
        run: async (_: string, { input, output }: Record<'input' | 'output', string>) => this.job(input, output),
      },
    } as unknown as Synod;
  }

  private write(key: string, value: string): bigint {
    const revision = ++this.revision;
    if (this.bug === 'lost write') return revision;
    const stored = this.bug === 'last byte changes' ? `${value.slice(0, -1)}?` : value;
    this.values.set(key, { value: stored, modRevision: revision });
    this.changes.push({ type: 'put', entry: { key, value }, revision } as CoordinationChange);
    this.changed();
    if (this.bug === 'refused write takes effect') throw new SynodError('unavailable', 'no leader');
    return revision;
  }

  private entries(prefix: string): { key: string; value: string }[] {
    return [...this.values].filter(([key]) => key.startsWith(prefix)).map(([key, { value }]) => ({ key, value }));
  }

  private async *watch(next: number): AsyncGenerator<CoordinationChange> {
    for (;;) {
      while (next < this.changes.length) yield* this.changes.slice(next, ++next);
      await new Promise<void>((resolve) => (this.changed = resolve));
    }
  }

  /** Grants the lock at once, whoever holds it. */
  private lock() {
    this.token += this.bug === 'tokens fall' ? -1n : 1n;
    return { fencingToken: this.token, signal: new AbortController().signal, [Symbol.asyncDispose]: async () => {} };
  }

  private job(input: string, output: string) {
    const documents = this.entries(input.slice('store:'.length));
    const words = documents.flatMap(({ value }) => value.split(' '));
    for (const copy of this.bug === 'result written twice' ? ['a', 'b'] : ['a']) {
      for (const word of new Set(words)) {
        const count = words.filter((each) => each === word).length;
        this.write(`${output.slice('store:'.length)}${word}#${copy}`, String(count));
      }
    }
    const counters = { documents: documents.length + Number(this.bug === 'record counted twice') };
    return { id: 'job', done: async () => ({ state: this.bug === 'job fails' ? 'failed' : 'succeeded', counters }) };
  }
}
