import type { JobView } from '@synod/mapreduce';
import type { Metrics } from '@synod/service-kit';
import { submittedViews } from './clients/job-directory';
import type { Master } from './master';

/** Registers the metrics of the master. A standby reports no workers and no jobs. */
export function exposeMaster(metrics: Metrics, master: Master): void {
  const workers = () => master.leader?.state.workers() ?? [];
  const jobs = () => master.leader?.state.views() ?? [];
  const gauge = (name: string, help: string, read: () => number) =>
    metrics.gauge(name, help, [], () => [{ labels: {}, value: read() }]);
  const total = (count: (job: JobView) => number) => () => jobs().reduce((sum, job) => sum + count(job), 0);

  gauge(
    'synod_mapreduce_epoch',
    'Epoch in which this master leads; 0 on a standby.',
    () => master.leader?.term.epoch ?? 0,
  );
  gauge('synod_mapreduce_workers', 'Workers with a session.', () => workers().length);
  metrics.gauge('synod_mapreduce_slots', 'Slots of workers.', ['state'], () => {
    const used = workers().reduce((sum, { busy, slots }) => sum + Math.min(busy.size, slots), 0);
    const all = workers().reduce((sum, { slots }) => sum + slots, 0);
    return [
      { labels: { state: 'busy' }, value: used },
      { labels: { state: 'free' }, value: all - used },
    ];
  });
  metrics.gauge('synod_mapreduce_jobs', 'Jobs remembered, by how they ended.', ['state'], () => {
    // A pipeline counts once, and not once for each stage.
    const states = (master.leader ? submittedViews(master.leader) : []).map(
      ({ outcome }) => outcome?.kind ?? 'running',
    );
    return [...new Set(states)].map((state) => ({
      labels: { state },
      value: states.filter((each) => each === state).length,
    }));
  });
  gauge(
    'synod_mapreduce_maps_rerun',
    'Finished maps of remembered jobs that had to run again.',
    total((job) => job.mapsRerun),
  );
  gauge(
    'synod_mapreduce_machine_faults',
    'Faults of machines in remembered jobs.',
    total((job) => job.faultCount),
  );
  gauge(
    'synod_mapreduce_skipped_records',
    'Records that remembered jobs have skipped.',
    total((job) => job.skippedCount),
  );
}
