import { useWords } from '../context';
import { NAMESPACE, useLive } from '../server';

/** A search reads one key of each namespace, and new ones are rare. */
const REFRESH_MS = 10_000;

/** Chooses the namespace that all pages show. The choice is part of the address, so a change loads the page again. */
export function Namespaces() {
  const words = useWords();
  const { result = [] } = useLive('namespaces', {}, { everyMs: REFRESH_MS });
  const names = [...new Set(['', ...result, NAMESPACE ?? ''])];
  if (names.length === 1) return null;
  const choose = (menu: HTMLSelectElement): void => {
    const name = menu.value;
    // A visitor with a draft may choose to stay.
    menu.value = NAMESPACE ?? '';
    const search = name === '' ? '' : `?${new URLSearchParams({ namespace: name })}`;
    // The parameters of a page name a key or a queue of the former namespace.
    location.assign(location.pathname + search + location.hash.replace(/\?.*/s, ''));
  };
  return (
    <select aria-label={words.namespace} value={NAMESPACE ?? ''} onChange={(event) => choose(event.currentTarget)}>
      {names.map((name) => (
        <option key={name} value={name}>
          {name || words.defaultNamespace}
        </option>
      ))}
    </select>
  );
}
