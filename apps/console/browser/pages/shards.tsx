import { type ListedShard, PAGE_ROWS, SHARD_ORDERS } from '../../src/api';
import { type PageProps, useWords } from '../context';
import { bytesText, numberText } from '../format';
import { Choices, Pager } from '../parts/browse';
import { Locator } from '../parts/locator';
import { Loaded, Panel } from '../parts/panel';
import { Table } from '../parts/table';
import { useLive } from '../server';

export function Shards({ cluster, query }: PageProps) {
  const all = useWords();
  const words = all.shards;
  const order = SHARD_ORDERS.find((each) => each === query['order']) ?? 'span';
  const skip = Math.max(0, Number(query['from']) | 0);
  const live = useLive('shards', { order, skip }, { everyMs: 2_000 });
  return (
    <div class="grid halves">
      <Locator cluster={cluster} query={query} />
      <Panel
        name="shard-list"
        title={words.title}
        aside={<Choices page="shards" query={query} name="order" choices={words.orders} />}
      >
        <Loaded live={live}>
          {({ shards, count }) => (
            <>
              <Table
                rows={shards}
                nameOf={({ shard }) => String(shard)}
                empty={all.ring.empty}
                columns={[
                  [all.store.shard, ({ shard }) => shard],
                  [words.span, (shard) => <SpanOf {...shard} />, 'fill span'],
                  [words.leader, ({ leader }) => leader, 'wide'],
                  [all.store.size, ({ bytes }) => bytesText(bytes), 'number'],
                  [words.load, ({ load }) => (load === undefined ? '–' : numberText(load)), 'number'],
                ]}
              />
              <Pager
                page="shards"
                query={query}
                next={skip + PAGE_ROWS < count ? String(skip + PAGE_ROWS) : undefined}
              />
            </>
          )}
        </Loaded>
      </Panel>
    </div>
  );
}

function SpanOf({ span, hashed, splitsFrom, bytes }: ListedShard) {
  const words = useWords().shards;
  return (
    <>
      {hashed && <span class="faint">{words.slots} </span>}
      <code>{span}</code>{' '}
      {splitsFrom !== undefined && <b class="tag not-ready">{words.splitting(splitsFrom, bytesText(bytes))}</b>}
    </>
  );
}
