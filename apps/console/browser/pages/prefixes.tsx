import type { Level } from '../../src/api';
import { useWords } from '../context';
import { CursorPager } from '../parts/pager';
import { Loaded, Panel } from '../parts/panel';
import { linkTo, type Place } from '../place';
import { useLive } from '../server';

/** Shows the path from the top of the store to a prefix, and the prefixes one level below it. */
export function Prefixes({ query, writes }: { query: Place['query']; writes: number }) {
  const words = useWords().store;
  const { prefix = '', prefixes: from = '' } = query;
  const live = useLive('prefixes', { prefix, from }, { everyMs: 10_000, version: writes });
  const link = (level: Level) => (
    <a
      class="line"
      href={linkTo('store', { prefix: level.prefix })}
      title={level.prefix}
      aria-current={level.prefix === prefix}
    >
      <code>{level.name}</code>
    </a>
  );
  const branch = ([level, ...below]: readonly Level[], leaves: readonly Level[]) =>
    level === undefined ? (
      leaves.length > 0 && (
        <ul class="leaves">
          {leaves.map((leaf) => (
            <li key={leaf.prefix}>{link(leaf)}</li>
          ))}
        </ul>
      )
    ) : (
      <ul>
        <li>
          {link(level)}
          {branch(below, leaves)}
        </li>
      </ul>
    );
  return (
    <Panel name="prefixes" title={words.prefixes}>
      <Loaded live={live}>{({ above, rows }) => branch([{ prefix: '', name: words.allKeys }, ...above], rows)}</Loaded>
      <CursorPager page="store" query={query} name="prefixes" next={live.result?.next} />
    </Panel>
  );
}
