import type { WatchedRange } from '../../src/api';
import { type PageProps, useWords } from '../context';
import { bytesText, durationText, timeText } from '../format';
import { Pager, PrefixField } from '../parts/browse';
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
            {({ rows, next }) => (
              <>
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
                <Pager page="coordination" query={query} next={next} />
              </>
            )}
          </Loaded>
        </Panel>
        <Leases />
      </div>
      <div>
        {key !== undefined && <History name={key} closed={linkTo('coordination', { ...query, key: '' })} />}
        <Locks prefix={prefix} />
        <Watches />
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

function Locks({ prefix }: { prefix: string }) {
  const words = useWords().coordination;
  return (
    <Panel name="locks" title={words.locks}>
      <Loaded live={useLive('locks', { prefix }, SLOWLY)}>
        {(locks) => (
          <Table
            rows={locks}
            nameOf={({ name }) => name.text}
            empty={words.noLocks}
            columns={[
              [words.lock, ({ name }) => <Bytes of={name} />, 'fill'],
              [
                words.queue,
                ({ queue: [first, ...waiters], waiterCount, holder }) => (
                  <ol class="queue">
                    <li>
                      <code>{first}</code> <b class="tag leads">{words.holds}</b>
                      {holder && (
                        <div class="faint">{words.holder(holder.host.text, holder.pid, timeText(holder.sinceMs))}</div>
                      )}
                    </li>
                    {waiters.map((lease, index) => (
                      <li key={index}>
                        <code>{lease}</code> <b class="tag not-ready">{words.waits}</b>
                      </li>
                    ))}
                    {waiterCount > waiters.length && <li class="faint">{words.more(waiterCount - waiters.length)}</li>}
                  </ol>
                ),
              ],
            ]}
          />
        )}
      </Loaded>
    </Panel>
  );
}

function Watches() {
  const words = useWords().coordination;
  const live = useLive('watches', {}, SLOWLY);
  const keysOf = ({ kind, start, end }: WatchedRange): string =>
    kind === 'key' ? start.text : kind === 'prefix' ? `${start.text}*` : `${start.text} … ${end.text}`;
  return (
    <Panel name="watches" title={words.watches} aside={<span class="faint">{live.result?.count || ''}</span>}>
      <Loaded live={live}>
        {({ ranges, missing }) => (
          <>
            <Missing nodes={missing} />
            <Table
              rows={ranges}
              nameOf={(range) => `${range.member} ${keysOf(range)}`}
              empty={words.noWatches}
              columns={[
                [words.keys, (range) => <code class="line">{keysOf(range)}</code>, 'fill'],
                [words.member, ({ member }) => member, 'wide'],
                [words.watches, ({ count }) => count, 'number'],
                [words.behind, ({ behindCount }) => behindCount, 'number'],
              ]}
            />
          </>
        )}
      </Loaded>
    </Panel>
  );
}

function Leases() {
  const words = useWords().coordination;
  const live = useLive('leases', {}, SLOWLY);
  return (
    <Panel name="leases" title={words.leases} aside={<span class="faint">{live.result?.count || ''}</span>}>
      <Loaded live={live}>
        {({ leases, count }) => (
          <>
            <Table
              rows={leases}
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
            {count > leases.length && <p class="hint">{words.more(count - leases.length)}</p>}
          </>
        )}
      </Loaded>
    </Panel>
  );
}
