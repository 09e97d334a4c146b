import { useState } from 'preact/hooks';
import {
  type Cell,
  type CollectionShape,
  type ConditionQuery,
  COUNTED_RECORDS_MAX,
  type IndexQuery,
  isSearch,
  type RecordQuery,
  type RecordRow,
  type ResultOf,
} from '../../src/api';
import { type PageProps, useWords } from '../context';
import { numberText } from '../format';
import { Choices } from '../parts/browse';
import { TwoWayPager } from '../parts/pager';
import { Loaded, Panel } from '../parts/panel';
import { type Column, Table } from '../parts/table';
import { linkTo, type Place } from '../place';
import { useLive } from '../server';
import { ChosenRecord } from './chosen-record';
import { CollectionRules } from './collection-rules';
import { Plan } from './record-plan';
import { RecordTotals, totalsIn } from './record-totals';

/**
 * Parameters of the page: `name`, `order`, `record`, and those of the pager. A query on any fields has `condition`, `include`, `sort`, `skip`,
 * `scan`, and `read` for its index. A query by the fields of an index has `index`, and `where.FIELD` for each condition.
 */
type Query = Place['query'];

interface QueryProps {
  readonly query: Query;
  /** Number whose change reads the records again at once. */
  readonly version: number;
}

/** Pause between the reads of a query that may scan the whole collection. */
const SCAN_EVERY_MS = 60_000;

export function Collections({ query }: PageProps) {
  const words = useWords().collections;
  const listed = useLive('collections', {}, { everyMs: 5_000 });
  const { name = listed.result?.[0], record } = query;
  const [version, setVersion] = useState(0);
  const refresh = (): void => setVersion((old) => old + 1);
  return (
    <div class="grid">
      <Panel name="collection-list" title={words.list}>
        <Loaded live={listed}>
          {(names) =>
            names.length === 0 ? (
              <p class="empty">{words.none}</p>
            ) : (
              <Choices
                page="collections"
                query={{ name }}
                name="name"
                choices={Object.fromEntries(names.map((each) => [each, each]))}
              />
            )
          }
        </Loaded>
      </Panel>
      {name !== undefined && (
        <div class={record === undefined ? 'grid' : 'grid halves'}>
          <Collection key={name} name={name} query={{ ...query, name }} version={version} refresh={refresh} />
          {record !== undefined && (
            <ChosenRecord
              key={name + record}
              collection={name}
              name={record}
              closed={linkTo('collections', { ...query, record: '' })}
              writes={version}
              written={refresh}
            />
          )}
        </div>
      )}
    </div>
  );
}

function Collection({ name, query, version, refresh }: QueryProps & { name: string; refresh: () => void }) {
  const words = useWords().collections;
  const live = useLive('collection', { collection: name }, { everyMs: 5_000 });
  const { index = '', order, condition = '', include = '', sort = '', skip = '', read = '', scan } = query;
  const show = (event: Event): void => {
    event.preventDefault();
    const typed = Object.fromEntries(new FormData(event.currentTarget as HTMLFormElement)) as Query;
    const isSame = Object.entries({ scan: '', ...typed }).every(([field, text]) => text === (query[field] ?? ''));
    if (isSame) return refresh();
    location.hash = linkTo('collections', {
      name,
      index,
      order: hasOwnOrder(typed) ? '' : order,
      ...totalsIn(query),
      ...typed,
    });
  };
  const contentOf = (info: CollectionShape) => {
    const { key, indexes } = info;
    const fields = indexes.find((each) => each.name === index)?.fields ?? key;
    const where = fields.map((field): [string, string] => [field, query[`where.${field}`] ?? '']);
    const asked: RecordQuery =
      index === ''
        ? { collection: name, condition, include, sort, index: read, scan: scan === 'on' }
        : { collection: name, index, where: where.filter(([, typed]) => typed.trim() !== '') };
    const labels = indexes.map(({ name, unique, state }): [string, string] => [
      name,
      [name, unique && words.unique, state === 'building' && words.building].filter(Boolean).join(' '),
    ]);
    return (
      <>
        <CollectionRules of={info} />
        <div class="indexes">
          <h3>{words.findBy}</h3>
          <Choices
            page="collections"
            query={{ name, index, order }}
            name="index"
            choices={{
              '': words.anyField,
              key: 'key',
              ...Object.fromEntries(labels.filter((_, at) => !indexes[at]?.words)),
            }}
          />
        </div>
        {/* One form, so that each of its buttons applies all that was typed. */}
        <form onSubmit={show}>
          <div key={JSON.stringify([asked, skip])} class="conditions">
            {'where' in asked ? (
              <IndexFields where={where} />
            ) : (
              <ConditionFields
                asked={asked}
                skip={skip}
                labels={labels}
                hasWords={indexes.some((each) => each.words)}
              />
            )}
          </div>
          <RecordTotals asked={asked} query={query} version={version} />
        </form>
        <Records asked={asked} keyLength={key.length} query={query} version={version} />
      </>
    );
  };
  return (
    <Panel
      name="collection"
      title={name}
      aside={!hasOwnOrder(query) && <Choices page="collections" query={query} name="order" choices={words.orders} />}
    >
      <Loaded live={live}>{contentOf}</Loaded>
    </Panel>
  );
}

/** Reports whether a query has directions of its own: those of its sort, or the best hit first. */
function hasOwnOrder({ sort = '', condition = '' }: Query): boolean {
  return sort !== '' || isSearch(condition);
}

function TextField({ label, name, typed }: { label: string; name: string; typed: string }) {
  return (
    <label>
      {label}
      <input type="search" name={name} defaultValue={typed} autocapitalize="off" spellcheck={false} />
    </label>
  );
}

/** Shows an input for each field of the chosen index. */
function IndexFields({ where }: Pick<IndexQuery, 'where'>) {
  const all = useWords();
  return (
    <>
      {where.map(([field, typed]) => (
        <TextField label={field} name={`where.${field}`} typed={typed} />
      ))}
      <button>{all.show}</button>
      <p class="hint">{all.collections.conditions}</p>
    </>
  );
}

interface ConditionProps {
  readonly asked: ConditionQuery;
  readonly skip: string;
  readonly labels: [index: string, label: string][];
  /** Whether the collection has a word index. */
  readonly hasWords: boolean;
}

function ConditionFields({ asked, skip, labels, hasWords }: ConditionProps) {
  const { collections: words, show } = useWords();
  const [index, setIndex] = useState(asked.index);
  return (
    <>
      <TextField label={words.condition} name="condition" typed={asked.condition} />
      <TextField label={words.include} name="include" typed={asked.include} />
      <TextField label={words.sort} name="sort" typed={asked.sort} />
      <TextField label={words.skip} name="skip" typed={skip} />
      <label>
        {words.index}
        <select name="read" value={index} onChange={({ currentTarget }) => setIndex(currentTarget.value)}>
          {[['', words.automatic], ['key', 'key'], ...labels].map(([value, label]) => (
            <option value={value}>{label}</option>
          ))}
        </select>
      </label>
      <label class="scan">
        <input type="checkbox" name="scan" defaultChecked={asked.scan} />
        {words.scan}
      </label>
      <button>{show}</button>
      <p class="hint">
        {hasWords && words.search} {words.examples} {words.relationExamples}
      </p>
    </>
  );
}

function Records({ asked, keyLength, query, version }: QueryProps & { asked: RecordQuery; keyLength: number }) {
  const words = useWords().collections;
  const { from = '', 'from.before': before = '', skip = '', order, record } = query;
  const reverse = order === 'descending' && !hasOwnOrder(query);
  const every = (ms: number) => ({ everyMs: 'scan' in asked && asked.scan ? SCAN_EVERY_MS : ms, version });
  const live = useLive('records', { ...asked, from, before, skip, reverse }, every(2_000));
  const counted = useLive('recordCount', asked, every(10_000));
  const count = counted.failure ? undefined : counted.result?.count;
  // The plan has a call of its own, because it matters most when the query fails.
  const plan = useLive('recordPlan', asked, { everyMs: 10_000, version }).result;
  const columnsOf = ({ columns, rows }: ResultOf<'records'>) =>
    columns.map((field, at): Column<RecordRow> => [
      field,
      ({ key, cells }) => (
        <Field cell={cells[at]} href={at < keyLength ? linkTo('collections', { ...query, record: key }) : undefined} />
      ),
      rows.some(({ cells }) => cells[at]?.kind === 'number') ? 'number' : '',
    ]);
  return (
    <>
      {plan && <Plan plan={plan} />}
      <Loaded live={live}>
        {(page) => (
          <>
            <p class="found">
              <b>{count !== undefined && words.count(numberText(count) + (count < COUNTED_RECORDS_MAX ? '' : '+'))}</b>
              {counted.failure?.kind === 'failed-precondition' && <span class="faint">{words.notCounted}</span>}
            </p>
            <div class="scrolled">
              <Table
                rows={page.rows}
                nameOf={({ key }) => key}
                chosen={record}
                empty={words.noRecords}
                columns={columnsOf(page)}
              />
            </div>
            {page.hiddenColumns > 0 && <p class="hint">{words.hiddenColumns(page.hiddenColumns)}</p>}
          </>
        )}
      </Loaded>
      <TwoWayPager page="collections" query={query} of={live.result} />
    </>
  );
}

function Field({ cell, href }: { cell: Cell | undefined; href: string | undefined }) {
  const content = cell?.kind === 'other' ? <code>{cell.text}</code> : cell?.text;
  return href === undefined ? (
    <span class="line" title={cell?.text}>
      {content}
    </span>
  ) : (
    <a class="line" title={cell?.text} href={href}>
      {content}
    </a>
  );
}
