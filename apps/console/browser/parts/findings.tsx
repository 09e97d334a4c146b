import type { Examination } from '../../src/api';
import { useWords } from '../context';
import { timeText } from '../format';
import { useLive } from '../server';
import { Loaded, Panel } from './panel';

/** Shows the findings of `synod doctor`. The server decides when to examine the cluster again. */
export function Findings() {
  const words = useWords().doctor;
  const { result, failure } = useLive('findings', {}, { everyMs: 2_000 });
  const examination = result?.examination;
  if (result !== undefined && examination === undefined) return null;
  const aside = examination && <span class="faint">{words.examined(timeText(examination.atMs))}</span>;
  return (
    <Panel name="findings" title={words.title} aside={aside}>
      <Loaded live={{ result: examination, failure }}>{(found) => <List {...found} />}</Loaded>
    </Panel>
  );
}

/** Shows the findings of each rule under one heading in the visitor's language. Many nodes often share a finding and its advice. */
function List({ findings, notChecked, isRoot }: Examination) {
  const words = useWords().doctor;
  const titles: Readonly<Record<string, string>> = words.rules;
  const firsts = findings.filter((each) => each === findings.find(({ rule }) => rule === each.rule));
  return (
    <>
      {firsts.map(({ rule, severity }) => (
        <div key={rule} class="record finding" data-rule={rule}>
          <p>
            <b class={`tag ${severity === 'problem' ? 'silent' : 'not-ready'}`}>{words[severity]}</b>{' '}
            <b>{titles[rule] ?? rule}</b>
          </p>
          <div lang="en">
            {findings
              .filter((each) => each.rule === rule)
              .map(({ what, advice }, at, all) => (
                <>
                  <p>{what}</p>
                  {advice !== all[at + 1]?.advice && <p class="hint">{advice}</p>}
                </>
              ))}
          </div>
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
