import { createContext } from 'preact';
import { useContext } from 'preact/hooks';
import type { ClusterView } from '../src/api';
import type { Place } from './place';
import { EN, type Words } from './text/en';

export const WordsContext = createContext<Words>(EN);

export function useWords(): Words {
  return useContext(WordsContext);
}

export interface PageProps {
  readonly cluster: ClusterView;
  readonly query: Place['query'];
  /** Asks for the state of the cluster at once. */
  readonly refresh: () => void;
}
