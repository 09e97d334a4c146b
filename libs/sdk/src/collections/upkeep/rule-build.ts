// A new rule goes through the states of `RuleState`, while others write:
//   1. preparing  a reference gets the parent's key index, and an index of the children. Writers keep these, but not yet the reference.
//   2. building   from this commit on, every write keeps the rule. A check begins here.
//   3. ready      a snapshot from after step 2 has no record that breaks the rule. If it has one, the rule is removed instead.
// Any process that declares the rule continues the build, and several may do so at once.
import type { Row } from '@synod/messages';
import {
  ALL_RECORDS,
  type Check,
  childSources,
  CollectionReader,
  type Definition,
  findViolations,
  type Index,
  isOutdated,
  keyIndexOf,
  PART_LISTS,
  planOf,
  readyChildSource,
  type Reference,
  type RuleTest,
  siblingOf,
  testOf,
} from '@synod/records';
import { type Call, SynodError } from '@synod/runtime';
import { TransactionRows } from '@synod/store-client';
import type { BuildOptions } from '../../api/declarations';
import { type Context, hasKind, inSnapshot } from '../context';
import { newestRow } from '../writes/single-write';
import { changeDefinition } from './definitions';
import { removePart } from './drops';
import { buildIndex, buildIndexes } from './index-build';
import { Forecast } from './sweep/forecast';

type RuleKind = 'check' | 'reference';
type Rule = Check | Reference;

/** Builds the declared indexes and rules that are not ready. Those that the records do not fit are removed, and the first such error is thrown. */
export async function buildDeclared(context: Context, nextCall: () => Call, options: BuildOptions = {}): Promise<void> {
  const { declared } = context;
  const builds = [() => buildIndexes(context, nextCall, options)];
  for (const kind of ['check', 'reference'] as const)
    for (const { name } of declared[PART_LISTS[kind]] ?? [])
      builds.push(() => new RuleBuild(context, kind, name, nextCall, options.onProgress).run());
  let unfit: SynodError | undefined;
  for (const build of builds) {
    try {
      await build();
    } catch (error) {
      // The other rules must not stay half built.
      if (!isUnfit(error)) throw error;
      unfit ??= error;
    }
  }
  if (unfit !== undefined) throw unfit;
}

class RuleBuild {
  constructor(
    private readonly context: Context,
    private readonly kind: RuleKind,
    private readonly name: string,
    private readonly nextCall: () => Call,
    private readonly onProgress: BuildOptions['onProgress'],
  ) {}

  async run(): Promise<void> {
    const { context } = this;
    // The build of the indexes has just read the definition.
    if (this.ruleIn(context.reader.known?.definition)?.state === 'ready') return;
    for (;;) {
      const stored = await this.definitionOf(context);
      const rule = this.ruleIn(stored);
      if (rule?.state === 'ready' || (rule === undefined && isOutdated(context.declared, stored))) return;
      if (rule === undefined) throw this.vanished();
      try {
        await (rule.state === 'preparing' ? this.prepare(stored, rule as Reference) : this.validate(stored, rule));
      } catch (error) {
        if (!isUnfit(error)) throw error;
        const matches = ({ id, state }: { id: number; state: string }, now: Definition): boolean =>
          id === rule.id && state === rule.state && now.cursorSecret === stored.cursorSecret;
        // Another process may have found the records mended, and have gone on.
        if (!(await removePart(context, { kind: this.kind, matches, cause: 'failed' }, this.nextCall)))
          if (this.ruleIn(context.reader.known?.definition) !== undefined) continue;
        const fate = `the ${this.kind} ${this.name} was not created`;
        throw new SynodError(error.kind, `${error.message}; ${fate}`, { ...error.details, rule: this.name });
      }
    }
  }

  /** Takes one step towards the two indexes of a reference. */
  private async prepare(stored: Definition, reference: Reference): Promise<void> {
    const { context, nextCall, onProgress } = this;
    const parents = await this.parentsOf(reference);
    const keyIndex = keyIndexOf(parents.declared);
    if (keyIndex?.id !== reference.keyIndex) {
      if (this.ruleIn(await this.definitionOf(context))?.id === reference.id) throw this.vanished();
    } else if (keyIndex.state === 'building') {
      // Since the commit that has added the index, no write sets a deadline.
      const expiring = await this.search(parents, () => (_, rows) => rows.filter((row) => row.deadline !== undefined));
      if (expiring !== undefined)
        throw this.broken(`a parent cannot have a deadline, and ${reference.collection} has one in ${expiring}`);
      await buildIndex(parents, keyIndex, nextCall, onProgress);
    } else if (readyChildSource(stored, reference) === undefined) {
      await buildIndex(context, childSources(stored, reference)[0] as Index, nextCall, onProgress);
    } else {
      await this.advance(stored, reference, 'building');
    }
  }

  private async validate(stored: Definition, rule: Rule): Promise<void> {
    const { context } = this;
    let isGone = false;
    const broken = await this.search(context, (definition) => {
      // Without the reference, its parent's key index may be half deleted in this snapshot.
      isGone = this.ruleIn(definition)?.id !== rule.id;
      return isGone ? () => [] : testOf(context.layout, definition, this.ruleIn(definition) as Rule);
    });
    if (isGone) return;
    if (broken === undefined) return this.advance(stored, rule, 'ready');
    throw this.broken(
      'on' in rule
        ? `the parent in ${rule.collection} is missing for ${broken}`
        : `${rule.condition} fails for ${broken}`,
    );
  }

  /** Tests the records of a new snapshot. */
  private search(collection: Context, testFor: (definition: Definition) => RuleTest): Promise<string | undefined> {
    const { store, layout, reader, pageRows } = collection;
    const forecast = new Forecast(collection.waits.clock);
    const onProgress = (visited: number): void =>
      this.onProgress?.({ index: this.name, visited, ...forecast.at(visited) });
    // A transaction that reads an expired record has it deleted, and runs again.
    const testExpired = async (expired: readonly Row[]): Promise<Row[]> => {
      const { value } = await store.transactions.run(
        async (tx) => {
          const view = new TransactionRows(collection, tx).view();
          const [definition, ...rows] = await view.read([layout.prefix, ...expired.map(({ key }) => key)]);
          const renewed = rows.filter((row) => row !== undefined);
          return testFor(reader.definitionIn(definition))(view, renewed);
        },
        { call: this.nextCall() },
      );
      return value;
    };
    return inSnapshot(collection, this.nextCall, async (view) => {
      const definition = await reader.definition(view);
      const search = (): Promise<string | undefined> =>
        findViolations({ layout, key: definition.key, view, pageRows, onProgress, testExpired }, testFor(definition));
      if (this.onProgress === undefined) return search();
      return forecast.during({ view, layout }, planOf(layout, definition, ALL_RECORDS), { visited: 0 }, search);
    });
  }

  /** Changes nothing if another process has moved or removed the rule. */
  private async advance(seen: Definition, rule: Rule, state: Rule['state']): Promise<void> {
    const list = PART_LISTS[this.kind];
    await changeDefinition(this.context, this.nextCall(), (stored) => {
      const now = this.ruleIn(stored);
      // A collection that was dropped and declared again counts its ids anew, but has another secret.
      if (stored === undefined || stored.cursorSecret !== seen.cursorSecret) return stored;
      if (now?.id !== rule.id || now.state !== rule.state) return stored;
      if ('on' in now && readyChildSource(stored, now) === undefined) return stored;
      return { ...stored, [list]: stored[list]?.map((each) => (each === now ? { ...each, state } : each)) };
    });
  }

  private async parentsOf({ collection }: Reference): Promise<Context & { readonly declared: Definition }> {
    const layout = siblingOf(this.context.layout, collection);
    const parents = { ...this.context, layout, reader: new CollectionReader(layout) };
    return { ...parents, declared: await this.definitionOf(parents) };
  }

  private async definitionOf(collection: Context): Promise<Definition> {
    return collection.reader.definitionIn(await newestRow(collection, collection.layout.prefix, this.nextCall()));
  }

  /** An outdated declaration may have the name with another parent. It must not build that reference, for which it may lack the rights. */
  private ruleIn(definition: Definition | undefined): Rule | undefined {
    const rule = definition?.[PART_LISTS[this.kind]]?.find(({ name }) => name === this.name);
    const declared = this.context.declared.references?.find(({ name }) => name === this.name);
    return rule !== undefined && 'on' in rule && rule.collection !== declared?.collection ? undefined : rule;
  }

  private broken(problem: string): SynodError {
    return this.context.layout.error('failed-precondition', problem, { reason: 'rule-broken' });
  }

  private vanished(): SynodError {
    const problem = `the ${this.kind} ${this.name} was dropped, or its build has failed; declare it again`;
    return this.context.layout.error('failed-precondition', problem, { rule: this.name });
  }
}

/** Reports whether stored records have failed a build. */
function isUnfit(error: unknown): error is SynodError {
  return (
    hasKind(error, 'already-exists', 'invalid-argument') ||
    (hasKind(error, 'failed-precondition') && error.details.reason === 'rule-broken')
  );
}
