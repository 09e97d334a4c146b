import { createContext, type JSX } from 'preact';
import { useContext, useLayoutEffect, useReducer } from 'preact/hooks';
import type { Fact } from '../../src/model/scene';
import { EN, type Label } from '../../src/text/en';
import { fill, type Words } from '../../src/text/types';
import type { Playback } from './playback';

export const Language = createContext<Words<Label>>(EN);

/** Returns the UI texts in the user's language. */
export function useWords(): Words<Label> {
  return useContext(Language);
}

/** Redraws the calling component whenever the playback's state or clock changes. */
export function useUpdates(playback: Playback, of: 'state' | 'clock'): void {
  const [, redraw] = useReducer((count: number) => count + 1, 0);
  useLayoutEffect(() => playback.subscribe(of, () => redraw(undefined)), [playback, of]);
}

/** Shows a text, with the parts between backticks as code. */
export function Prose({ text }: { readonly text: string }): JSX.Element {
  return <>{text.split('`').map((part, index) => (index % 2 === 0 ? part : <code key={index}>{part}</code>))}</>;
}

export function Sentence({ fact }: { readonly fact: Fact }): JSX.Element {
  return <Prose text={fill(useWords().topics[fact.topic], fact.args)} />;
}

/** Joins class names, and leaves out those that are false. */
export function classes(...names: (string | false | undefined)[]): string {
  return names.filter(Boolean).join(' ');
}
