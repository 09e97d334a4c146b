import { Command } from 'commander';
import { SynodError } from '@synod/runtime';
import { type EndpointOptions, withClient, withEndpoints } from '../session';
import { storyText } from '../story-text';

interface TraceOptions extends EndpointOptions {
  readonly full?: boolean;
  readonly json?: boolean;
}

export function traceCommand(): Command {
  return withEndpoints(new Command('trace'))
    .summary('Print what all nodes did for the calls with one trace id.')
    .description(
      'Print what all nodes did for the calls with one trace id, each step below its cause. A call gets an id from the header x-trace-id, from synod.trace() or from --trace. The exit code is 1 if no node has a step.',
    )
    .argument('<id>', 'trace id')
    .option('--full', 'also show the calls that a job makes to other services')
    .option('--json', 'print the story as one JSON object')
    .action(async (id: string, options: TraceOptions) => {
      const story = await withClient(options, (client) => client.story(id, { inFull: options.full === true }));
      if (options.json === true) process.stdout.write(`${JSON.stringify(story)}\n`);
      if (story.steps.length === 0) throw new SynodError('not-found', story.notes.join('; '));
      if (options.json !== true) process.stdout.write(storyText(story));
    });
}
