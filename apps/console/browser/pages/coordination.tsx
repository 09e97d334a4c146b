import type { JSX } from 'preact';
import { type Lock, PAGE_LEASES, type WatchedRange } from '../../src/api';
import { type PageProps, useWords } from '../context';
import { bytesText, durationText, timeText } from '../format';
import { PrefixField } from '../parts/browse';
import { CountPager, CursorPager, skipIn } from '../parts/pager';
import { Loaded, Missing, Panel } from '../parts/panel';
import { Bytes, Table, Value } from '../parts/table';
import { linkTo } from '../place';
import { useLive } from '../server';

const SLOWLY = { everyMs: 2_000 };

export function Coordination({ query }: PageProps) {
  const all = useWords();
  const words = all.coordination;
  const { prefix = '', from = '', key } = query;
  const keys = useLive('keys', { prefix, from });
  return (
    <div class="grid halves">
      <div>
        <Panel name="keys" title={words.keys} aside={<PrefixField page="coordination" prefix={prefix} />}>
          <Loaded live={keys}>
            {({ rows }) => (
              <Table
                rows={rows}
                nameOf={(row) => row.key.text}
                chosen={key}
                empty={prefix === '' ? words.noKeys : all.noKeysWithPrefix}
                columns={[
                  [
                    all.key,
                    (row) => <Bytes of={row.key} href={linkTo('coordination', { ...query, key: row.key.text })} />,
                    'fill',
                  ],
                  [words.lease, ({ lease }) => <code class="faint">{lease}</code>, 'wide'],
                  [words.version, ({ version }) => version, 'number'],
                  [words.revision, ({ revision }) => revision, 'number'],
                ]}
              />
            )}
          </Loaded>
          <CursorPager page="coordination" query={query} next={keys.result?.next} />
        </Panel>
        <Leases query={query} />
      </div>
      <div>
        {key !== undefined && <History name={key} closed={linkTo('coordination', { ...query, key: '' })} />}
        <Locks query={query} />
        <Watches query={query} />
      </div>
    </div>
  );
}

function History({ name, closed }: { name: string; closed: string }) {
  const all = useWords();
  const words = all.coordination;
  return (
    <Panel name="history" title={words.history} chosen={name} aside={<a href={closed}>{all.close}</a>}>
      <code class="subject">{name}</code>
      <Loaded live={useLive('keyHistory', { key: name }, SLOWLY)}>
        {({ versions, older }) => (
          <>
            {versions.length === 0 && <p class="empty">{all.noSuchKey}</p>}
            {versions.map(({ version, revision, value }) => (
              <div key={revision} class="version">
                <p class="hint">{words.versionAt(version, revision, bytesText(value.bytes))}</p>
                <Value of={value} />
              </div>
            ))}
            {older && <p class="hint">{words.older[older]}</p>}
          </>
        )}
      </Loaded>
    </Panel>
  );
}

function Locks({ query }: Pick<PageProps, 'query'>): JSX.Element {
  const words = useWords().coordination;
  const { prefix = '', locks: from = '' } = query;
  const live = useLive('locks', { prefix, from }, SLOWLY);
  return (
    <Panel name="locks" title={words.locks}>
      <Loaded live={live}>
        {({ rows, next }) => (
          <Table
            rows={rows}
            nameOf={({ name }) => name.text}
            empty={next === undefined ? words.noLocks : words.noLocksYet}
            columns={[
              [words.lock, ({ name }) => <Bytes of={name} />, 'half'],
              [words.queue, (lock) => <LockQueue {...lock} />, 'wide'],
            ]}
          />
        )}
      </Loaded>
      <CursorPager page="coordination" query={query} name="locks" next={live.result?.next} />
    </Panel>
  );
}

function LockQueue({ queue, waiterCount }: Lock): JSX.Element {
  const words = useWords().coordination;
  const hiddenCount = waiterCount - (queue.length - 1);
  return (
    <ol class="queue">
      {queue.map(({ lease, process }, at) => (
        <li key={at}>
          <code>{lease}</code>{' '}
          <b class={at === 0 ? 'tag leads' : 'tag not-ready'}>{at === 0 ? words.holds : words.waits}</b>
          {process && (
            <div class="faint">{words.holder(process.host.text, process.pid, timeText(process.sinceMs))}</div>
          )}
        </li>
      ))}
      {hiddenCount > 0 && <li class="faint">{words.more(hiddenCount)}</li>}
    </ol>
  );
}

function Watches({ query }: Pick<PageProps, 'query'>) {
  const words = useWords().coordination;
  const live = useLive('watches', { skip: skipIn(query, 'watches') }, SLOWLY);
  const keysOf = ({ kind, start, end }: WatchedRange): string =>
    kind === 'key' ? start.text : kind === 'prefix' ? `${start.text}*` : `${start.text} … ${end.text}`;
  return (
    <Panel name="watches" title={words.watches} aside={<span class="faint">{live.result?.watchCount || ''}</span>}>
      <Loaded live={live}>
        {(listed) => (
          <>
            <Missing nodes={listed.missing} />
            <Table
              rows={listed.rows}
              nameOf={(range) => `${range.member} ${keysOf(range)}`}
              empty={words.noWatches}
              columns={[
                [words.keys, (range) => <code class="line">{keysOf(range)}</code>, 'fill'],
                [words.member, ({ member }) => member, 'wide'],
                [words.watches, ({ count }) => count, 'number'],
                [words.behind, ({ behindCount }) => behindCount, 'number'],
              ]}
            />
            <CountPager page="coordination" query={query} name="watches" of={listed} />
          </>
        )}
      </Loaded>
    </Panel>
  );
}

function Leases({ query }: Pick<PageProps, 'query'>) {
  const words = useWords().coordination;
  const live = useLive('leases', { skip: skipIn(query, 'leases') }, SLOWLY);
  return (
    <Panel name="leases" title={words.leases} aside={<span class="faint">{live.result?.count || ''}</span>}>
      <Loaded live={live}>
        {(listed) => (
          <>
            <Table
              rows={listed.rows}
              nameOf={({ id }) => id}
              empty={words.noLeases}
              columns={[
                [words.lease, ({ id }) => <code>{id}</code>],
                [
                  words.keys,
                  ({ keys, keyCount }) => [
                    ...keys.map((key) => <Bytes of={key} />),
                    keyCount > keys.length && <span class="faint">{words.more(keyCount - keys.length)}</span>,
                  ],
                  'fill wide',
                ],
                [
                  words.left,
                  (lease) => `${lease.remainingSeconds} s / ${durationText(lease.grantedSeconds * 1_000)}`,
                  'number',
                ],
              ]}
            />
            <CountPager page="coordination" query={query} name="leases" of={listed} size={PAGE_LEASES} />
          </>
        )}
      </Loaded>
    </Panel>
  );
}
