import type { JSX } from 'preact';
import type { Flight, NodeView, Scene } from '../../src/model/scene';
import { type Command, linkName, type Verb } from '../../src/model/script';
import { fill } from '../../src/text/types';
import { Sentence, useWords } from './context';
import type { Selection } from './diagram';
import type { Playback } from './playback';

interface Props {
  readonly playback: Playback;
  readonly selection: Selection | undefined;
  readonly select: (selection: Selection | undefined) => void;
}

/** Offers the commands of the selected node or message, and those of the whole stage. */
export function Actions({ playback, selection, select }: Props): JSX.Element {
  const { labels } = useWords();
  const scene = playback.frame?.scene;
  const node = scene?.nodes.find(({ id }) => selection?.kind === 'node' && id === selection.id);
  const message = scene?.flights.find(({ id, lost }) => selection?.kind === 'message' && id === selection.id && !lost);
  const give = (command: Command): void => playback.command(command);
  const tamper = (command: Command): void => {
    give(command);
    select(undefined);
  };
  return (
    <div class="actions" tabIndex={-1}>
      {scene && node && <NodeActions scene={scene} node={node} give={give} />}
      {message && <MessageActions message={message} give={tamper} />}
      {!node && !message && scene?.nodes.length !== 0 && <p class="hint">{labels.hint}</p>}
      {scene !== undefined && scene.commands.length > 0 && (
        <div class="row">
          {scene.commands.map((command) => (
            <Button key={`${command.verb} ${command.target}`} command={command} give={give} />
          ))}
        </div>
      )}
    </div>
  );
}

type Give = (command: Command) => void;

function NodeActions({ scene, node, give }: { scene: Scene; node: NodeView; give: Give }): JSX.Element {
  const { labels } = useWords();
  const peers = scene.nodes.filter(({ id }) => id !== node.id);
  return (
    <>
      <div class="row" role="group" aria-label={node.id}>
        <b>{node.id}</b>
        {/* Keyed by position, so that the focus stays on the button when "Crash" turns into "Restart". */}
        {node.verbs.map((verb, index) => (
          <Button key={index} command={{ verb, target: node.id }} give={give} />
        ))}
      </div>
      <div class="row small" role="group" aria-label={labels.links}>
        <span>{labels.links}</span>
        {peers.map(({ id }) => {
          const target = linkName(node.id, id);
          const verb: Verb = scene.cuts.includes(target) ? 'heal' : 'cut';
          return <Button key={id} command={{ verb, target }} name={id} give={give} />;
        })}
      </div>
    </>
  );
}

function MessageActions({ message, give }: { message: Flight; give: Give }): JSX.Element {
  const { labels } = useWords();
  return (
    <>
      <div class="row" role="group" aria-label={message.label}>
        <code>{message.label}</code>
        {message.verbs.map((verb) => (
          <Button key={verb} command={{ verb, target: message.id }} give={give} />
        ))}
      </div>
      <p class="hint">
        {labels.onArrival} <Sentence fact={message} />
      </p>
    </>
  );
}

/** @param name name of the target in the label, if it differs from the command's own */
function Button({ command, name, give }: { command: Command; name?: string; give: Give }): JSX.Element | null {
  const { verbs } = useWords();
  if (command.verb === 'next') return null;
  return (
    <button onClick={() => give(command)}>{fill(verbs[command.verb], { target: name ?? command.target ?? '' })}</button>
  );
}
