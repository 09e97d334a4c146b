import { useState } from 'preact/hooks';
import { type RecordQuery, type RequestOf, SHOWN_GROUPS_MAX, TOTALS_INPUTS, type TypedTotals } from '../../src/api';
import { useWords } from '../context';
import { Loaded } from '../parts/panel';
import { type Column, Table } from '../parts/table';
import type { Place } from '../place';
import { useLive } from '../server';

/** Pause between two reads. Totals read every matching record. */
const EVERY_MS = 60_000;

/** Returns the parameters of the page that belong to totals, such as `totals.by`. */
export function totalsIn(query: Place['query']): Place['query'] {
  return Object.fromEntries(TOTALS_INPUTS.map((name) => [`totals.${name}`, query[`totals.${name}`]]));
}

/** Shows the inputs for the totals of the matching records, and their table. The inputs belong to the form of the query. */
export function RecordTotals({
  asked,
  query,
  version,
}: {
  asked: RecordQuery;
  query: Place['query'];
  version: number;
}) {
  const words = useWords().totals;
  const totals = Object.fromEntries(TOTALS_INPUTS.map((name) => [name, query[`totals.${name}`] ?? ''])) as TypedTotals;
  const isAsked = Object.values(totals).some((typed) => typed !== '');
  const [isOpened, setOpened] = useState<boolean>();
  const isOpen = isOpened ?? isAsked;
  return (
    <details class="totals" open={isOpen} onToggle={({ currentTarget }) => setOpened(currentTarget.open)}>
      <summary>{words.title}</summary>
      {isOpen && (
        <div key={JSON.stringify(totals)} class="conditions">
          {TOTALS_INPUTS.map((name) => (
            <label>
              {words.inputs[name]}
              <input
                type="search"
                name={`totals.${name}`}
                defaultValue={totals[name]}
                autocapitalize="off"
                spellcheck={false}
              />
            </label>
          ))}
          <button>{words.show}</button>
          <p class="hint">{words.examples}</p>
        </div>
      )}
      {isOpen && isAsked && <Groups request={{ ...asked, totals }} version={version} />}
    </details>
  );
}

function Groups({ request, version }: { request: RequestOf<'recordTotals'>; version: number }) {
  const words = useWords().totals;
  const live = useLive('recordTotals', request, { everyMs: EVERY_MS, version });
  return (
    <Loaded live={live}>
      {({ columns, rows, hasMore }) => (
        <>
          <div class="scrolled" tabIndex={0}>
            <Table
              rows={[...rows.keys()]}
              nameOf={String}
              empty={words.none}
              columns={columns.map((column, at): Column<number> => [
                column,
                (row) => {
                  const { kind, text } = rows[row]?.[at] ?? {};
                  return (
                    <span class="line" title={text}>
                      {kind === 'other' ? <code>{text}</code> : text}
                    </span>
                  );
                },
                rows.some((cells) => cells[at]?.kind === 'number') ? 'number' : '',
              ])}
            />
          </div>
          {hasMore && <p class="hint">{words.more(SHOWN_GROUPS_MAX)}</p>}
        </>
      )}
    </Loaded>
  );
}
