// Requests to the node, the one stream of events that keeps a page alive, and the page's address.
import { useEffect, useLayoutEffect, useRef, useState } from "./hooks.js";

// A value outside of any component. use() renders a component again when it changes.
function shared(value) {
  const listeners = new Set();
  const state = {
    value,
    set(next) {
      state.value = next;
      listeners.forEach((listener) => listener(next));
    },
    use() {
      const [, listener] = useState(state.value);
      useLayoutEffect(() => {
        listeners.add(listener);
        listener(state.value);
        return () => listeners.delete(listener);
      }, []);
      return state.value;
    },
  };
  return state;
}

// null until it is known, then the document of /v1/session, or {error}.
export const session = shared(null);
// When the node last responded, if it has stopped to.
export const lostSince = shared(null);
export const address = shared(new URL(location.href));
export const toast = shared("");
// Whether style.css has one column where it would have two.
const narrowScreen = matchMedia("(max-width: 1000px)");
export const narrow = shared(narrowScreen.matches);
narrowScreen.addEventListener("change", ({ matches }) => narrow.set(matches));

addEventListener("popstate", () => address.set(new URL(location.href)));

export function go(url, { replace = false } = {}) {
  history[replace ? "replaceState" : "pushState"](null, "", url);
  address.set(new URL(location.href));
}

export function withQuery(path, parameters) {
  const url = new URL(path, location.origin);
  for (const [key, value] of Object.entries(parameters)) {
    if (value == null || value === "" || value === false) url.searchParams.delete(key);
    else url.searchParams.set(key, value);
  }
  return url.pathname + url.search;
}

export const here = (parameters) => withQuery(location.href, parameters);
export const useQuery = () => Object.fromEntries(address.use().searchParams);
export const topicPath = (name, rest = "") => `/topics/${encodeURIComponent(name)}${rest}`;
// A browser would take these names out of a path.
const pathIn = (list) => (name, rest = "") => (/^\.{0,2}$/.test(name)
  ? `/${list}/-${rest}?name=${name}` : `/${list}/${encodeURIComponent(name)}${rest}`);
export const [groupPath, subjectPath, userPath] = ["groups", "subjects", "users"].map(pathIn);
// Of a section as messages and findings cite it: "docs/operating/disks.md#a-full-disk".
export const manualPath = (cited) => `/manual/${cited.replace(/^docs\/|\.md(?=#|$)/g, "")}`.replace(/^\/manual\/README\b/, "/manual");
// Of the row of a setting, a metric or a finding. A metric's labels are no part of its name.
export const rowAnchor = (name) => `row-${name.split(/[{ ]/)[0]}`;

const NO_RESPONSE = { status: 0, message: "This node does not respond." };

async function errorOf(response) {
  const text = await response.text();
  let message = text;
  try {
    message = JSON.parse(text).error;
  } catch {
    // A proxy has responded.
  }
  const error = { status: response.status, message: message || `Status ${response.status}.` };
  if (response.status === 401 && !session.value?.error) session.set({ error, ended: Boolean(session.value) });
  return error;
}

// A record's timestamp may have more digits than a Number holds, as when it is in nanoseconds. It
// then stays text. Keys and values are text anyway.
const parse = (text) => JSON.parse(text.replace(/(,"time":)(\d{16,})/g, '$1"$2"'));

// Yields the document, or throws {status, message}.
export async function request(url, { method = "GET", body, headers = {}, signal, read = parse } = {}) {
  if (body) headers = { ...headers, "Content-Type": "application/json" };
  const response = await fetch(url, { method, headers, signal, body: body && JSON.stringify(body) })
    .catch(() => Promise.reject(NO_RESPONSE));
  if (!response.ok) throw await errorOf(response);
  return response.text().then(read).catch(() => Promise.reject(NO_RESPONSE));
}

// A browser has six connections to a host, so all views of a page share one stream, and a tab
// that is hidden has none.
const followers = new Set();
const SILENCE_MAX = 25000;
let stream = null;
let timer = 0;
let heard = Date.now();
let failures = 0;

function reopen(delay = 0) {
  stream?.abort();
  stream = null;
  clearTimeout(timer);
  timer = setTimeout(open, delay);
}
document.addEventListener("visibilitychange", () => reopen());

async function read(response, each) {
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (let piece = await reader.read(); !piece.done; piece = await reader.read()) {
    const events = (rest + piece.value).split("\n\n");
    rest = events.pop();
    events.forEach(each);
  }
}

async function open() {
  if (document.hidden || followers.size === 0) return;
  const own = (stream = new AbortController());
  const views = [...followers];
  let silence = setTimeout(() => own.abort(), SILENCE_MAX);
  let error = NO_RESPONSE;
  try {
    const query = new URLSearchParams(views.map((view) => ["view", view.url]));
    const response = await fetch(`/v1/events?${query}`, { signal: own.signal });
    if (!response.ok) error = await errorOf(response);
    else await read(response, (event) => {
      clearTimeout(silence);
      silence = setTimeout(() => own.abort(), SILENCE_MAX);
      [heard, failures] = [Date.now(), 0];
      if (lostSince.value) lostSince.set(null);
      if (!event.startsWith("data: ") || stream !== own) return;
      const { view, status, body } = parse(event.slice(6));
      if (status === 200) views[view].take(body);
      else views[view].fail({ status, message: body.error });
    });
  } catch {
    // The connection has ended, which is told below.
  }
  clearTimeout(silence);
  if (stream !== own) return;
  if (error.status === 0 && failures > 0) lostSince.set(heard);
  if (error.status !== 0 || failures > 0) views.forEach((view) => view.fail(error));
  reopen(Math.min(5000, 250 * 2 ** failures++));
}

// {data, error} of a view of the API, as it changes. `merge` makes the data of the last data and a
// new document. While only the query changes, the old data stays, so that a list does not blink.
export function useLive(url, merge = (_, document) => document) {
  const [state, setState] = useState({});
  const latest = useRef();
  latest.current = merge;
  useLayoutEffect(() => {
    if (!url) return undefined;
    const follower = {
      url,
      take: (document) => setState((old) => ({ url, data: latest.current(old.url === url && old.data, document) })),
      // What was known stays while the cluster is in trouble, but not when it is gone or forbidden.
      fail: (error) => setState((old) => ({
        url, error, data: old.url === url && (error.status === 0 || error.status >= 429) ? old.data : undefined,
      })),
    };
    followers.add(follower);
    reopen();
    return () => {
      followers.delete(follower);
      reopen();
    };
  }, [url]);
  if (state.url === url) return state;
  return url && state.url?.split("?")[0] === url.split("?")[0] ? { data: state.data, outdated: true } : {};
}

// The same for a request that is made once.
export function useOnce(url) {
  const [state, setState] = useState({});
  useEffect(() => {
    if (!url) return undefined;
    const own = new AbortController();
    request(url, { signal: own.signal }).then((data) => setState({ url, data }),
      (error) => own.signal.aborted || setState({ url, error }));
    return () => own.abort();
  }, [url]);
  return state.url === url ? state : {};
}

// The subjects that a topic's name gives: {key, value}, each as of useOnce().
export const useSubjects = (topic) => ({ key: useOnce(`/v1${subjectPath(`${topic}-key`)}`), value: useOnce(`/v1${subjectPath(`${topic}-value`)}`) });

// How many changes this page has made. After each, all views are asked at once.
export const changes = shared(0);
export function refresh() {
  changes.set(changes.value + 1);
  reopen();
}
