// Places the stages of a pipeline in columns, from left to right. All sizes are in the caller's unit.
//   1. columns  a stage stands to the right of all that it reads
//   2. lanes    rows that skip a column get a free lane in it, so that no line passes behind a stage
//   3. order    each column follows the mean height of its sources, which avoids most crossings

export interface Sizes {
  readonly width: number;
  readonly columnGap: number;
  readonly rowGap: number;
  /** Distance from the top of a stage to the point at which its lines meet it. */
  readonly port: number;
}

interface Stage {
  readonly name: string;
  readonly after: readonly string[];
  readonly height: number;
}

export type Point = readonly [x: number, y: number];

export interface Layout {
  readonly width: number;
  readonly height: number;
  /** Upper left corner of each stage, in the order of the stages. */
  readonly corners: readonly Point[];
  /** One line for each source of each stage. It crosses a gap from an even point to the next, and a column from an odd point to the next. */
  readonly lines: readonly (readonly Point[])[];
}

/** @param stages each after those that it reads */
export function layOut(stages: readonly Stage[], { width, columnGap, rowGap, port }: Sizes): Layout {
  const columnOf = columnsOf(stages);
  const lastUse = new Map<string, number>();
  for (const { name, after } of stages)
    for (const source of after) lastUse.set(source, Math.max(lastUse.get(source) ?? 0, columnOf.get(name)!));
  /** For each column, the height at which the rows of a stage leave it or pass through it. */
  const ports: Map<string, number>[] = [];
  let height = 0;
  for (let column = 0; column <= Math.max(-1, ...columnOf.values()); column++) {
    const before = ports.at(-1) ?? new Map<string, number>();
    const boxes = stages
      .filter(({ name }) => columnOf.get(name) === column)
      .map((stage) => ({ ...stage, port, wanted: mean(stage.after.map((source) => before.get(source)!)) }));
    const lanes = [...before]
      .filter(([name]) => (lastUse.get(name) ?? 0) > column)
      .map(([name, wanted]) => ({ name, height: 0, port: 0, wanted }));
    const here = new Map<string, number>();
    let top = 0;
    for (const item of [...boxes, ...lanes].sort((a, b) => a.wanted - b.wanted)) {
      // A lane keeps off the upper edge.
      if (top === 0 && item.height === 0) top = rowGap / 2;
      here.set(item.name, top + item.port);
      top += item.height + rowGap;
    }
    height = Math.max(height, top - rowGap / 2);
    ports.push(here);
  }
  const left = (column: number, name: string): Point => [column * (width + columnGap), ports[column]!.get(name)!];
  const right = (column: number, name: string): Point => [left(column, name)[0] + width, left(column, name)[1]];
  const lineOf = (from: string, to: string): Point[] => {
    const [first, last] = [columnOf.get(from)!, columnOf.get(to)!];
    const points = [right(first, from)];
    for (let column = first + 1; column < last; column++) points.push(left(column, from), right(column, from));
    return [...points, left(last, to)];
  };
  return {
    width: Math.max(0, ports.length * (width + columnGap) - columnGap),
    height,
    corners: stages.map(({ name }) => left(columnOf.get(name)!, name)).map(([x, y]) => [x, y - port]),
    lines: stages.flatMap(({ name, after }) => [...new Set(after)].map((source) => lineOf(source, name))),
  };
}

function columnsOf(stages: readonly Stage[]): Map<string, number> {
  const columnOf = new Map<string, number>();
  for (const { name, after } of stages)
    columnOf.set(name, Math.max(-1, ...after.map((source) => columnOf.get(source)!)) + 1);
  // A stage that reads no other moves next to its first reader, and so needs no long line.
  for (const { name } of stages.filter(({ after }) => after.length === 0)) {
    const readers = stages.filter(({ after }) => after.includes(name)).map((reader) => columnOf.get(reader.name)!);
    if (readers.length > 0) columnOf.set(name, Math.min(...readers) - 1);
  }
  return columnOf;
}

/** Without values, returns a height below all others. */
function mean(values: readonly number[]): number {
  return values.length === 0 ? Number.MAX_SAFE_INTEGER : values.reduce((sum, value) => sum + value) / values.length;
}
