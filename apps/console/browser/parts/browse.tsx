import { useLayoutEffect, useState } from 'preact/hooks';
import { useWords } from '../context';
import { linkTo, type PageName, type Place } from '../place';
import { firstPage } from './pager';

export function PrefixField({ page, prefix }: { page: PageName; prefix: string }) {
  const words = useWords();
  const [typed, setTyped] = useState(prefix);
  // An effect after the paint would erase what was typed meanwhile.
  useLayoutEffect(() => setTyped(prefix), [prefix]);
  const submit = (event: Event): void => {
    event.preventDefault();
    location.hash = linkTo(page, { prefix: typed });
  };
  return (
    <form role="search" onSubmit={submit}>
      <input
        type="search"
        value={typed}
        onInput={({ currentTarget }) => setTyped(currentTarget.value)}
        aria-label={words.prefix}
        placeholder={words.prefixExample}
        autocapitalize="off"
        spellcheck={false}
      />
      <button>{words.show}</button>
    </form>
  );
}

/** Shows a group of links, and marks the selected link. Each link sets the URL parameter `name`. The first choice is the default. */
export function Choices({ page, query, name, choices }: Place & { name: string; choices: Record<string, string> }) {
  const [first] = Object.keys(choices);
  return (
    <span class="choices">
      {Object.entries(choices).map(([value, label]) => (
        <a
          href={linkTo(page, { ...query, ...firstPage(), [name]: value })}
          aria-current={value === (query[name] ?? first)}
        >
          {label}
        </a>
      ))}
    </span>
  );
}
