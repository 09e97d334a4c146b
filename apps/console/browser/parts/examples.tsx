import type { ComponentChildren } from 'preact';
import type { Group } from '../../src/api';
import { useWords } from '../context';

/** Shows the first item of a group, and folds the others away. */
export function Examples<Item>({ of, children }: { of: Group<Item>; children: (item: Item) => ComponentChildren }) {
  const words = useWords().groups;
  const [first, ...others] = of.examples;
  return (
    <>
      {children(first)}
      {others.length > 0 && (
        <details class="examples">
          <summary>{words.more(others.length)}</summary>
          {others.map(children)}
        </details>
      )}
    </>
  );
}
