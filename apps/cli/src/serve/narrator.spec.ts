import { ManualTime } from '@synod/metadata/testing';
import { ELECTIONS_US, Narrator } from './narrator';

let time: ManualTime;
let narrator: Narrator;
let printed: string[];

beforeEach(() => {
  [time, printed] = [new ManualTime(), []];
  narrator = new Narrator(time, (line) => printed.push(line));
});

function log(node: string, fields: object): void {
  narrator.read(node, JSON.stringify({ level: 'info', message: 'any wording', ...fields }));
}

it('the elections of one moment take one line for each node', async () => {
  for (let shard = 0; shard < 9; shard++) log(shard === 1 ? 'b' : 'a', { event: 'elected', group: `s${shard}` });
  log('m', { event: 'elected', epoch: 4 });
  await time.advance(ELECTIONS_US);
  expect(printed).toEqual([
    'a leads s0, s2, s3, s4, s5, s6 and 2 more\n',
    'b leads s1\n',
    'm leads the masters (epoch 4)\n',
  ]);
});

it('a traced step appears at once, after the elections that preceded it', () => {
  log('a', { event: 'elected', group: 's', ballot: '1.2' });
  log('a', { event: 'deposed', group: 's' });
  log('a', { event: 'elected', group: 's', ballot: '3.2' });
  log('a', { traceId: 'hello', step: 'apply', message: 'applied instance 7', durationMs: 1.26 });
  expect(printed).toEqual([
    'a leads s (ballot 1.2)\n',
    'a no longer leads s\n',
    'a leads s (ballot 3.2)\n',
    'a [hello] applied instance 7 (1.3 ms)\n',
  ]);
});

it('an odd trace id stays text in its line', () => {
  log('a', { traceId: '城\n\u001b[2J', step: 'apply', message: 'applied' });
  expect(printed).toEqual(['a [城\\x0a\\x1b[2J] applied\n']);
});

it('other lines are not shown', async () => {
  log('a', { message: 'leads group' });
  log('a', { traceId: 'hello', message: 'a job ended' });
  for (const text of ['', 'null', '{ cut', '    at main.js:1']) narrator.read('a', text);
  await time.advance(ELECTIONS_US);
  expect(printed).toEqual([]);
});

it('the leaders of a stopping cluster step down in silence', async () => {
  log('a', { event: 'deposed', group: 's' });
  narrator.silence();
  await time.advance(ELECTIONS_US);
  expect(printed).toEqual([]);
});
