import { useEffect, useState } from 'preact/hooks';
import type { Answer, CallName, Failure, RequestOf, ResultOf } from '../src/api';

/** Key of the token in `sessionStorage`. A cookie is unsafe: browsers send it to every port of the host, and a job may listen on one. */
const TOKEN = 'synod-token';
/** Key in `localStorage` of the key from the printed link, which all tabs share. */
const OWNER_KEY = 'synod-owner-key';
/** Time limit for one call. The server's own limits are shorter. */
const CALL_MS = 45_000;
const REFRESH_MS = 1_000;
/** Delay before retrying a call that failed with `permission-denied`. The delay is long because nodes log each denial. */
const REFUSED_MS = 30_000;
/** Pause after a call, as a multiple of the call's duration. Expensive calls thus repeat less often, which limits the cluster's load. */
const REST_FACTOR = 4;
const REST_MS_MAX = 10_000;

/** Namespace that this tab shows, as in `/?namespace=staging`; undefined for the default one. */
export const NAMESPACE = new URLSearchParams(location.search).get('namespace') || undefined;

/** Moves the key of the printed link out of the address, from where it would get into shared links. */
export function keepOwnerKey(): void {
  const [, key] = /^#key=(.+)/.exec(location.hash) ?? [];
  if (key === undefined) return;
  localStorage.setItem(OWNER_KEY, key);
  history.replaceState(null, '', location.pathname + location.search);
}

/** Calls the server. Never rejects: a server that does not answer is a failure of kind `no-console`. */
export async function call<Name extends CallName>(
  name: Name,
  request: RequestOf<Name>,
  signal?: AbortSignal,
): Promise<Answer<ResultOf<Name>>> {
  const limit = new AbortController();
  const abort = (): void => limit.abort();
  const timer = setTimeout(abort, CALL_MS);
  signal?.addEventListener('abort', abort);
  try {
    const response = await fetch(`api/${name}`, {
      method: 'POST',
      headers: { 'content-type': 'application/json', 'x-synod-token': sessionStorage.getItem(TOKEN) ?? '' },
      body: JSON.stringify({ ...request, namespace: NAMESPACE, ownerKey: localStorage.getItem(OWNER_KEY) }),
      signal: limit.signal,
    });
    if (!response.ok) return { failure: { kind: 'no-console', message: await response.text() } };
    return (await response.json()) as Answer<ResultOf<Name>>;
  } catch {
    return { failure: { kind: 'no-console', message: '' } };
  } finally {
    clearTimeout(timer);
    signal?.removeEventListener('abort', abort);
  }
}

/** Signs in, and returns the failure, if any. */
export async function signIn(user: string, password: string): Promise<Failure | undefined> {
  await greet();
  const answer = await call('signIn', { user, password });
  if ('failure' in answer) return answer.failure;
  sessionStorage.setItem(TOKEN, answer.result.token);
  return undefined;
}

export async function signOut(): Promise<void> {
  await call('signOut', {});
  sessionStorage.removeItem(TOKEN);
}

/** Replaces a rejected token with the console's own token. Returns whether the tab has another token now. */
async function greet(rejected = sessionStorage.getItem(TOKEN)): Promise<boolean> {
  const answer = await call('hello', {});
  // A login may have ended in the meantime, and its token must stay.
  if ('result' in answer && sessionStorage.getItem(TOKEN) === rejected)
    sessionStorage.setItem(TOKEN, answer.result.token);
  return sessionStorage.getItem(TOKEN) !== rejected;
}

/** Latest result of a repeated call. After a failure, `result` is the last one that arrived. */
export interface Live<Result> {
  readonly result?: Result | undefined;
  readonly failure?: Failure | undefined;
}

/**
 * Repeats a call while the component is shown and the tab is visible. Each answer replaces the one before, so nothing accumulates.
 * @param options.version number whose change repeats the call at once
 */
export function useLive<Name extends CallName>(
  name: Name,
  request: RequestOf<Name>,
  { everyMs = REFRESH_MS, version = 0 } = {},
): Live<ResultOf<Name>> {
  const question = JSON.stringify(request);
  const [state, setState] = useState<Live<ResultOf<Name>> & { question: string }>({ question });
  useEffect(() => {
    const gone = new AbortController();
    let timer = 0;
    const refresh = async (): Promise<void> => {
      const startedMs = performance.now();
      const answer = document.hidden ? undefined : await ask(name, request, gone.signal);
      if (gone.signal.aborted) return;
      const failure = answer !== undefined && 'failure' in answer ? answer.failure : undefined;
      const isRefused = failure?.kind === 'permission-denied' || failure?.kind === 'unauthenticated';
      if (answer !== undefined)
        setState((old) => ({
          ...(old.question === question && !isRefused && { result: old.result }),
          ...answer,
          question,
        }));
      // A query that examines too many records fails only after that work.
      const hasWorked = failure === undefined || failure.kind === 'failed-precondition';
      const restMs = hasWorked && name !== 'cluster' ? REST_FACTOR * (performance.now() - startedMs) : 0;
      const pauseMs =
        failure?.kind === 'permission-denied' ? REFUSED_MS : Math.max(everyMs, Math.min(restMs, REST_MS_MAX));
      // Only a login can help, and the login repeats the call.
      if (name === 'cluster' && failure?.kind === 'unauthenticated') return;
      timer = setTimeout(() => void refresh(), answer === undefined ? REFRESH_MS : pauseMs);
    };
    void refresh();
    return () => {
      gone.abort();
      clearTimeout(timer);
    };
  }, [name, question, everyMs, version]);
  return state.question === question ? state : {};
}

/**
 * Calls the server. If the `cluster` call finds the token invalid, for example after a restart, gets a new token and retries. Only that
 * call needs this check, because every page makes it.
 */
async function ask<Name extends CallName>(name: Name, request: RequestOf<Name>, signal: AbortSignal) {
  const token = sessionStorage.getItem(TOKEN);
  const answer = await call(name, request, signal);
  const hasEnded = name === 'cluster' && 'failure' in answer && answer.failure.kind === 'unauthenticated';
  return hasEnded && !signal.aborted && (await greet(token)) ? call(name, request, signal) : answer;
}
