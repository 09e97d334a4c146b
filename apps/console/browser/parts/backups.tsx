import type { ClusterView } from '../../src/api';
import { useWords } from '../context';
import { durationText } from '../format';
import { Panel } from './panel';

/** Shows the age of each backup's last restorable moment, or a hint if the cluster should have a backup. */
export function Backups({ cluster: { backups, lacksBackup } }: { cluster: ClusterView }) {
  const words = useWords().backups;
  if (backups.length === 0 && !lacksBackup) return null;
  return (
    <Panel name="backups" title={words.title}>
      {lacksBackup && (
        <p>
          {words.none} <code>synod backup follow PLACE</code>
        </p>
      )}
      {backups.map(({ kind, place, host, ageMs, behind }) => (
        <p key={`${kind} ${place}`}>
          <b>{ageMs === undefined ? words.noMoment : words.restorable(durationText(ageMs))}</b>{' '}
          {behind && <span class="tag not-ready">{words.behind}</span>} {words[kind](host)} <code>{place}</code>
        </p>
      ))}
    </Panel>
  );
}
