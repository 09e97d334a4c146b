import { endOf, type Operation } from './history';
import { verdictOf, type Anomaly, type Verdict } from './verdict';

/** Content of one key, as an operation saw it. */
export type Sight =
  | {
      readonly key: string;
      /** Value of the key; absent if the key does not exist. */
      readonly value?: string;
      /** Version number of the value, if the operation returned one. */
      readonly version?: bigint;
    }
  /** Observation made by a failed compare-and-set: the key's value was not `otherThan`. Undefined stands for a missing key. */
  | { readonly key: string; readonly otherThan: string | undefined };

/** Write to a key. An absent value deletes the key. No two operations write the same value to the same key. */
export interface Put {
  readonly key: string;
  readonly value?: string;
}

/** Reads and writes that happen atomically: a transaction, or one operation on one key. */
export interface Atomic {
  /** Values that the operation read before its own writes. */
  readonly reads: readonly Sight[];
  readonly writes: readonly Put[];
}

/**
 * Atomic operation in a history. Successful operations must have a `position`. Operations with an unknown outcome list their attempted
 * writes in `output`.
 */
export type AtomicOperation = Operation<unknown, Atomic>;

/** Operation with its revision or timestamp. */
interface Placed {
  readonly operation: AtomicOperation;
  readonly atomic: Atomic;
  readonly position: bigint;
}

interface Cell {
  readonly value: string | undefined;
  readonly version: bigint | undefined;
}

const EMPTY: Cell = { value: undefined, version: undefined };

/**
 * Checks linearizability in O(n log n), using the order reported by the server. Each response carries a position, such as a revision or
 * commit timestamp. The checker replays the operations on a map in position order. The history passes if all responses match the replay and
 * the order respects real time. For transactions, this proves strict serializability.
 *
 * At most one write has a given position. That write is ordered before the reads with the same position.
 */
export function checkWitnessOrder(operations: readonly AtomicOperation[]): Verdict {
  const replay = new Replay(operations);
  const anomalies = [...replay.run(), ...timeTravel(replay.order)];
  if (anomalies.length > 0 && replay.guessed) {
    const reason = `an operation with unknown outcome was placed by a guess, then: ${anomalies[0]?.name} (${anomalies[0]?.detail})`;
    return { verdict: 'undecided', reason };
  }
  return verdictOf(anomalies);
}

class Replay {
  /** All operations that took effect, in the order of their positions. Complete after `run`. */
  readonly order: AtomicOperation[] = [];
  /** Whether the checker had to guess the position of an operation with an unknown outcome. */
  guessed = false;
  private readonly cells = new Map<string, Cell>();
  private readonly known: Placed[];
  /** Index of the writes with an unknown outcome, by key. A write of several keys appears under each of them. */
  private readonly unknown = new Map<string, AtomicOperation[]>();

  constructor(operations: readonly AtomicOperation[]) {
    this.known = operations.flatMap((operation) => {
      const { outcome } = operation;
      if (outcome.type !== 'ok') return [];
      if (outcome.position === undefined) throw new Error(`operation ${operation.index} has no position in its answer`);
      return [{ operation, atomic: outcome.output, position: outcome.position }];
    });
    this.placeUnknown(operations);
    this.known.sort(byPosition);
  }

  run(): Anomaly[] {
    const anomalies: Anomaly[] = [];
    let lastWriter: Placed | undefined;
    for (const placed of this.known) {
      const { atomic, operation, position } = placed;
      anomalies.push(...this.compare(placed));
      if (atomic.writes.length > 0) {
        if (lastWriter?.position === position) {
          anomalies.push({
            name: 'position-taken-twice',
            detail: `two writers at ${position}`,
            operations: [lastWriter.operation, operation],
          });
        }
        lastWriter = placed;
      }
      this.write(atomic.writes, position);
      this.order.push(operation);
    }
    return anomalies;
  }

  /**
   * Determines where writes with an unknown outcome belong in the order. If a read returned a write's value, the version of that value is
   * the write's position. All other such writes are collected in `unknown`.
   */
  private placeUnknown(operations: readonly AtomicOperation[]): void {
    const versions = new Map<string, bigint>();
    for (const { atomic } of this.known) {
      for (const sight of atomic.reads) {
        if ('otherThan' in sight || sight.version === undefined || sight.value === undefined) continue;
        versions.set(nameOf(sight.key, sight.value), sight.version);
      }
    }
    for (const operation of operations) {
      const { outcome } = operation;
      if (outcome.type !== 'info' || outcome.output === undefined || outcome.output.writes.length === 0) continue;
      const positions = outcome.output.writes.map(({ key, value }) =>
        value === undefined ? undefined : versions.get(nameOf(key, value)),
      );
      const position = positions.find((version) => version !== undefined);
      if (position !== undefined) {
        this.known.push({ operation, atomic: outcome.output, position });
        continue;
      }
      for (const { key } of outcome.output.writes) {
        const waiting = this.unknown.get(key);
        if (waiting === undefined) this.unknown.set(key, [operation]);
        else waiting.push(operation);
      }
    }
  }

  private compare({ operation, atomic, position }: Placed): Anomaly[] {
    for (const sight of atomic.reads) {
      if (!agrees(sight, this.cells.get(sight.key) ?? EMPTY)) this.adopt(sight, operation);
    }
    const anomalies: Anomaly[] = [];
    // Compare all reads only now: an operation that was placed to explain one key may have changed another key.
    for (const sight of atomic.reads) {
      const cell = this.cells.get(sight.key) ?? EMPTY;
      if (agrees(sight, cell)) continue;
      const held = `${cell.value ?? 'nothing'}${cell.version === undefined ? '' : ` of ${cell.version}`}`;
      const saw = 'otherThan' in sight ? `anything but ${sight.otherThan ?? 'nothing'}` : (sight.value ?? 'nothing');
      const of = 'version' in sight && sight.version !== undefined ? ` of ${sight.version}` : '';
      anomalies.push({
        name: 'read-differs-from-order',
        detail: `at ${position} the key ${sight.key} holds ${held}, but the operation saw ${saw}${of}`,
        operations: [operation],
      });
    }
    return anomalies;
  }

  /** Looks for a write with an unknown outcome that explains a read's result, and orders that write just before the read. */
  private adopt(sight: Sight, observer: AtomicOperation): void {
    const waiting = this.unknown.get(sight.key) ?? [];
    const explains = (operation: AtomicOperation): boolean => {
      const put = writesOf(operation).find(({ key }) => key === sight.key);
      if (put === undefined || operation.invokedAt > endOf(observer)) return false;
      return 'otherThan' in sight ? put.value !== sight.otherThan : put.value === sight.value;
    };
    const candidates = waiting.filter(explains);
    const [first] = candidates;
    if (first === undefined) return;
    const writes = writesOf(first);
    // The place is certain only if one operation explains the observation and writes a single key. In all other cases, another place may
    // fit better.
    if (candidates.length > 1 || writes.length > 1 || 'otherThan' in sight) this.guessed = true;
    for (const { key } of writes)
      this.unknown.set(
        key,
        (this.unknown.get(key) ?? []).filter((other) => other !== first),
      );
    this.write(writes, undefined);
    this.order.push(first);
  }

  private write(writes: readonly Put[], position: bigint | undefined): void {
    for (const { key, value } of writes) this.cells.set(key, { value, version: position });
  }
}

/** Finds violations of real-time order: operation A comes before operation B in `order`, although B ended before A began. */
function timeTravel(order: readonly AtomicOperation[]): Anomaly[] {
  const anomalies: Anomaly[] = [];
  let latest: AtomicOperation | undefined;
  for (const operation of order) {
    if (latest !== undefined && endOf(operation) < latest.invokedAt) {
      anomalies.push({
        name: 'order-against-time',
        detail: 'the first operation is ordered before the second, but began after the second had ended',
        operations: [latest, operation],
      });
    }
    if (latest === undefined || operation.invokedAt > latest.invokedAt) latest = operation;
  }
  return anomalies;
}

function agrees(sight: Sight, cell: Cell): boolean {
  if ('otherThan' in sight) return cell.value !== sight.otherThan;
  if (sight.value !== cell.value) return false;
  return (
    sight.version === undefined ||
    cell.version === undefined ||
    sight.value === undefined ||
    sight.version === cell.version
  );
}

function byPosition(a: Placed, b: Placed): number {
  if (a.position !== b.position) return a.position < b.position ? -1 : 1;
  const [readsA, readsB] = [a.atomic.writes.length === 0, b.atomic.writes.length === 0];
  return (
    Number(readsA) - Number(readsB) ||
    a.operation.invokedAt - b.operation.invokedAt ||
    a.operation.index - b.operation.index
  );
}

function writesOf({ outcome }: AtomicOperation): readonly Put[] {
  return outcome.output?.writes ?? [];
}

function nameOf(key: string, value: string): string {
  return JSON.stringify([key, value]);
}
