import {
  collectionOf,
  type ConditionalWrite,
  type IncrementResult,
  mutationBytes,
  type MutationResult,
  type RecordIncrement,
  TIMESTAMP_MAX,
} from '@synod/messages';
import {
  type Amounts,
  amountsOf,
  checkKeepsKey,
  CollectionReader,
  type Condition,
  incremented,
  Layout,
  matches,
  mutationOf,
  parseCondition,
  parseRecord,
  recordOf,
  RECORDS,
} from '@synod/records';
import { SynodError } from '@synod/runtime';
import type { Key, Timestamp } from '@synod/two-phase-commit';
import { keyText } from '../../state/rows/key-text';
import type { ShardStateMachine } from '../../state/shard-state-machine';
import type { GuardedRows } from '../gate/guarded-rows';
import type { DueKeys } from './due-keys';

export interface ParsedIncrement extends Pick<RecordIncrement, 'key' | 'definitionVersion'> {
  readonly layout: Layout;
  readonly amounts: Amounts;
  readonly condition: Condition;
}

/** State of a record that is stored, or that an increment in flight will leave. */
interface Link {
  readonly value: Buffer;
  readonly deadline: Timestamp | undefined;
  /** `NO_VERSION` until the increment has its timestamp. */
  version: Timestamp;
  /** Identity of the links that build on each other. */
  readonly chain: symbol;
}

/** Conditional write that stands for an increment in the log. */
export interface Plan {
  readonly write: ConditionalWrite;
  /** State that the plan assumes; undefined if it assumes none, or a missing record. */
  readonly before?: Link | undefined;
  readonly after?: Link;
}

/** Version that no row has. A check of it turns a refusal into a stored result. */
export const NO_VERSION = TIMESTAMP_MAX;
/** Position of the record among the checks of a write: after the definition, and before all others. */
const RECORD_CHECK = 1;
/** Size of records and writes at which a batch ends early. It bounds the time for which one request holds the event loop. */
const PLANNED_BYTES_MAX = 256 << 10;

/** @throws {SynodError} `invalid-argument` */
export function parseIncrement({ key, definitionVersion, amounts, condition }: RecordIncrement): ParsedIncrement {
  const name = collectionOf(key);
  const layout = name === undefined ? undefined : new Layout(name);
  if (layout?.placeOf(key).startsWith(RECORDS) !== true)
    throw new SynodError('invalid-argument', 'increments.key is not the key of a record');
  return {
    key,
    definitionVersion,
    layout,
    amounts: amountsOf(parseRecord(amounts, 'increments.amounts')),
    condition: parseCondition(condition),
  };
}

/** Turns increments into conditional writes. Everything that it reads is a guess, which apply checks. */
export class IncrementPlanner {
  /** Last link of each record that has increments in flight. */
  private readonly tips = new Map<Key, Link>();
  /** Reader of the collection that was used last, with its decoded definition. */
  private reader: CollectionReader | undefined;

  constructor(
    private readonly state: Pick<ShardStateMachine, 'ownership'>,
    private readonly rows: GuardedRows,
    private readonly due: DueKeys,
  ) {}

  /** Plans the first increments, at least one. Each builds on those before it. */
  plan(increments: readonly ParsedIncrement[]): Plan[] {
    const plans: Plan[] = [];
    const own = new Map<Key, Link>();
    let bytes = 0;
    for (const increment of increments) {
      const name = keyText(increment.key);
      const before = own.get(name) ?? this.tips.get(name) ?? this.stored(increment.key);
      const plan = (before ? this.planOn(before, increment) : refused(increment, undefined)) ?? declined(increment);
      plans.push(plan);
      if (plan.after !== undefined) own.set(name, plan.after);
      bytes += (before?.value.length ?? 0) + mutationBytes(plan.write);
      if (bytes >= PLANNED_BYTES_MAX) break;
    }
    return plans;
  }

  /** Lets later plans build on these. */
  begin(plans: readonly Plan[]): void {
    for (const { write, after } of plans) if (after !== undefined) this.tips.set(keyText(write.key), after);
  }

  /** Forgets plans. One that was not written ends its chain, because all later links will fail too. */
  end(plans: readonly Plan[], results: readonly MutationResult[] | undefined): void {
    for (const [at, { write, after }] of plans.entries()) {
      const tip = this.tips.get(keyText(write.key));
      const isBroken = tip?.chain === after?.chain && results?.[at]?.outcome !== 'written';
      if (tip === after || isBroken) this.tips.delete(keyText(write.key));
    }
  }

  private stored(key: Buffer): Link | undefined {
    // A moved key must not fail the batch before the log has shown whether the batch is a repeat.
    if (!this.state.ownership.holds(key)) return undefined;
    const row = this.rows.read({ keys: [key] }, ({ rows }) => rows.newest(key));
    return row?.value && { value: row.value, version: row.version, deadline: row.deadline, chain: Symbol() };
  }

  /** Returns undefined if the client must run the increment as an update. */
  private planOn(before: Link, increment: ParsedIncrement): Plan | undefined {
    const { key, definitionVersion, layout, amounts, condition } = increment;
    const definition = this.stored(layout.prefix);
    if (definition?.version !== definitionVersion || this.due.seemsOver(before.deadline)) return undefined;
    if (this.reader?.layout.name !== layout.name) this.reader = new CollectionReader(layout);
    const [reader, row] = [this.reader, { ...before, key }];
    try {
      checkKeepsKey(layout, reader.definitionIn(definition).key, amounts);
      const record = recordOf(row);
      if (!matches(condition, record)) return refused(increment, before);
      const draft = incremented(layout, row, record, amounts);
      const write = mutationOf({ layout, reader }, draft.place, row, { draft, expiry: { deadline: row.deadline } });
      if (write === undefined || this.state.ownership.runnable([write]).length === 0) return undefined;
      return { write, before, after: { ...before, value: write.writes[0]?.value as Buffer, version: NO_VERSION } };
    } catch {
      // Clients write these rows, so they may hold anything. The update meets the same error, and reports it to its own caller.
      return undefined;
    }
  }
}

/** Returns a plan that confirms the state of the record, and then fails. */
function refused({ key, layout, definitionVersion }: ParsedIncrement, before: Link | undefined): Plan {
  const checks = [
    { key: layout.prefix, version: definitionVersion },
    { key, version: before?.version ?? 0n },
    { key, version: NO_VERSION },
  ];
  return { write: { kind: 'conditional', key, checks, writes: [] }, before };
}

/** Returns a plan that fails at its first check. Every shard that has a part of the collection can log it. */
export function declined({ key, layout }: ParsedIncrement): Plan {
  return { write: { kind: 'conditional', key, checks: [{ key: layout.prefix, version: NO_VERSION }], writes: [] } };
}

/** Returns the write for the log, and gives its version to the plans that build on it. */
export function stamped({ write, before, after }: Plan, version: Timestamp): ConditionalWrite {
  if (after !== undefined) after.version = version;
  if (before === undefined) return write;
  return { ...write, checks: write.checks.with(RECORD_CHECK, { key: write.key, version: before.version }) };
}

/** @param plan undefined if the result is that of another copy of the batch */
export function resultOf({ outcome, number }: MutationResult, ts: Timestamp, plan: Plan | undefined): IncrementResult {
  if (outcome === 'written') return { outcome, value: plan?.after?.value };
  if (outcome === 'locked' || number === RECORD_CHECK) return { outcome: 'locked', value: undefined };
  const isConfirmed = number > RECORD_CHECK && (plan?.before?.deadline ?? TIMESTAMP_MAX) > ts;
  return { outcome: 'declined', value: isConfirmed ? plan?.before?.value : undefined };
}
