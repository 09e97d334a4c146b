// Word count in plain Node: node wordcount-node.mjs INPUT_FOLDER OUTPUT_FILE
import { createReadStream, readdirSync, writeFileSync } from 'node:fs';
import { once } from 'node:events';
import path from 'node:path';
import { createInterface } from 'node:readline';

const [input, output] = process.argv.slice(2);
const counts = new Map();
for (const name of readdirSync(input)) {
  const lines = createInterface({ input: createReadStream(path.join(input, name)) });
  lines.on('line', (line) => {
    for (const word of line.split(/\s+/)) if (word !== '') counts.set(word, (counts.get(word) ?? 0) + 1);
  });
  await once(lines, 'close');
}
writeFileSync(output, Array.from(counts, ([word, count]) => `${word}\t${count}\n`).join(''));
