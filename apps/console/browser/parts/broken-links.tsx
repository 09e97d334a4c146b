import type { ClusterView } from '../../src/api';
import { useWords } from '../context';
import { Panel } from './panel';

/** Names the pairs of running nodes whose link is broken. */
export function BrokenLinks({ cluster: { brokenLinks } }: { cluster: ClusterView }) {
  const words = useWords().links;
  if (brokenLinks.length === 0) return null;
  return (
    <Panel name="links" title={words.title}>
      {brokenLinks.map(({ hosts, links }) => (
        <div key={links[0]?.nodes.join()}>
          {hosts && <h3>{words.machines(...hosts)}</h3>}
          <ul>
            {links.map(({ nodes, via }) => (
              <li key={nodes.join()}>
                <b>{words.pair(...nodes)}</b> {via.length > 0 && <span class="tag">{words.relayed(via)}</span>}
              </li>
            ))}
          </ul>
        </div>
      ))}
      <p>{words.advice}</p>
    </Panel>
  );
}
