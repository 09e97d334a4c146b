import type { Labels } from '../../src/api';
import { useWords } from '../context';

/** Shows the caller and the data of a row, and below them its shape. */
export function Names({ of }: { of: Labels }) {
  const all = useWords();
  const words = all.labels;
  if (Object.values(of).every((label) => label === null)) return <span class="faint">{words.others}</span>;
  const { kind, name, index, shape } = of;
  const named = (['user', 'application', 'namespace'] as const).filter((label) => of[label]);
  if (named.length === 0 && kind === undefined)
    return <span class="faint">{of.namespace === '' ? all.defaultNamespace : words.unnamed}</span>;
  return (
    <>
      <span class="names">
        {named.map((label) => (
          <span>
            <span class="faint">{words[label]}</span> <bdi>{of[label]}</bdi>{' '}
          </span>
        ))}
        {kind !== undefined && (
          <span>
            <span class="faint">{kind && words.kinds[kind]}</span>{' '}
            <bdi>{kind === 'keys' && name === '' ? words.noPrefix : (name ?? words.others)}</bdi>{' '}
          </span>
        )}
        {index !== undefined && (
          <span>
            <span class="faint">{words.index}</span> <bdi>{index ?? words.others}</bdi>{' '}
          </span>
        )}
      </span>
      {shape !== undefined && <code class="shape">{shape ?? words.others}</code>}
    </>
  );
}
