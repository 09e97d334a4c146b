import type { JSX } from 'preact';
import type { ClusterView, Examination, Finding } from '../../src/api';
import { useWords } from '../context';
import { timeText } from '../format';
import { useLive } from '../server';
import { Loaded, Panel } from './panel';

/** Shows the findings of `synod doctor`. The server decides when to examine the cluster again. */
export function Findings({ cluster }: { cluster: ClusterView }): JSX.Element | null {
  const words = useWords().doctor;
  const { result, failure } = useLive('findings', {}, { everyMs: 2_000 });
  const examination = result?.examination;
  if (result !== undefined && examination === undefined) return null;
  // Findings from before a failure or a recovery would contradict the line at the top.
  const isOutdated = examination !== undefined && examination.outage !== cluster.outage;
  const aside = examination && !isOutdated && <span class="faint">{words.examined(timeText(examination.atMs))}</span>;
  return (
    <Panel name="findings" title={words.title} aside={aside}>
      <Loaded live={{ result: examination, failure }}>
        {(found) => (isOutdated ? <p class="empty">{words.outdated}</p> : <List {...found} />)}
      </Loaded>
    </Panel>
  );
}

/** Shows the findings of each rule under one heading in the visitor's language. */
function List({ findings, notChecked, isRoot }: Examination): JSX.Element {
  const words = useWords().doctor;
  const firsts = findings.filter((each) => each === findings.find(({ rule }) => rule === each.rule));
  return (
    <>
      {firsts.map(({ rule, severity }) => (
        <div key={rule} class="record finding" data-rule={rule}>
          <p>
            <b class={`tag ${severity === 'problem' ? 'silent' : 'not-ready'}`}>{words[severity]}</b>{' '}
            <b>{words.rules[rule]}</b>
          </p>
          <Sentences findings={findings.filter((each) => each.rule === rule)} translation={words.advice?.[rule]} />
        </div>
      ))}
      {notChecked.map((gap) => (
        <p class="hint">
          {words.notChecked} <span lang="en">{gap}</span>
        </p>
      ))}
      <p class="hint">
        {findings.length === 0 && words.none} {!isRoot && words.needsRoot} {words.more} <code>synod doctor</code>
      </p>
    </>
  );
}

/** Shows the facts and the advice of one rule. A translation is the same for all its findings, so the doctor's own advice stays at hand. */
function Sentences({
  findings,
  translation,
}: {
  findings: readonly Finding[];
  translation: string | undefined;
}): JSX.Element {
  const words = useWords().doctor;
  // Many nodes often share their advice.
  const adviceAt = (at: number): JSX.Element | false =>
    findings[at]?.advice !== findings[at + 1]?.advice && (
      <p class="hint" lang="en">
        {findings[at]?.advice}
      </p>
    );
  return (
    <div>
      {findings.map(({ what }, at) => (
        <>
          <p lang="en">{what}</p>
          {translation === undefined && adviceAt(at)}
        </>
      ))}
      {translation !== undefined && (
        <>
          <p class="hint">{translation}</p>
          <details class="original">
            <summary>{words.original}</summary>
            {findings.map((_, at) => adviceAt(at))}
          </details>
        </>
      )}
    </div>
  );
}
