// The loop of XXH64. Source: Collet, "xxHash fast digest algorithm", step 2.
import { input, output } from './memory';

const STRIPE_BYTES: usize = 32;

/** Adds stripes to four accumulators. `input` holds the accumulators and then the stripes, and `output` receives the new accumulators. */
export function hashStripes(): void {
  const end = input.start + input.size;
  const target = output.renew(STRIPE_BYTES);
  for (let lane: usize = 0; lane < STRIPE_BYTES; lane += 8) {
    let sum = load<u64>(input.start + lane);
    for (let at = input.start + STRIPE_BYTES + lane; at < end; at += STRIPE_BYTES) {
      sum = rotl<u64>(sum + load<u64>(at) * 0xc2b2ae3d27d4eb4f, 31) * 0x9e3779b185ebca87;
    }
    store<u64>(target + lane, sum);
  }
}
