import { Command } from 'commander';
import { SynodError } from '@synod/runtime';
import { type EndpointOptions, withClient, withEndpoints } from '../session';
import { storyText } from '../story-text';

interface TraceOptions extends EndpointOptions {
  readonly full?: boolean;
  readonly json?: boolean;
}

const HELP = `
Any consensus member gathers a trace, even without a majority. With the permission --operate you see
all steps, and otherwise those of your own calls. An id has up to 64 letters, digits, - and _; Synod
converts any other text, always in the same way. Several calls may share an id, and a job keeps the
id of the call that submitted it.

Work that several calls share appears in the trace of each. The leader records the votes, so their
durations include the network. A step whose cause is missing stands below a placeholder with the
node "?". A client's own steps appear only if the same connection asks for the trace.

Streams record nothing, so the wait for a lock shows only as a pause. An election shows as a failed
call, and then a proposal with a higher ballot. A node that finishes the transaction of a dead
coordinator does not know its id.

Each node also logs its steps at the level info, with "traceId", "step" and "durationMs". It keeps
the newest 10,000 in memory, and drops steps beyond 500 a second or 2,000 for one id. With
--log-level warn, it logs no steps but still keeps them.

The sentence of a step may change. A program should read its "name", and its "attributes", which
begin with "synod.":

  paxos.propose              a proposal, until it is applied      group, ballot, instance
  paxos.accept, wal.sync     a follower's vote; the leader's own  acceptor
  paxos.chosen, paxos.apply  the quorum; the change of state      voters
  Storage/mutate             writes outside a transaction         shard, refused, cause
  2pc.commit                 one attempt of a commit              participants, anchor, attempt
  Storage/prepare            a participant's vote                 shard, vote, cause
  Storage/commit-one-phase   the anchor's or only shard's vote    shard, decision, cause
  2pc.decision               the answer to the client             decision, timestamp, cause
  Storage/resolve            phase 2 at a participant             shard, decision
  job, job.splits            a job; its division                  job; splits, partitions
  job.attempt                a task at a worker                   task, index, worker
  job.shuffle, job.commit    a reducer's sources; the output      outputs, workers

Examples:
  synod kv put greeting hello --trace
  synod trace checkout-42 --json`;

export function traceCommand(): Command {
  return withEndpoints(new Command('trace'))
    .summary('Print what all nodes did for the calls with one trace id.')
    .description(
      'Print what all nodes did for the calls with one trace id, each step below its cause. A call gets an id from the header x-trace-id, from synod.trace() or from --trace. The exit code is 1 if no node has a step.',
    )
    .argument('<id>', 'trace id')
    .option('--full', 'also show the calls that a job makes to other services')
    .option('--json', 'print the trace as one JSON object')
    .addHelpText('after', HELP)
    .action(async (id: string, options: TraceOptions) => {
      const story = await withClient(options, (client) => client.story(id, { inFull: options.full === true }));
      if (options.json === true) process.stdout.write(`${JSON.stringify(story)}\n`);
      if (story.steps.length === 0) throw new SynodError('not-found', story.notes.join('; '));
      if (options.json !== true) process.stdout.write(storyText(story));
    });
}
