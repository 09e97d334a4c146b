import type { ComponentChildren } from 'preact';
import { type ListedShard, SHARD_ORDERS } from '../../src/api';
import { hasLeader, type ShardState, silentStorage, stateOfShard } from '../../src/shard-state';
import { type PageProps, useWords } from '../context';
import { bytesText, numberText } from '../format';
import { Choices } from '../parts/browse';
import { Locator } from '../parts/locator';
import { CountPager, skipIn } from '../parts/pager';
import { Loaded, Panel } from '../parts/panel';
import { Table } from '../parts/table';
import { useLive } from '../server';

export function Shards({ cluster, query }: PageProps) {
  const all = useWords();
  const words = all.shards;
  const order = SHARD_ORDERS.find((each) => each === query['order']) ?? 'span';
  const live = useLive('shards', { order, skip: skipIn(query) }, { everyMs: 2_000 });
  const silent = silentStorage(cluster);
  const stateOf = ({ shard, leader }: ListedShard): ShardState =>
    stateOfShard({ voters: [], learners: [], bytes: 0, ...cluster.shards[shard], leader }, silent);
  const leaderOf = (shard: ListedShard): ComponentChildren => {
    const state = stateOf(shard);
    return hasLeader(state) ? shard.leader : <b class="tag silent">{words.states[state]}</b>;
  };
  const loadOf = (shard: ListedShard): string =>
    shard.load === undefined || !hasLeader(stateOf(shard)) ? '–' : numberText(shard.load);
  return (
    <div class="grid halves">
      <Locator cluster={cluster} query={query} />
      <Panel
        name="shard-list"
        title={words.title}
        aside={<Choices page="shards" query={query} name="order" choices={words.orders} />}
      >
        <Loaded live={live}>
          {(listed) => (
            <>
              <Table
                rows={listed.rows}
                nameOf={({ shard }) => String(shard)}
                empty={all.ring.empty}
                columns={[
                  [all.store.shard, ({ shard }) => shard],
                  [words.span, (shard) => <SpanOf {...shard} state={stateOf(shard)} />, 'fill span'],
                  [words.leader, leaderOf, 'wide'],
                  [all.store.size, ({ bytes }) => bytesText(bytes), 'number'],
                  [words.load, loadOf, 'number'],
                ]}
              />
              <CountPager page="shards" query={query} of={listed} />
            </>
          )}
        </Loaded>
      </Panel>
    </div>
  );
}

function SpanOf({ span, hashed, splitsFrom, bytes, state }: ListedShard & { state: ShardState }) {
  const words = useWords().shards;
  return (
    <>
      {hashed && <span class="faint">{words.slots} </span>}
      <code>{span}</code> {state === 'weakened' && <b class="tag not-ready">{words.states.weakened}</b>}
      {splitsFrom !== undefined && <b class="tag not-ready">{words.splitting(splitsFrom, bytesText(bytes))}</b>}
    </>
  );
}
