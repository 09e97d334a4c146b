import { useState } from 'preact/hooks';
import type { Failure } from '../../src/api';
import { useWords } from '../context';
import { Notice } from '../parts/panel';
import { signIn } from '../server';

export function SignIn({ done }: { done: () => void }) {
  const words = useWords().signIn;
  const [state, setState] = useState<Failure | 'waiting'>();
  const submit = async (event: Event & { currentTarget: HTMLFormElement }): Promise<void> => {
    event.preventDefault();
    if (state === 'waiting') return;
    const fields = new FormData(event.currentTarget);
    setState('waiting');
    const failure = await signIn(fields.get('user') as string, fields.get('password') as string);
    setState(failure);
    if (failure === undefined) done();
  };
  return (
    <form class="panel sign-in" onSubmit={(event) => void submit(event)}>
      <h1>{words.title}</h1>
      <p class="faint">{words.intro}</p>
      <label>
        {words.user}
        <input name="user" autocomplete="username" autocapitalize="off" required />
      </label>
      <label>
        {words.password}
        <input name="password" type="password" autocomplete="current-password" required />
      </label>
      {typeof state === 'object' && (
        <Notice
          {...(state.kind === 'unauthenticated'
            ? { failure: { ...state, message: '' }, sentence: words.wrong }
            : {
                failure: state,
                sentence: ['no-console', 'unavailable'].includes(state.kind) ? words.unanswered : undefined,
              })}
        />
      )}
      <button class="primary">{state === 'waiting' ? words.waiting : words.title}</button>
      <p class="hint">
        {words.noPassword} <code>synod user add NAME --role root</code>
      </p>
    </form>
  );
}
