const abortable = { signal: true } as const;
const call = { ...abortable, timeoutMs: true, cell: true } as const;
const read = { ...call, consistency: true, maxAgeMs: true } as const;
const write = { ...call, idempotencyKey: true } as const;
const watch = { ...abortable, onStale: true, onCurrent: true } as const;
const touch = { ...call, ifVersion: true } as const;
const report = { ...write, usage: true, model: true, serialized: true } as const;
const gate = { ...write, by: true, reason: true } as const;
const agentReport = { status: true, load: true, latencyMs: true, successRate: true, seq: true } as const;

/** The options of every public method. The build fails if a method or an option is missing (`withKnownOptions`). */
export const knownOptions = {
  tasks: {
    submit: [1, { ...write, whenFull: true }],
    submitAll: [1, write],
    get: [1, { ...read, waitMs: true }],
    result: [1, abortable],
    follow: { iterator: [1, abortable] },
    output: [1, { ...read, attempt: true, after: true, attemptFence: true }],
    attach: [4, call],
    file: [2, { ...read, attempt: true }],
    list: { iterator: [1, read] },
    cancel: [1, write],
    retry: [1, { ...write, from: true }],
    signal: [3, write],
    steps: [1, read],
    setBudget: [2, write],
    rerun: [1, { ...write, id: true }],
    purgeDead: 'unchecked',
    approve: [1, gate],
    reject: [1, gate],
    pick: [2, { ...write, by: true }],
    unblock: [1, gate],
    complete: [3, report],
    fail: [4, { ...report, stack: true }],
    release: [2, { ...report, to: true, begun: true, rest: true }],
    receive: [1, write],
    heartbeat: [3, { ...call, usage: true, note: true, output: true }],
  },
  batches: {
    submit: [3, { ...abortable, batchBudget: true }],
    get: [1, read],
    list: { iterator: [0, read] },
    wait: [1, abortable],
    results: { iterator: [1, { ...read, state: true }] },
    retry: [1, { ...write, states: true, from: true }],
    cancel: [1, write],
    setBudget: [2, write],
    pause: [1, write],
    resume: [1, write],
  },
  history: {
    list: { iterator: [1, read] },
    export: { iterator: [1, read] },
    get: [1, read],
    stats: [1, read],
    erase: [1, write],
    settings: [0, read],
    set: [1, write],
  },
  agents: {
    register: [1, write],
    heartbeat: [
      [3, call],
      [2, agentReport],
    ],
    claim: [
      [3, call],
      [2, { max: true, waitMs: true, types: true, maxText: true }],
    ],
    publish: [2, { ...write, generation: true }],
    onCalled: 'unchecked',
    drain: [1, { ...write, generation: true, withinMs: true }],
    deregister: [1, { ...write, generation: true }],
    reportCrash: [2, write],
    wake: [1, write],
    get: [1, read],
    list: { iterator: [1, read] },
  },
  kv: {
    put: 'unchecked',
    get: [1, read],
    delete: 'unchecked',
    txn: 'unchecked',
    list: { iterator: [1, read] },
    watch: { iterator: [1, { ...watch, prefix: true, whole: true }] },
    touch: [1, touch],
  },
  sessions: {
    put: 'unchecked',
    get: [1, read],
    touch: [1, touch],
    delete: 'unchecked',
    list: { iterator: [1, read] },
    watch: { iterator: [1, watch] },
  },
  locks: { get: [1, read], list: { iterator: [1, read] }, watch: { iterator: [1, watch] }, break: [1, write] },
  queues: { list: { iterator: [0, read] }, get: [1, read], stats: [1, read], set: [2, write], delete: [1, write] },
  routes: { get: [0, read], set: [1, { ...write, ifVersion: true }], test: [1, read] },
  groups: {
    list: { iterator: [0, read] },
    get: [1, read],
    move: [2, { ...write, fence: true }],
    checkpoint: [3, write],
    sendState: [4, write],
  },
  swarms: { broadcast: [2, write], drain: [1, { ...write, withinMs: true }] },
  schedules: { list: { iterator: [0, read] }, get: [1, read], set: [2, write], pause: [1, write], resume: [1, write], delete: [1, write] },
  messages: { send: [1, write], list: [1, { ...read, limit: true, waitMs: true }], read: [2, write] },
  reservations: { take: [1, write], list: { iterator: [0, { ...read, agent: true }] }, release: [1, write] },
  secrets: { put: [2, { genesis: true, allowUnguarded: true }], ask: [1, { openForMs: true }], read: [1, { waitMs: true }] },
} as const;
