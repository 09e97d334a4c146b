import {
  type Cell,
  type CollectionShape,
  COUNTED_RECORDS_MAX,
  type RecordQuery,
  type RecordRow,
  type ResultOf,
} from '../../src/api';
import { type PageProps, useWords } from '../context';
import { bytesText, numberText, timeText } from '../format';
import { Choices, Pager } from '../parts/browse';
import { Loaded, Panel } from '../parts/panel';
import { type Column, Table, Value } from '../parts/table';
import { linkTo, type Place } from '../place';
import { useLive } from '../server';

/** Parameters of the page: `name`, `index`, `order`, `from`, `record`, and `where.FIELD` for each condition. */
type Query = Place['query'];

export function Collections({ query }: PageProps) {
  const words = useWords().collections;
  const listed = useLive('collections', {}, { everyMs: 5_000 });
  const { name = listed.result?.[0], record } = query;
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
          <Collection key={name} name={name} query={{ ...query, name }} />
          {record !== undefined && <ChosenRecord collection={name} name={record} query={query} />}
        </div>
      )}
    </div>
  );
}

/** Opens the view whose parameters are `query` and the fields of a submitted form. */
function showForm(event: Event, query: Query): void {
  event.preventDefault();
  const typed = Object.fromEntries(new FormData(event.currentTarget as HTMLFormElement)) as Query;
  location.hash = linkTo('collections', { ...query, ...typed });
}

function Collection({ name, query }: { name: string; query: Query }) {
  const words = useWords().collections;
  const live = useLive('collection', { collection: name }, { everyMs: 5_000 });
  const { index = 'key', order } = query;
  const contentOf = ({ key, indexes }: CollectionShape) => {
    const fields = indexes.find((each) => each.name === index)?.fields ?? key;
    const where = fields.map((field): [string, string] => [field, query[`where.${field}`] ?? '']);
    const labels = indexes.map(({ name, unique, state }): [string, string] => [
      name,
      [name, unique && words.unique, state === 'building' && words.building].filter(Boolean).join(' '),
    ]);
    return (
      <>
        <div class="indexes">
          <h3>{words.index}</h3>
          <Choices
            page="collections"
            query={{ name, index, order }}
            name="index"
            choices={{ key: 'key', ...Object.fromEntries(labels) }}
          />
        </div>
        <Conditions key={JSON.stringify(where)} where={where} query={{ name, index, order }} />
        <Records
          asked={{ collection: name, index, where: where.filter(([, typed]) => typed.trim() !== '') }}
          keyLength={key.length}
          query={query}
        />
      </>
    );
  };
  return (
    <Panel
      name="collection"
      title={name}
      aside={<Choices page="collections" query={query} name="order" choices={words.orders} />}
    >
      <Loaded live={live}>{contentOf}</Loaded>
    </Panel>
  );
}

/** Shows an input for each field of the chosen index. */
function Conditions({ where, query }: { where: RecordQuery['where']; query: Query }) {
  const all = useWords();
  return (
    <>
      <form class="conditions" onSubmit={(event) => showForm(event, query)}>
        {where.map(([field, typed]) => (
          <label>
            {field}
            <input type="search" name={`where.${field}`} defaultValue={typed} autocapitalize="off" spellcheck={false} />
          </label>
        ))}
        <button>{all.show}</button>
      </form>
      <p class="hint">{all.collections.conditions}</p>
    </>
  );
}

function Records({ asked, keyLength, query }: { asked: RecordQuery; keyLength: number; query: Query }) {
  const words = useWords().collections;
  const { from = '', order, record } = query;
  const live = useLive('records', { ...asked, from, reverse: order === 'descending' }, { everyMs: 2_000 });
  const count = useLive('recordCount', asked, { everyMs: 10_000 }).result?.count;
  const columnsOf = ({ columns, rows }: ResultOf<'records'>) =>
    columns.map((field, at): Column<RecordRow> => [
      field,
      ({ key, cells }) => (
        <Field cell={cells[at]} href={at < keyLength ? linkTo('collections', { ...query, record: key }) : undefined} />
      ),
      rows.some(({ cells }) => cells[at]?.kind === 'number') ? 'number' : '',
    ]);
  return (
    <Loaded live={live}>
      {(page) => (
        <>
          <p class="found">
            <b>{count !== undefined && words.count(numberText(count) + (count < COUNTED_RECORDS_MAX ? '' : '+'))}</b>
            <code class="faint">{page.call}</code>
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
          <Pager page="collections" query={query} next={page.next} />
        </>
      )}
    </Loaded>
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

function ChosenRecord({ collection, name, query }: { collection: string; name: string; query: Query }) {
  const { collections: words, store, close } = useWords();
  const live = useLive('record', { collection, key: name });
  return (
    <Panel
      name="value chosen-record"
      title={words.record}
      chosen={name}
      aside={<a href={linkTo('collections', { ...query, record: '' })}>{close}</a>}
    >
      <Loaded live={live}>
        {({ record }) =>
          record === undefined ? (
            <p class="empty">{words.noSuchRecord}</p>
          ) : (
            <>
              <dl>
                <div>
                  <dt>{store.size}</dt>
                  <dd>{bytesText(record.value.bytes)}</dd>
                </div>
                <div>
                  <dt>{store.written}</dt>
                  <dd>{timeText(record.writtenMs)}</dd>
                </div>
                <div>
                  <dt>{store.expires}</dt>
                  <dd>{record.expiresAtMs === undefined ? store.never : timeText(record.expiresAtMs)}</dd>
                </div>
              </dl>
              <Value of={record.value} />
            </>
          )
        }
      </Loaded>
    </Panel>
  );
}
