/** Span as a collector sees it. Ids are hexadecimal. */
export interface SeenSpan {
  /** `service.name` of the process that recorded the span. */
  readonly service: string;
  readonly name: string;
  readonly traceId: string;
  readonly spanId: string;
  readonly parentId: string;
  /** Ids of the linked spans. */
  readonly links: readonly string[];
  readonly attributes: Readonly<Record<string, unknown>>;
}

/**
 * Returns the path to each descendant of a span, such as `kv.put > Storage/mutate > [storage-shard] Storage/mutate`. A name in brackets
 * marks the step into a service.
 */
export function pathsBelow(parent: SeenSpan, spans: readonly SeenSpan[]): string[] {
  return spans
    .filter(({ traceId, parentId }) => traceId === parent.traceId && parentId === parent.spanId)
    .flatMap((child) => {
      const service = child.service === parent.service ? '' : `[${child.service.replace(/^synod-/, '')}] `;
      const step = service + child.name;
      return [step, ...pathsBelow(child, spans).map((path) => `${step} > ${path}`)];
    });
}
