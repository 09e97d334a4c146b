import { useState } from 'preact/hooks';
import type { ClusterView, ResultOf } from '../../src/api';
import { type PageProps, useWords } from '../context';
import { bytesText, durationText, numberText, timeText } from '../format';
import { PrefixField } from '../parts/browse';
import { CursorPager } from '../parts/pager';
import { Loaded, Missing, Panel } from '../parts/panel';
import { Bytes, ListedKey, Progress, Table } from '../parts/table';
import { linkTo, type Place } from '../place';
import { type Live, useLive } from '../server';
import { ChosenRow } from './chosen-row';
import { NewRow } from './new-row';
import { Prefixes } from './prefixes';

export function Store({ cluster, query }: PageProps) {
  const all = useWords();
  const words = all.store;
  const { prefix = '', from = '', key, add } = query;
  const [writes, setWrites] = useState(0);
  const listed = useLive('rows', { prefix, from }, { everyMs: 2_000, version: writes });
  const activity = useLive('activity', {});
  return (
    <div class="grid halves">
      <div>
        <Panel
          name="rows"
          title={words.rows}
          aside={
            <>
              <a class="add" href={linkTo('store', { ...query, key: '', add: 'key' })}>
                {words.addKey}
              </a>
              <PrefixField page="store" prefix={prefix} />
            </>
          }
        >
          <Loaded live={listed}>
            {({ rows }) => (
              <Table
                rows={rows}
                nameOf={(row) => row.key.text}
                chosen={key}
                empty={prefix === '' ? words.noRows : all.noKeysWithPrefix}
                columns={[
                  [
                    all.key,
                    (row) => (
                      <ListedKey
                        of={row.key}
                        among={rows}
                        href={linkTo('store', { ...query, add: '', key: row.key.text })}
                      />
                    ),
                    'half',
                  ],
                  [words.value, ({ value }) => <Bytes of={value} />, 'half'],
                  [words.size, ({ value }) => bytesText(value.bytes), 'number wide'],
                  [words.shard, ({ shard }) => shard, 'number wide'],
                  [words.written, ({ writtenMs }) => timeText(writtenMs), 'number wide'],
                  rows.some(({ expiry }) => expiry) && [
                    words.expiresIn,
                    ({ expiry }) => (expiry ? durationText(expiry.leftMs) : '–'),
                    'number',
                  ],
                ]}
              />
            )}
          </Loaded>
          <CursorPager page="store" query={query} next={listed.result?.next} />
        </Panel>
      </div>
      <div>
        {add !== undefined && (
          <NewRow
            prefix={prefix}
            closed={linkTo('store', { ...query, add: '' })}
            added={(name) => {
              setWrites((old) => old + 1);
              location.hash = linkTo('store', { ...query, add: '', key: name });
            }}
          />
        )}
        {key !== undefined && (
          <ChosenRow
            key={key}
            name={key}
            closed={linkTo('store', { ...query, key: '' })}
            writes={writes}
            written={() => setWrites((old) => old + 1)}
          />
        )}
        <Prefixes query={query} writes={writes} />
        <HotKeys live={activity} query={query} />
        <InDoubt live={activity} />
        <Moves cluster={cluster} />
      </div>
    </div>
  );
}

function HotKeys({ live, query }: { live: Live<ResultOf<'activity'>>; query: Place['query'] }) {
  const all = useWords();
  const words = all.store;
  return (
    <Panel name="hot" title={words.hotKeys} aside={<span class="faint">{words.hotWindow}</span>}>
      <Loaded live={live}>
        {({ hotKeys, missing }) => (
          <>
            <Missing nodes={missing} />
            <Table
              rows={hotKeys}
              nameOf={({ key, node }) => `${node} ${key.text}`}
              empty={words.noHotKeys}
              columns={[
                [
                  all.key,
                  ({ key }) => (
                    <ListedKey of={key} among={hotKeys} href={linkTo('store', { ...query, add: '', key: key.text })} />
                  ),
                  'fill',
                ],
                [all.node, ({ node }) => node, 'wide'],
                [words.reads, ({ readsPerSecond }) => numberText(readsPerSecond), 'number'],
                [words.writes, ({ writesPerSecond }) => numberText(writesPerSecond), 'number'],
              ]}
            />
          </>
        )}
      </Loaded>
    </Panel>
  );
}

function InDoubt({ live }: { live: Live<ResultOf<'activity'>> }) {
  const words = useWords().store;
  return (
    <Panel name="doubts" title={words.inDoubt} aside={<span class="faint">{live.result?.inDoubtCount || ''}</span>}>
      <Loaded live={live}>
        {({ inDoubt, inDoubtCount, missing }) => (
          <>
            <Missing nodes={missing} />
            <Table
              rows={inDoubt}
              nameOf={({ handle, shard }) => `${handle} ${shard}`}
              empty={words.noDoubts}
              columns={[
                [words.transaction, ({ handle }) => <code class="line">{handle}</code>, 'fill'],
                [words.attempt, ({ attempt }) => attempt, 'number wide'],
                [words.shard, ({ shard }) => shard, 'number'],
                [words.age, ({ ageMs }) => durationText(ageMs), 'number'],
              ]}
            />
            {inDoubtCount > inDoubt.length && <p class="hint">{words.oldestOnly(inDoubt.length)}</p>}
          </>
        )}
      </Loaded>
    </Panel>
  );
}

function Moves({ cluster: { moves, movesPaused } }: { cluster: ClusterView }) {
  const words = useWords().store;
  return (
    <Panel name="moves" title={words.moves} aside={movesPaused && <b class="tag not-ready">{words.movesPaused}</b>}>
      <Table
        rows={moves}
        nameOf={({ shard, from, to }) => `${shard} ${from} ${to}`}
        empty={words.noMoves}
        columns={[
          [words.shard, ({ shard }) => shard],
          [words.from, ({ from = '–' }) => from, 'wide'],
          [words.to, ({ to = '–' }) => to],
          [
            words.copied,
            ({ progress }) =>
              progress === undefined ? (
                <span class="faint">{words.waiting}</span>
              ) : (
                <Progress share={progress} label={words.copied} />
              ),
            'fill',
          ],
        ]}
      />
    </Panel>
  );
}
