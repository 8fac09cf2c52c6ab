// A watch that resumes and a queue worker, on the agent's socket. docs/openapi.yaml describes the calls.
import { randomBytes } from 'node:crypto';
import { request } from 'node:http';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';

const socketPath = process.env.EDGERAFT_SOCKET ?? '/run/edgeraft/edgeraft.sock';
const PAUSE_MS = 500; // between two tries
const CALL_MS = 12_000; // the agent gives up after 10 s
const WAIT_MS = 60_000; // for a job, in one request
const WATCH_AFTER_MS = 20; // a shorter job is spared the call that watches it

// Repeating a request does not help against these.
const isFinal = (error) => ['bad_request', 'forbidden', 'not_found', 'removed', 'lock_lost', 'job_lost'].includes(error.code);
const toError = ({ code, message }) => Object.assign(new Error(message), { code });
const bytesOf = (item) => (item.value_base64 ? Buffer.from(item.value_base64, 'base64') : Buffer.from(item.value ?? ''));

async function open(method, path, query, { body, signal, timeout, headers } = {}) {
  const answer = await new Promise((resolve, reject) => {
    const call = request({ socketPath, method, path: `${path}?${new URLSearchParams(query)}`, signal, timeout, headers, agent: false }, resolve);
    call.on('timeout', () => call.destroy(new Error('the agent did not answer in time')));
    call.on('error', reject).end(body);
  });
  if (answer.statusCode !== 200) throw toError((await json(answer)).error);
  return answer;
}

const post = async (path, query, options) => json(await open('POST', path, query, { timeout: CALL_MS, ...options }));

// Repeats a call through any outage, until the signal aborts.
async function retry(call, signal) {
  for (let warned = false; ; warned = true) {
    try {
      return await call();
    } catch (error) {
      if (isFinal(error) || signal.aborted) throw error;
      if (!warned) console.error(`trying again: ${error.message}`);
    }
    await sleep(PAUSE_MS);
  }
}

async function* events(answer) {
  let rest = '';
  for await (const piece of answer.setEncoding('utf8')) {
    const lines = (rest + piece).split('\n');
    rest = lines.pop();
    yield* lines.map((line) => JSON.parse(line));
  }
}

// Yields {kind, key, data} for the present keys, and then for each change, without gap or repeat. The kind `reset`
// comes before the present keys: at the start, and again if the agent no longer has the changes that were missed.
// After the kind `no_leader`, the keys may be outdated until the kind `current` comes. With `stale`, the watch begins
// with what this device has, also without a leader.
export async function* watch(prefix, signal, { stale = false } = {}) {
  let position;
  let noLeader = false;
  while (!signal.aborted) {
    let cluster = position?.cluster;
    let batch = position ? [] : [{ kind: 'reset' }];
    try {
      const query = { prefix, progress: true, consistency: stale ? 'stale' : 'linearizable', ...(position ?? { current: true }) };
      for await (const event of events(await open('GET', '/v1/watch', query, { signal }))) {
        if (event.error) throw toError(event.error);
        if (event.key) batch.push({ kind: event.kind, key: event.key, data: bytesOf(event) });
        if (event.kind === 'no_leader' && !noLeader) {
          noLeader = true;
          yield { kind: 'no_leader' };
        }
        if (event.kind === 'current' && noLeader) {
          noLeader = false;
          batch.push({ kind: 'current' });
        }
        // A watch cannot resume within a transaction or the present keys, so these wait until they are complete.
        if (event.more || event.kind === 'present' || event.kind === 'no_leader') continue;
        cluster = event.cluster ?? cluster;
        position = { from: event.index + 1, cluster };
        yield* batch;
        batch = [];
      }
    } catch (error) {
      if (signal.aborted) return;
      if (isFinal(error)) throw error;
      if (error.code === 'compacted' || error.code === 'unknown_position') position = undefined;
    }
    await sleep(PAUSE_MS);
  }
}

// A hidden lock. When it ends, its job goes back to the queue.
class Session {
  #safeUntil = 0;

  static async open(signal) {
    const lock = `~${randomBytes(12).toString('hex')}`;
    return new Session(lock, await post(`/v1/locks/${lock}/acquire`, {}), signal);
  }

  constructor(lock, { token, ttl_ms }, signal) {
    this.signal = signal;
    this.lock = lock;
    this.token = token;
    this.ttl = ttl_ms;
    // The next take reports a lost session.
    this.timer = setInterval(() => this.renew().catch(() => {}), this.ttl / 5);
  }

  async renew() {
    const asked = performance.now();
    await post(`/v1/locks/${this.lock}/renew`, { token: this.token }, { timeout: this.ttl / 5, headers: this.headers() });
    this.#safeUntil = Math.max(this.#safeUntil, asked + 0.8 * this.ttl);
  }

  // A worker that is stopping gives its job back, so no other job may pass it.
  headers() {
    return { 'Edgeraft-Leaving': String(this.signal.aborted) };
  }

  isLost() {
    return performance.now() >= this.#safeUntil;
  }

  async release() {
    clearInterval(this.timer);
    await post(`/v1/locks/${this.lock}/release`, { token: this.token }).catch(() => {}); // or its TTL ends it
  }
}

// Returns whether the job may run now. One that was dropped, or is too late, may not.
async function begin(path, attempt, session, signal) {
  try {
    do {
      while (session.isLost()) await retry(() => session.renew(), signal);
      await retry(() => post(`${path}/begin`, attempt, { signal }), signal);
    } while (session.isLost());
    return true;
  } catch (error) {
    if (error.code === 'job_lost') return false;
    await post(`${path}/return`, { ...attempt, started: false }).catch(() => {}); // or the end of the session brings it back
    throw error;
  }
}

// Resolves to true when the job is gone. Each call also shows the agent that this worker is alive.
async function watchJob(path, attempt, session, signal) {
  const query = { ...attempt, wait: `${WAIT_MS}ms` };
  try {
    await sleep(WATCH_AFTER_MS, undefined, { signal });
    for (;;) await retry(() => post(`${path}/watch`, query, { signal, timeout: WAIT_MS + CALL_MS, headers: session.headers() }), signal);
  } catch (error) {
    return error.code === 'job_lost';
  }
}

async function workOnce(path, session, handle, signal) {
  // After a break, take returns the same job again.
  const query = { lock: session.lock, token: session.token, wait: `${WAIT_MS}ms` };
  const { job } = await retry(() => post(`${path}/take`, query, { signal, timeout: WAIT_MS + CALL_MS }), signal);
  if (!job) return;
  const attempt = { id: job.id, receipt: job.receipt };
  if (!(await begin(path, attempt, session, signal))) return;

  const ended = new AbortController();
  let isGone = false;
  watchJob(path, attempt, session, ended.signal).then((gone) => (isGone = gone));

  let outcome = 'done';
  let body;
  const isLost = () => {
    if (isGone || session.isLost()) outcome = 'return'; // handle will stop early
    return outcome === 'return';
  };
  try {
    await handle({ id: job.id, attempts: job.attempts, data: bytesOf(job), isLost });
  } catch (error) {
    outcome = 'fail';
    body = String(error).slice(0, 200);
  }
  ended.abort();
  if (isGone && outcome !== 'done') return;
  if (signal.aborted) outcome = 'return'; // handle may have stopped early
  if (outcome !== 'fail') body = undefined;
  await retry(() => post(`${path}/${outcome}`, attempt, { body }), signal);
}

// Calls handle({id, attempts, data, isLost}) for one job at a time. The job fails if handle throws. A long job has to
// stop once isLost() is true, which gives it back unless it was dropped. It must not block the event loop.
// After the signal, the job in hand is given back when handle ends.
export async function work(queue, handle, signal) {
  while (!signal.aborted) {
    let session;
    try {
      session = await retry(() => Session.open(signal), signal);
      while (!signal.aborted) await workOnce(`/v1/queues/${encodeURIComponent(queue)}`, session, handle, signal);
    } catch (error) {
      if (signal.aborted) return;
      if (error.code !== 'lock_lost' && error.code !== 'job_lost') throw error;
      console.error(`beginning a new session: ${error.message}`);
    } finally {
      await session?.release();
    }
  }
}
