import type { ComponentChildren } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import type { Failure } from '../../src/api';
import { useWords } from '../context';
import type { Live } from '../server';

interface PanelProps {
  readonly title: string;
  /** Class of the panel, which tests and the layout use. */
  readonly name: string;
  readonly aside?: ComponentChildren;
  /** Name of the chosen item that the panel shows. The panel takes the focus whenever the name changes. */
  readonly chosen?: string;
  readonly children: ComponentChildren;
}

export function Panel({ title, name, aside, chosen, children }: PanelProps) {
  const heading = useRef<HTMLHeadingElement>(null);
  useEffect(() => {
    if (chosen !== undefined) heading.current?.focus();
  }, [chosen]);
  return (
    <section class={`panel ${name}`}>
      <div class="head">
        <h2 ref={heading} tabIndex={-1}>
          {title}
        </h2>
        {aside}
      </div>
      {children}
    </section>
  );
}

/** Shows the result of a repeated call, or a sentence that says why there is none. */
export function Loaded<Result>({
  live,
  children,
}: {
  live: Live<Result>;
  children: (result: Result) => ComponentChildren;
}) {
  const { result, failure } = live;
  const words = useWords();
  return (
    <>
      {failure && <Notice failure={failure} isStale={result !== undefined} />}
      {result === undefined ? !failure && <p class="empty loading">{words.loading}</p> : children(result)}
    </>
  );
}

/** Explains a failure in the visitor's language. The cluster's own message follows, in English. */
export function Notice({
  failure,
  sentence,
  isStale = false,
}: {
  failure: Failure;
  sentence?: string | undefined;
  isStale?: boolean;
}) {
  const words = useWords();
  const known: Readonly<Record<string, string>> = words.failures;
  return (
    <p class={`notice ${failure.kind}`}>
      <span role="status">
        {sentence ?? known[failure.kind] ?? words.failures.internal} {isStale && words.stale}
      </span>
      <small lang="en">{failure.message}</small>
    </p>
  );
}

/** Names the nodes whose part of a list is missing. */
export function Missing({ nodes }: { nodes: readonly string[] }) {
  const words = useWords();
  return nodes.length === 0 ? null : <p class="notice">{words.missing(nodes.join(', '))}</p>;
}
