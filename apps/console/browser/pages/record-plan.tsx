import type { JSX } from 'preact';
import type { RecordPlan } from '../../src/api';
import { useWords } from '../context';

/** Shows the plan of a query, with the plans of its relations indented below it. */
export function Plan({ plan: { reads, sortedInMemory, advice, has, include } }: { plan: RecordPlan }): JSX.Element {
  const words = useWords().collections;
  const fact = (name: string, text: string | undefined) =>
    text && (
      <div>
        <dt>{name}</dt>
        <dd>
          <code>{text}</code>
        </dd>
      </div>
    );
  return (
    <div class="plan">
      {reads.map(({ index, ranges, filter, covers }) => (
        <dl>
          {fact(words.reads, index)}
          {fact(words.ranges, ranges.join('; ') || words.wholeIndex)}
          {fact(words.filter, filter)}
          {fact(words.covers, covers && words.covered[covers])}
        </dl>
      ))}
      {(sortedInMemory.length > 0 || advice !== undefined) && (
        <dl>
          {fact(words.sortedInMemory, sortedInMemory.join(', '))}
          {fact(words.advice, advice)}
        </dl>
      )}
      {has.map((related) => (
        <>
          <dl>
            {fact(words.has, related.collection)}
            {fact(words.lead, words.leads[related.lead])}
          </dl>
          <Plan plan={related} />
        </>
      ))}
      {include.map((related) => (
        <>
          <dl>{fact(words.included, `${related.name}: $${related.kind} ${related.collection}`)}</dl>
          <Plan plan={related} />
        </>
      ))}
    </div>
  );
}
