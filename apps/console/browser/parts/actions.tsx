// Buttons that change something, and the notice about a change that has failed.
import type { ComponentChildren, JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import type { Answer, Failure } from '../../src/api';
import { useWords } from '../context';
import { Notice } from './panel';

/**
 * Makes a double click, or a key that is held down, count as one press on every button of the page. The first press may put another button
 * in the same place: a confirmation, the opposite action, or the button of the next row.
 */
export function ignoreRepeatedPresses(): void {
  const ignoreAtButton = (event: Event): void => {
    if (!(event.target instanceof Element) || event.target.closest('button') === null) return;
    event.preventDefault();
    event.stopPropagation();
  };
  const onClick = (event: MouseEvent): void => {
    if (event.detail > 1) ignoreAtButton(event);
  };
  const onKey = (event: KeyboardEvent): void => {
    if (event.repeat && event.key === 'Enter') ignoreAtButton(event);
  };
  addEventListener('click', onClick, { capture: true });
  addEventListener('keydown', onKey, { capture: true });
}

/** Returns whether an action is under way, and a function that starts an action unless one is. */
export function useOneAtATime(): [isBusy: boolean, start: (action: () => Promise<unknown>) => void] {
  const [isBusy, setBusy] = useState(false);
  // The state changes only with the next drawing, and a second press may come before it.
  const running = useRef(false);
  const start = (action: () => Promise<unknown>): void => {
    if (running.current) return;
    running.current = true;
    setBusy(true);
    void action().finally(() => {
      running.current = false;
      setBusy(false);
    });
  };
  return [isBusy, start];
}

interface ActionProps {
  readonly label: string;
  /** Name for screen readers, if the label does not name the subject. */
  readonly name?: string;
  readonly kind?: string;
  readonly action: () => Promise<unknown>;
}

/** Button that acts at once. While its action is under way, it keeps the focus but takes no press. */
export function Action({ label, name, kind, action }: ActionProps): JSX.Element {
  const [isBusy, start] = useOneAtATime();
  return (
    <button type="button" class={kind} aria-label={name} aria-disabled={isBusy} onClick={() => start(action)}>
      {label}
    </button>
  );
}

interface ConfirmedProps {
  readonly label: string;
  readonly confirmation: string;
  /** Label of the button that withdraws the question. */
  readonly refusal?: string;
  /** Action to run. The one from the time of the first press runs, so a refresh cannot change what the visitor confirms. */
  readonly action: () => Promise<unknown>;
}

/** Button for an action that cannot be undone. It needs a second press. */
export function Confirmed({ label, confirmation, refusal, action }: ConfirmedProps): JSX.Element {
  const words = useWords();
  const [asked, setAsked] = useState<Pick<ConfirmedProps, 'confirmation' | 'action'>>();
  const [isBusy, start] = useOneAtATime();
  const press = (): void => {
    if (asked === undefined) setAsked({ confirmation, action });
    else start(() => asked.action().finally(() => setAsked(undefined)));
  };
  return (
    <>
      <button type="button" class={asked && 'danger'} aria-disabled={isBusy} onClick={press}>
        {asked?.confirmation ?? label}
      </button>
      {asked !== undefined && !isBusy && (
        <button type="button" onClick={() => setAsked(undefined)}>
          {refusal ?? words.cancel}
        </button>
      )}
    </>
  );
}

/** Awaits the answer to a change, and reports whether the change was made. */
export type Change = (sent: Promise<Answer<unknown>>) => Promise<boolean>;

/** Returns a function that awaits a change, and the notice about the last one if it has failed. */
export function useChange(written?: () => void): [change: Change, notice: ComponentChildren] {
  const [failure, setFailure] = useState<Failure>();
  const change: Change = async (sent) => {
    const answer = await sent;
    setFailure('failure' in answer ? answer.failure : undefined);
    written?.();
    return 'result' in answer;
  };
  return [change, failure && <ChangeNotice failure={failure} />];
}

/** Explains the failure of a change, which the page never repeats by itself. Scrolls into view, because its button may be far away. */
export function ChangeNotice({ failure, sentence }: { failure: Failure; sentence?: string | undefined }): JSX.Element {
  const sentences: Readonly<Record<string, string>> = useWords().changeFailures;
  const frame = useRef<HTMLDivElement>(null);
  useEffect(() => void frame.current?.scrollIntoView({ block: 'nearest' }), [failure]);
  return (
    <div ref={frame} class="change-notice">
      <Notice failure={failure} sentence={sentence ?? sentences[failure.kind]} />
    </div>
  );
}
