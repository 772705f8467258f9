// The tab's one connection for changes. A hidden tab has none, and catches up when it is shown.

/** A browser has six HTTP/1.1 connections per site, so older visible tabs poll instead. */
const STREAMING_TABS = 3;
const POLL_MS = 1500;
/** The interval when the server has no room for a stream. */
const CROWDED_POLL_MS = 10_000;
const LONGEST_RETRY_MS = 30_000;
/** The server sends something every 25 seconds. */
const SILENCE_MS = 60_000;
/** After so long without contact, the server may have forgotten a change. */
const LONG_ABSENCE_MS = 3_600_000;
/** A change gets its time before it commits, perhaps from another frontend's clock. */
const SLACK_MS = 5000;

/** @typedef {{topics: string[], since: number, seen: Map<string, number>, onChange: () => void}} Follower */

/** @type {Set<Follower>} */
const followers = new Set();
/** @type {Map<string, number>} What the connection has reported. */
const versions = new Map();
/** @type {Set<number>} The visible tabs that connected after this one. */
const newerTabs = new Set();
const [tab, tabs] = [Math.random(), new BroadcastChannel("live")];
/** @type {EventSource | undefined} */
let source;
let [connected, timer, failures, lastContact] = ["", 0, 0, Date.now()];

function wantedTopics() {
  const topics = document.hidden ? [] : [...followers].flatMap((it) => it.topics);
  return [...new Set(topics)].sort().join();
}

/** @param {Follower} follower @param {string} topic @param {number} version @param {boolean} isNew Whether it changed while connected. */
function deliver({ topics, since, seen, onChange }, topic, version, isNew) {
  if (!topics.includes(topic) || seen.get(topic) === version) return;
  const isMissing = isNew || seen.has(topic) || version > since - SLACK_MS;
  seen.set(topic, version);
  if (isMissing) onChange();
}

/** @param {number} delay */
function connectAfter(delay) {
  clearTimeout(timer);
  timer = setTimeout(connect, delay);
}

function noteContact() {
  if (Date.now() - lastContact > LONG_ABSENCE_MS) for (const follower of followers) follower.onChange();
  lastContact = Date.now();
  connectAfter(SILENCE_MS);
}

function connect() {
  source?.close();
  clearTimeout(timer);
  versions.clear();
  connected = wantedTopics();
  const once = connected !== "" && newerTabs.size >= STREAMING_TABS;
  if (!once) {
    newerTabs.clear();
    tabs.postMessage({ tab, isOpen: connected !== "" });
  }
  if (!connected) return;
  // Scripts are served from /-/assets/HASH/, below any sub-path.
  const events = (source = new EventSource(new URL(`../../live?topics=${connected}&once=${once}`, import.meta.url)));
  let isReady = false;
  connectAfter(SILENCE_MS);
  events.addEventListener("ping", noteContact);
  events.addEventListener("message", ({ data }) => {
    const [topic, version] = data.split(" ");
    versions.set(topic, Number(version));
    for (const follower of followers) deliver(follower, topic, Number(version), isReady);
    noteContact();
  });
  events.addEventListener("ready", ({ data }) => {
    [isReady, failures] = [true, 0];
    noteContact();
    if (data === "stream") return;
    events.close();
    connectAfter(once ? POLL_MS : CROWDED_POLL_MS);
  });
  // The browser's own retry would give up at a proxy's error page.
  events.addEventListener("error", () => {
    events.close();
    connectAfter(Math.min(1000 * 2 ** failures++, LONGEST_RETRY_MS) * (0.5 + Math.random()));
  });
}

function synchronize() {
  queueMicrotask(() => wantedTopics() !== connected && connect());
}

/**
 * Calls `onChange` when a topic changes, until `signal` aborts.
 * @param {string[]} topics
 * @param {number} since The server's time in milliseconds up to which changes are already shown.
 * @param {() => void} onChange
 * @param {AbortSignal} [signal]
 */
export function subscribe(topics, since, onChange, signal) {
  const follower = { topics, since, onChange, seen: new Map() };
  followers.add(follower);
  for (const [topic, version] of versions) deliver(follower, topic, version, false);
  signal?.addEventListener("abort", () => {
    followers.delete(follower);
    synchronize();
  });
  synchronize();
}

tabs.addEventListener("message", ({ data }) => {
  const wasStreaming = newerTabs.size < STREAMING_TABS;
  if (data.isOpen && connected) newerTabs.add(data.tab);
  else newerTabs.delete(data.tab);
  if (wasStreaming && newerTabs.size >= STREAMING_TABS) connect();
});
addEventListener("visibilitychange", synchronize);
// A change of network can leave a dead connection. A browser that is "offline" may still reach a local server.
for (const name of ["online", "offline"]) addEventListener(name, connect);
