import { useState } from 'preact/hooks';
import { useWords } from '../context';

interface ConfirmedProps {
  readonly label: string;
  readonly confirmation: string;
  /** Action to run. The one from the time of the first press runs, so a refresh cannot change what the visitor confirms. */
  readonly action: () => Promise<void>;
}

/** Button for an action that cannot be undone. It needs a second press. */
export function Confirmed({ label, confirmation, action }: ConfirmedProps) {
  const words = useWords();
  const [asked, setAsked] = useState<{ readonly action: () => Promise<void>; readonly isSent: boolean }>();
  const press = ({ detail: clicks }: MouseEvent): void => {
    if (asked === undefined) return setAsked({ action, isSent: false });
    if (asked.isSent || clicks > 1) return;
    setAsked({ ...asked, isSent: true });
    void asked.action().finally(() => setAsked(undefined));
  };
  return (
    <>
      <button type="button" class={asked && 'danger'} disabled={asked?.isSent} onClick={press}>
        {asked ? confirmation : label}
      </button>
      {asked?.isSent === false && (
        <button type="button" onClick={() => setAsked(undefined)}>
          {words.cancel}
        </button>
      )}
    </>
  );
}
