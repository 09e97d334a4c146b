import { Namespace, NAMESPACE_MARKS, ORDERED_PREFIX, type Row } from '@synod/messages';
import { prefixEnd, SynodError } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';
import { checkNotRestoring, type Declaration, decodeDefinition, type Definition } from './definition';
import type { Layout } from './layout';
import { otherSidePlan, type Plan, planOf } from './plans/planner';
import type { Query } from './plans/query';
import { type QueryScope, WrongGuess } from './queries/plan-steps';
import type { RowView } from './row-view';

/** Beginning of the rows of all collections outside the default namespace. */
const OF_NAMESPACES = Buffer.from(NAMESPACE_MARKS.collections.first);

/** One collection as a process has opened it. */
export interface OpenCollection {
  readonly layout: Layout;
  readonly reader: CollectionReader;
  readonly declared: Declaration;
  /** Absent for a writer that has none of the application's code, such as a job or a leader. */
  readonly writer?: Writer | undefined;
}

/** Parts of the application's code that a writer runs before it plans a write. */
export interface Writer {
  readonly hasSchema: boolean;
  readonly hasDerive: boolean;
  /** Whether the caller has asked to write without them, and without the stored shape. */
  readonly isRaw: boolean;
}

export interface KnownDefinition {
  readonly definition: Definition;
  readonly version: Timestamp;
  /** Stored form of the definition. */
  readonly value: Buffer;
}

type Work<T> = (scope: QueryScope, plan: Plan) => Promise<T>;

/** Kinds of errors that another definition may spare a query. */
const DEPEND_ON_INDEXES: readonly SynodError['kind'][] = ['not-found', 'failed-precondition', 'invalid-argument'];

/** Reads the definition of one collection, and plans queries by it. */
export class CollectionReader {
  /** Definition that was read last. It is a guess: each use checks its version. */
  known: KnownDefinition | undefined;
  /** Highest version of a definition that was read. An old snapshot can set `known` back, but not this. */
  newestVersion: Timestamp = 0n;
  /** Check by which a server limits the joining values that lead a `has`, also in a query with `scan`. It may throw. */
  admitLead: ((valueCount: number, bytes: number) => void) | undefined;

  /**
   * @param accept throws if the caller cannot work with a definition
   * @param warn receives the warnings of queries
   */
  constructor(
    readonly layout: Layout,
    private accept?: (definition: Definition) => void,
    private readonly warn?: QueryScope['warn'],
  ) {}

  /** Adds a condition to `accept`, and tests the known definition by it. */
  alsoAccept(check: (definition: Definition) => void): void {
    const { accept, known } = this;
    this.accept = (definition) => {
      accept?.(definition);
      check(definition);
    };
    if (known !== undefined) check(known.definition);
  }

  /** @throws {SynodError} `not-found` if the collection does not exist, or is being dropped; `failed-precondition` during its restore */
  async definition(view: Pick<RowView, 'read'>): Promise<Definition> {
    const [row] = await view.read([this.layout.prefix]);
    return this.definitionIn(row);
  }

  definitionIn(row: Pick<Row, 'value' | 'version'> | undefined): Definition {
    if (row === undefined)
      throw this.layout.error('not-found', 'it does not exist', { reason: 'collection-not-found' });
    if (row.version === this.known?.version) return this.known.definition;
    const definition = decodeDefinition(this.layout.name, row.value);
    if (definition.dropping)
      throw this.layout.error('not-found', 'it is being dropped; if that drop has failed, drop() finishes it', {
        reason: 'collection-dropping',
      });
    checkNotRestoring(this.layout.name, definition);
    this.accept?.(definition);
    // A transaction's own write has no version yet, and may never commit.
    if (row.version === 0n) return definition;
    this.known = { definition, version: row.version, value: Buffer.from(row.value) };
    if (row.version > this.newestVersion) this.newestVersion = row.version;
    return definition;
  }

  /**
   * Plans a query by the known definition, and calls `work`, which must run at least one step. The node checks the definition along with
   * that step, so a page is one request. If the snapshot has another definition, `work` runs again with a new plan.
   */
  async run<T>(view: RowView, query: Query, given: Work<T>): Promise<T> {
    const work = query.related === undefined ? given : withEitherSide(given);
    const { layout, warn, known } = this;
    let refusal: SynodError | undefined;
    try {
      if (known !== undefined && view.delegate !== undefined)
        return await work({ view, layout, warn, guess: known.version }, planOf(layout, known.definition, query));
    } catch (error) {
      if (error instanceof SynodError && DEPEND_ON_INDEXES.includes(error.kind)) refusal = error;
      else if (!(error instanceof WrongGuess)) throw error;
    }
    const definition = await this.definition(view);
    if (refusal !== undefined && definition === known?.definition) throw refusal;
    return work({ view, layout, warn }, planOf(layout, definition, query));
  }
}

/** Only the data can tell which side of a `has` is short. So a call that meets a limit begins again with the other side, in the same snapshot. */
export function withEitherSide<T>(work: Work<T>): Work<T> {
  return async (scope, plan) => {
    try {
      return await work(scope, plan);
    } catch (error) {
      const other = error instanceof SynodError ? otherSidePlan(scope.layout, plan) : undefined;
      if (other === undefined || !(error instanceof SynodError)) throw error;
      if (error.details.reason === 'scan-needed') return work(scope, { ...other, isSecondTry: true });
      // A transaction cannot forget what it has read.
      if (error.details.reason !== 'too-large' || scope.view.isWritable !== true) throw error;
      const advice = `pass { lead: '${other.lead === undefined ? 'parent' : 'related'}' } to has, or read in a snapshot`;
      throw new SynodError(error.kind, `${error.message}; or ${advice}`, error.details);
    }
  };
}

/**
 * Returns the definitions of the collections of a namespace, by name. A definition is the first row of its collection, so each costs one short scan.
 * @param prefixes beginnings of their keys; by default that of all collections
 */
export async function readDefinitions(
  view: RowView,
  prefixes: readonly Buffer[] = [Buffer.from(ORDERED_PREFIX)],
  namespace: Namespace = Namespace.DEFAULT,
): Promise<Map<string, Definition>> {
  const definitions = new Map<string, Definition>();
  for (const first of prefixes.flatMap((prefix) => prefixIn(namespace, prefix)).sort((a, b) => a.compare(b))) {
    const end = prefixEnd(first) as Buffer;
    for (let start = first; start.compare(end) < 0;) {
      const [row] = (await view.scan({ start, end, reverse: false, keysOnly: false }, 1)).rows;
      if (row === undefined) break;
      if (namespace.isDefault && startsWith(row.key, OF_NAMESPACES)) {
        start = prefixEnd(OF_NAMESPACES) as Buffer;
        continue;
      }
      const prefix = row.key.subarray(0, row.key.indexOf('/', ORDERED_PREFIX.length) + 1);
      const { name } = Namespace.split(prefix.subarray(ORDERED_PREFIX.length, -1).toString());
      if (prefix.length === row.key.length) definitions.set(name, decodeDefinition(name, row.value));
      start = prefixEnd(prefix) as Buffer;
    }
  }
  return definitions;
}

/** Narrows a prefix to the collections of a namespace. Returns no prefix if the two share no collection. */
function prefixIn({ collections }: Namespace, prefix: Buffer): Buffer[] {
  if (startsWith(collections, prefix)) return [collections];
  return startsWith(prefix, collections) ? [prefix] : [];
}

function startsWith(key: Buffer, prefix: Buffer): boolean {
  return key.subarray(0, prefix.length).equals(prefix);
}
