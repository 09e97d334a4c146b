import { writeFileSync } from 'node:fs';
import { type mapreduceV1, messageCodec } from '@synod/messages';
import type { ConnectionHandler, Timers } from '@synod/runtime';
import { PROTOCOL_VERSION, type WorkerMessage } from '../workers/session-protocol';
import type { WorkerSessions } from '../workers/worker-sessions';

const UP = messageCodec('synod.mapreduce.v1.WorkerMessage');
const DOWN = messageCodec('synod.mapreduce.v1.MasterMessage');

type Order = mapreduceV1.RunMap__Output | mapreduceV1.RunReduce__Output;

/** Test double of a worker. The test decides when each attempt ends. */
export class ScriptedWorker {
  /** Every order that the worker has received. */
  readonly orders: Order[] = [];
  readonly running = new Map<string, Order>();
  dead = false;
  private readonly outputs: string[] = [];
  private readonly reports = new Map<string, mapreduceV1.AttemptReport>();
  /** Stream to the master that sent the latest Welcome. */
  private stream: ConnectionHandler<WorkerMessage> | undefined;

  constructor(
    readonly nodeId: string,
    private readonly timers: Timers,
    private readonly slots = 2,
  ) {}

  connect(sessions: WorkerSessions): void {
    const stream = sessions.accept({
      send: (message) => {
        this.timers.after(0, () => this.receive(stream, DOWN.decode(DOWN.encode(message))));
        return true;
      },
      close: () => undefined,
    });
    this.send({ hello: { nodeId: this.nodeId, protocol: PROTOCOL_VERSION } }, stream);
  }

  send(message: mapreduceV1.WorkerMessage, stream = this.stream): void {
    stream?.receive(UP.decode(UP.encode(message)));
  }

  disconnect(): void {
    this.stream?.closed('reset');
  }

  /** Finishes all running attempts, or only the oldest `count`. Writes the worker's node id into each output file. */
  finish(count = Infinity, counters: Record<string, number> = { tasks: 1 }, job = ''): void {
    for (const { attempt, outputFile, program } of this.attemptsOf(job).slice(0, count)) {
      if (outputFile === '') this.outputs.push(attempt);
      else writeFileSync(outputFile, this.nodeId);
      const outputBytes = Array.from({ length: program?.partitions ?? 0 }, () => 10);
      this.report(attempt, { finished: { counters, outputBytes } });
    }
  }

  fail(outcome: mapreduceV1.AttemptReport, job = ''): void {
    for (const { attempt } of this.attemptsOf(job)) this.report(attempt, outcome);
  }

  /** Returns the running attempts of a job; of all jobs for an empty id. */
  private attemptsOf(job: string): Order[] {
    return [...this.running.values()].filter(({ attempt }) => attempt.startsWith(job));
  }

  private report(attempt: string, outcome: mapreduceV1.AttemptReport): void {
    const report = { attempt, ...outcome };
    this.running.delete(attempt);
    this.reports.set(attempt, report);
    this.send({ report });
  }

  private receive(stream: ConnectionHandler<WorkerMessage>, message: mapreduceV1.MasterMessage__Output): void {
    const { welcome, runMap, runReduce, acknowledge, forgetJob, readLogs } = message;
    const { nodeId, outputs, slots } = this;
    if (welcome) {
      this.stream = stream;
      const state = { running: [...this.running.keys()], outputs, reports: [...this.reports.values()] };
      this.send({ register: { nodeId, address: nodeId, slots, ...state } });
    }
    if (stream !== this.stream) return;
    const order = runMap ?? runReduce;
    if (order) {
      this.orders.push(order);
      this.running.set(order.attempt, order);
    }
    if (acknowledge) this.reports.delete(acknowledge.attempt);
    if (forgetJob)
      for (const attempt of this.running.keys()) if (attempt.startsWith(forgetJob.jobId)) this.running.delete(attempt);
    if (readLogs) this.send({ logs: { request: readLogs.request, logs: [{ nodeId, text: readLogs.jobId }] } });
  }
}
