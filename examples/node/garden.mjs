// Follows the keys below garden/, and works on the queue "water". It needs Node 18 and no packages.
//
//   node garden.mjs                     EDGERAFT_SOCKET names another socket
//   edgeraft put garden/mode summer
//   edgeraft queue put water '{"bed": 3}'
import { watch, work } from './edgeraft.mjs';

const stop = new AbortController();
process.once('SIGINT', () => stop.abort());
process.once('SIGTERM', () => stop.abort());

async function follow() {
  for await (const { kind, key, data } of watch('garden/', stop.signal)) {
    if (kind === 'no_leader') console.error('this device hears no leader, so the keys may be outdated');
    else if (kind === 'current') console.error('the keys are current again');
    else console.log(kind === 'reset' ? kind : `${kind} ${key} ${data}`);
  }
}

async function water(job) {
  const { bed } = JSON.parse(job.data);
  console.log(`watering bed ${bed}`);
}

await Promise.all([follow(), work('water', water, stop.signal)]);
