import type { JSX } from 'preact';
import type { CollectionShape } from '../../src/api';
import { useWords } from '../context';

/** Lists the rules of a collection. Shows nothing if it has none. */
export function CollectionRules({ of: info }: { of: CollectionShape }): JSX.Element | null {
  const { rules: words, collections } = useWords();
  const { version, shape, derives, checks = [], references = [], referrers = [] } = info;
  const nameOf = (rule: { name: string; state: string }): string =>
    rule.state === 'building' ? `${rule.name} ${collections.building}` : rule.name;
  const facts: [name: string, text: string][] = [];
  if (version) facts.push([words.version, String(version)]);
  for (const check of checks) facts.push([words.check(nameOf(check)), check.condition]);
  for (const reference of references) {
    const { collection, on, onDelete } = reference;
    const fields = `${Object.values(on).join(', ')} → ${collection} (${Object.keys(on).join(', ')})`;
    facts.push([words.reference(nameOf(reference)), `${fields}; ${words.onDelete[onDelete]}`]);
  }
  if (referrers.length > 0) facts.push([words.referrers, referrers.join(', ')]);
  if (derives) facts.push([words.derive, words.derives]);
  if (shape) facts.push([words.shape, shape === 'unknown' ? words.unknownShape : JSON.stringify(shape)]);
  if (facts.length === 0) return null;
  return (
    <details class="rules plan">
      <summary>{words.title}</summary>
      {facts.map(([name, text]) => (
        <dl>
          <div>
            <dt>{name}</dt>
            <dd>
              <code>{text}</code>
            </dd>
          </div>
        </dl>
      ))}
    </details>
  );
}
