import type { ComponentChildren, JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { Failure, NodeAction, NodeView } from '../../src/api';
import { useWords } from '../context';
import { linkTo } from '../place';
import { call } from '../server';
import { Action, ChangeNotice } from './actions';

/** Shows a node's id and a health indicator. A node that is paused or unhealthy also gets a text label. */
export function NodeName({ node }: { node: NodeView }) {
  const words = useWords();
  const isOverloaded = node.health === 'up' && node.vitals?.overloaded === true;
  const [tone, health] = isOverloaded ? ['not-ready', words.overloaded] : [node.health, words.health[node.health]];
  const state = node.actions.includes('resume') ? words.paused : tone === 'up' ? undefined : health;
  return (
    <span class="node" data-node={node.id} data-health={node.health}>
      <i class={`dot ${tone}`} role="img" aria-label={health} />
      <a href={linkTo('nodes', { node: node.name })}>{node.id}</a>
      {state === undefined ? (
        node.vitals?.leads && <b class="tag leads">{words.leader}</b>
      ) : (
        <b class={`tag ${tone}`}>{state}</b>
      )}
    </span>
  );
}

/** Returns a function that draws the buttons of a node, and a notice for each node whose latest action has failed. */
export function useNodeActions(refresh: () => void): {
  buttonsOf: (node: NodeView) => JSX.Element;
  notices: ComponentChildren;
} {
  const words = useWords();
  const [failures, setFailures] = useState<Readonly<Record<string, Failure | undefined>>>({});
  const act = async ({ name }: NodeView, action: NodeAction): Promise<void> => {
    const answer = await call('nodeAction', { node: name, action });
    setFailures((old) => ({ ...old, [name]: 'failure' in answer ? answer.failure : undefined }));
    refresh();
  };
  // The buttons have no keys, so Kill becomes Start in place and keeps the focus.
  const buttonsOf = (node: NodeView): JSX.Element => (
    <span class="actions">
      {node.actions.map((action) => (
        <Action
          kind={action}
          label={words.actions[action]}
          name={`${words.actions[action]} ${node.id}`}
          action={() => act(node, action)}
        />
      ))}
    </span>
  );
  const notices = Object.entries(failures).map(
    ([name, failure]) => failure && <ChangeNotice key={name} failure={failure} />,
  );
  return { buttonsOf, notices };
}
