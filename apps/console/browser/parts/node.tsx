import { useRef, useState } from 'preact/hooks';
import type { Failure, NodeAction, NodeView } from '../../src/api';
import { useWords } from '../context';
import { linkTo } from '../place';
import { call } from '../server';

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

/** Returns a function that draws the buttons of a node, and the failure of the latest action. */
export function useNodeActions(refresh: () => void) {
  const words = useWords();
  const [failure, setFailure] = useState<Failure>();
  const busy = useRef(false);
  const act = async ({ name }: NodeView, action: NodeAction): Promise<void> => {
    if (busy.current) return;
    busy.current = true;
    const answer = await call('nodeAction', { node: name, action });
    busy.current = false;
    setFailure('failure' in answer ? answer.failure : undefined);
    refresh();
  };
  // The buttons have no keys, so Kill becomes Start in place and keeps the focus.
  const buttonsOf = (node: NodeView) => (
    <span class="actions">
      {node.actions.map((action) => (
        <button
          class={action}
          aria-label={`${words.actions[action]} ${node.id}`}
          onClick={() => void act(node, action)}
        >
          {words.actions[action]}
        </button>
      ))}
    </span>
  );
  return { buttonsOf, failure };
}
