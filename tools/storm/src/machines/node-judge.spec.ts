import { NodeJudge } from './node-judge';

const NO_SPACE = 'error: write-ahead log: cannot write wal/000000000009.wal: ENOSPC: no space left on device';

/** Returns the checks that fail after a process has lived through some events. */
function failedAfter(life: (judge: NodeJudge) => void): string[] {
  const judge = new NodeJudge('n1');
  judge.started();
  life(judge);
  return Object.entries(judge.check()).flatMap(([name, { verdict }]) => (verdict === 'legal' ? [] : [name]));
}

describe('the judge of a node', () => {
  it('accepts a kill by the storm, but not a second death', () => {
    const killed = (judge: NodeJudge): void => {
      judge.killing();
      judge.ended('SIGKILL');
    };
    expect(failedAfter(killed)).toEqual([]);
    const killedTwice = (judge: NodeJudge): void => {
      killed(judge);
      judge.started();
      judge.ended('SIGKILL');
    };
    expect(failedAfter(killedTwice)).toEqual(['no-process-dies-unasked']);
  });

  it.each([
    ['full', NO_SPACE, 'exit code 1', []],
    ['free', NO_SPACE, 'exit code 1', ['no-process-dies-unasked']],
    ['full', 'InvariantViolation: applied-in-order', 'exit code 1', ['no-process-dies-unasked']],
    ['full', '{"level":"warn","reason":"ENOSPC"}', 'exit code 1', ['no-process-dies-unasked']],
    ['full', NO_SPACE, 'SIGBUS', ['no-process-dies-unasked']],
  ] as const)('judges an end on a %s disk, after "%s", with %s', (disk, line, how, failed) => {
    const life = (judge: NodeJudge): void => {
      judge.diskBecame(disk);
      judge.logged(line);
      judge.ended(how);
    };
    expect(failedAfter(life)).toEqual(failed);
  });

  it.each([
    ['damaged', 'the data folder is corrupt', []],
    ['sound', 'the data folder is corrupt', ['no-error-is-logged']],
    ['damaged', 'not repaired from peers; continuing with the corrupt data folder', ['no-error-is-logged']],
    ['damaged', 'a replica differs from the majority', ['no-error-is-logged']],
  ] as const)('judges a node with a %s store that logs "%s"', (store, message, failed) => {
    const life = (judge: NodeJudge): void => {
      judge.storeBecame(store);
      judge.logged(JSON.stringify({ level: 'error', message }));
    };
    expect(failedAfter(life)).toEqual(failed);
  });

  it.each([
    ['faulty', []],
    ['recovered', ['no-error-is-logged']],
  ] as const)('judges the report of an outage in a %s cluster', (state, failed) => {
    const life = (judge: NodeJudge): void => {
      judge.clusterBecame(state);
      judge.logged('{"level":"error","message":"shards have no majority; start the other storage nodes"}');
    };
    expect(failedAfter(life)).toEqual(failed);
  });

  it('accepts a warning in the log, but no error', () => {
    expect(failedAfter((judge) => judge.logged('{"level":"warn","message":"not ready"}'))).toEqual([]);
    const differ = '{"level":"error","message":"the states of members differ"}';
    expect(failedAfter((judge) => judge.logged(differ))).toEqual(['no-error-is-logged']);
  });
});
