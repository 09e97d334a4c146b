import { useLayoutEffect, useRef } from 'preact/hooks';
import { SLOT_COUNT } from '@synod/consistent-hashing';
import { type ClusterView, type Location, type Sought, SOUGHT_KINDS } from '../../src/api';
import { type PageProps, useWords } from '../context';
import { linkTo } from '../place';
import { useLive } from '../server';
import { Choices } from './browse';
import { Loaded, Panel } from './panel';
import { Ring, RingNode } from './ring';
import { Table } from './table';

/** Each answer costs a coordinator the whole state of the store. */
const REFRESH_MS = 3_000;

/** Shows the ring, and the way to it from the key, record or queue that the URL names. */
export function Locator({ cluster, query }: Pick<PageProps, 'cluster' | 'query'>) {
  const words = useWords().locate;
  const kind = SOUGHT_KINDS.find((each) => each === query['kind']) ?? 'key';
  const sought = { kind, name: query['name'] ?? '', scope: query['scope'] ?? '' };
  const kinds = <Choices page="shards" query={{ ...query, name: '', scope: '' }} name="kind" choices={words.kinds} />;
  return (
    <Panel name="locator" title={words.title} aside={kinds}>
      <LocateField key={kind} sought={sought} />
      {sought.name === '' ? <Ring cluster={cluster} /> : <Found cluster={cluster} sought={sought} />}
    </Panel>
  );
}

/** Shows a form that leads to the `Locator`. */
export function LocateField({ sought = { kind: 'key', name: '', scope: '' } }: { sought?: Sought }) {
  const words = useWords().locate;
  const { kind } = sought;
  const form = useRef<HTMLFormElement>(null);
  // An effect after the paint would erase what was typed meanwhile.
  useLayoutEffect(() => form.current?.reset(), [sought.name, sought.scope]);
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    const fields = Object.fromEntries(new FormData(event.currentTarget as HTMLFormElement)) as Record<string, string>;
    location.hash = linkTo('shards', { kind, ...fields });
  };
  const field = (name: 'name' | 'scope', label: string) => (
    <input
      type="search"
      name={name}
      defaultValue={sought[name]}
      aria-label={label}
      placeholder={label}
      autocapitalize="off"
      spellcheck={false}
    />
  );
  return (
    <form ref={form} role="search" class="locate" onSubmit={submit}>
      {kind === 'record' && field('scope', words.collection)}
      {field('name', words.names[kind])}
      {kind === 'queue' && field('scope', words.group)}
      <button>{words.submit}</button>
    </form>
  );
}

function Found({ cluster, sought }: { cluster: ClusterView; sought: Sought }) {
  const live = useLive('locate', sought, { everyMs: REFRESH_MS });
  return (
    <>
      <div class="way" aria-live="polite">
        <Loaded live={live}>{(location) => <Way {...{ cluster, sought, location }} />}</Loaded>
      </div>
      <Ring cluster={cluster} chosen={live.result?.shard} />
    </>
  );
}

function Way({ cluster, sought, location }: { cluster: ClusterView; sought: Sought; location: Location }) {
  const all = useWords();
  const words = all.locate;
  const { hashed, tagged, hash, slot, shard, span, position, nodes, leader, moves, nextShard } = location;
  const notes = [
    hashed === null && words.ordered,
    tagged && words.tagged,
    sought.kind === 'queue' && sought.scope === '' && words.dispatcher,
    leader === null && (location.leaderless ? words.leaderless : words.unanswered),
    !location.followsRing && words.proposes,
    ...moves.map(({ from, to }) =>
      from === null ? words.adds(to ?? '') : to === null ? words.removes(from) : words.moves(from, to),
    ),
    nextShard !== null && words.splits(nextShard),
  ];
  const steps = [
    hashed !== null && [words.hash, `murmur3("${hashed}") = ${hash}`],
    hashed !== null && [words.slot, `${hash} mod ${SLOT_COUNT} = ${slot}`],
    [all.store.shard, `${shard} (${span})`],
    [words.position, String(position)],
  ];
  return (
    <>
      <dl>
        {steps
          .filter((step) => step !== false)
          .map(([name, value]) => (
            <div>
              <dt>{name}</dt>
              <dd>
                <code>{value}</code>
              </dd>
            </div>
          ))}
      </dl>
      <Table
        rows={nodes}
        nameOf={({ node }) => node}
        empty=""
        columns={[
          [words.clockwise, ({ node }) => <RingNode cluster={cluster} id={node} />],
          [words.position, (node) => node.position ?? words.offRing, 'number wide'],
          [words.replica, ({ role, down }) => (role === null ? '–' : `${words.roles[role]}${down ? words.down : ''}`)],
        ]}
      />
      {notes.map((note) => note && <p class="hint">{note}</p>)}
    </>
  );
}
