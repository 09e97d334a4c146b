import { useState } from 'preact/hooks';
import type { Level } from '../../src/api';
import { useWords } from '../context';
import { Loaded, Panel } from '../parts/panel';
import { linkTo } from '../place';
import { useLive } from '../server';

/** Shows the path from the top of the store to a prefix, and the prefixes one level below it. */
export function Prefixes({ prefix, writes }: { prefix: string; writes: number }) {
  const all = useWords();
  const words = all.store;
  const [from, setFrom] = useState('');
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
      <Loaded live={live}>
        {({ above, rows, next }) => (
          <>
            {branch([{ prefix: '', name: words.allKeys }, ...above], rows)}
            {(from !== '' || next !== undefined) && (
              <p class="buttons">
                {from !== '' && <button onClick={() => setFrom('')}>{all.firstPage}</button>}
                {next !== undefined && <button onClick={() => setFrom(next)}>{words.morePrefixes}</button>}
              </p>
            )}
          </>
        )}
      </Loaded>
    </Panel>
  );
}
