// The records of a topic: the newest, from a place on, as they come, or those that a search finds.
import { useEffect, useMemo, useRef, useState } from "./hooks.js";
import { changes, go, here, request, topicPath, useLive, useOnce, useQuery, withQuery } from "./api.js";
import { Chart } from "./chart.js";
import { Download } from "./download.js";
import * as format from "./format.js";
import { Badge, Card, Cells, Command, Copy, Empty, Failure, Icon, Loading, Meter, Name, NotSeen, Notice, PAGE_ITEMS, Prose, Table, html } from "./ui.js";
import { Marked, Preview, Whole, kindOf, parsed, readable, schemaName } from "./values.js";

const TAIL_RECORDS_MAX = 200;
const WHOLE_BYTES = 4 << 20;
const recordsUrl = (topic, parameters) => withQuery(`/v1${topicPath(topic, "/records")}`, parameters);
const wholeUrl = (topic, { partition, offset }, { uncommitted, decode }) => recordsUrl(topic, { partition, offset, uncommitted, decode, order: "oldest", limit: 1, bytes: WHOLE_BYTES });
const idOf = (record) => `${record.partition}:${record.offset}`;

// The API's parameters for those of the address.
function parametersOf({ partition, from, offset, time, key, search, field, severity, uncommitted, decode }) {
  return {
    partition, key, search, field, severity, uncommitted, decode,
    order: from && "oldest",
    offset: from === "offset" && offset,
    time: from === "time" && time,
  };
}

// What each test of the filter has met on any page.
const fieldTests = (old, page) => page.field_tests.map((test, index) => (old.field_tests?.[index]?.evidence >= test.evidence ? old.field_tests[index] : test));
const sentence = (clause) => html`<${Prose} text=${`${clause[0].toUpperCase()}${clause.slice(1)}.`} />`;

// Pages, one after another. A search goes on by itself until it has a page of records: each request
// is one short step, so that it has progress, and ends when it is cancelled.
function useScan(url, searches) {
  const [state, setState] = useState({});
  const running = useRef();
  const run = async (before) => {
    const own = (running.current = new AbortController());
    let scan = { ...before, busy: true, error: null };
    const wanted = scan.items.length + PAGE_ITEMS;
    setState(scan);
    try {
      do {
        const page = await request(withQuery(url, { cursor: scan.next, limit: wanted - scan.items.length }), { signal: own.signal });
        scan = { ...scan, ...page, begun: true, items: [...scan.items, ...page.items], scanned: scan.scanned + page.scanned,
          schema_warning: scan.schema_warning ?? page.schema_warning,
          field_tests: fieldTests(scan, page), undecoded: scan.undecoded ?? page.undecoded, not_seen: [...new Set([...(scan.not_seen ?? []), ...page.not_seen])] };
        if (running.current === own) setState(scan);
      } while (scan.next && searches && scan.items.length < wanted);
    } catch (error) {
      if (!own.signal.aborted) scan = { ...scan, error };
    }
    if (running.current === own) setState({ ...scan, busy: false });
  };
  const anew = () => run({ url, items: [], scanned: 0 });
  useEffect(() => {
    if (url) anew();
    return () => {
      running.current?.abort();
      running.current = null;
    };
  }, [url, changes.use()]);
  const scan = state.url === url ? state : { items: [], busy: true };
  return { ...scan, anew, more: () => run(scan), cancel: () => running.current?.abort() };
}

function withNewRecords(old, page) {
  if (!old || !page.continued) return { ...page, skipped: 0 };
  return { ...page, items: [...page.items, ...old.items].slice(0, TAIL_RECORDS_MAX), skipped: old.skipped + page.remaining,
    field_tests: fieldTests(old, page), undecoded: page.undecoded ?? old.undecoded, schema_warning: page.schema_warning ?? old.schema_warning };
}

function Field({ label, field: stored, absent, above }) {
  const field = readable(stored);
  const { schema } = stored ?? {};
  const kind = field && (stored.decoded ? `${format.schemaKind(schema.format)} by ${schemaName(schema)}` : kindOf(field));
  return html`
    <div class="field">
      <p class="split">
        <span><span class="strong">${label} </span>
          <span class="muted">${field ? `${kind}, ${format.bytes(stored.bytes)}${field.cut ? ", cut" : ""}` : absent}</span></span>
        ${field?.bytes > 0 && html`<${Copy} text=${field.text ?? field.base64} label=${field.text == null ? "Copy as base64" : "Copy"} />`}
      </p>
      ${schema?.problem && html`<${Notice}>These bytes name ${schemaName(schema)}, but <${Prose} text=${schema.problem.replace(/\.?$/, ".")} /><//>`}
      ${field?.bytes > 0 && html`<${Whole} field=${field} label=${label} above=${above} />`}
    </div>`;
}

const Lines = ({ label, text }) => html`
  <div class="field">
    <p class="split"><span class="strong">${label}</span><${Copy} text=${text} /></p>
    <pre class="value lines" tabindex="0" role="group" aria-label=${label}>${format.visible(text)}</pre>
  </div>`;

function Detail({ topic, record }) {
  const { partition, offset } = record;
  const query = useQuery();
  const { uncommitted } = query;
  const whole = useOnce(readable(record.value)?.cut && wholeUrl(topic, record, query)).data?.items.find((one) => one.offset === offset);
  // Of a record with several lines, the list has the one that matches.
  const log = whole?.log?.lines === 1 ? whole.log : record.log;
  const longMessage = log?.message.trim().includes("\n");
  return html`
    <div class="detail">
      <div>
        ${longMessage && html`<${Lines} label="Message" text=${log.message} />`}
        ${log?.stack && html`<${Lines} label="Stack trace" text=${log.stack} />`}
        <${Field} label="Value" field=${(whole ?? record).value} absent="null: a tombstone" above=${[longMessage && log.message, log?.stack].filter(Boolean)} />
      </div>
      <div>
        <${Field} label="Key" field=${record.key} absent="none" />
        ${record.header_count > 0 && html`
          <div class="field">
            <p><span class="strong">Headers </span>
              ${record.header_count > record.headers.length && html`<span class="muted">${record.headers.length} of ${format.count(record.header_count)}</span>`}</p>
            <dl class="headers">${record.headers.map((header) => html`
              <dt><${Name} text=${header.key} /></dt><dd><${Preview} field=${header.value} /></dd>`)}</dl>
          </div>`}
        <p><a href=${withQuery(topicPath(topic, "/records"), { partition, from: "offset", offset, uncommitted })}>
          Partition ${partition}, offset ${format.count(offset)}</a></p>
        ${log?.time != null && html`<p class="muted">The line's own time is ${format.moment(log.time)}, and its record's is ${format.moment(record.time)}.</p>`}
      </div>
    </div>`;
}

// From the highest on, each with its tone.
const SEVERITIES = { emergency: "danger", alert: "danger", critical: "danger", error: "danger", warning: "warning", notice: "accent", info: "plain", debug: "plain", trace: "plain" };
const textOf = (value) => (value == null ? "" : typeof value === "string" ? value : JSON.stringify(value));

function columnsOf(style, search) {
  const marked = (text) => html`<bdi><${Marked} text=${text} search=${search} /></bdi>`;
  const member = (key) => (record) => marked(textOf(record.json?.[key]));
  const whole = (record) => html`<${Preview} field=${record.value} search=${search} absent="tombstone" />`;
  if (style === "log") {
    return [
      { head: "Severity", cell: ({ log }) => log?.severity && html`<${Badge} tone=${SEVERITIES[log.severity]}>${log.severity}<//>` },
      { head: "Host", kind: "data key minor", cell: ({ log }) => marked(log?.host ?? "") },
      { head: "App", kind: "data key minor", cell: ({ log }) => marked(log?.app ?? "") },
      { head: "Message", kind: "data rest", cell: ({ log, ...record }) => (!log ? whole(record) : html`
        ${log.lines > 1 && html`<${Badge}>1 of ${format.count(log.lines)} lines<//> `}${marked(log.message)}
        ${log.stack && html` <span class="muted">${marked(log.stack)}</span>`}`) },
    ];
  }
  if (style === "audit") {
    const what = ({ json }) => [json?.request, json?.operation, json?.resource, json?.mechanism, json?.detail].filter(Boolean).map(textOf).join(" · ");
    return [
      { head: "Event", cell: ({ json }) => html`
        <${Badge} tone=${{ denial: "danger", "failed-login": "danger", dropped: "warning", login: "plain" }[json?.event] ?? "accent"}><${Name} text=${textOf(json?.event)} /><//>` },
      { head: "Principal", kind: "data key", cell: member("principal") },
      { head: "Address", kind: "data key minor", cell: member("address") },
      { head: "What", kind: "data rest", cell: (record) => marked(what(record)) },
    ];
  }
  return [
    { head: "Partition", kind: "number minor", cell: (record) => record.partition },
    { head: "Offset", kind: "number minor", cell: (record) => format.count(record.offset) },
    { head: "Key", kind: "data key", cell: (record) => html`<${Preview} field=${record.key} search=${search} absent="none" />` },
    { head: "Value", kind: "data rest", cell: whole },
  ];
}

function RecordTable({ topic, records, style }) {
  const { search, from, offset, partition } = useQuery();
  const [open, setOpen] = useState(new Set(from === "offset" && partition ? [`${partition}:${offset}`] : []));
  const toggle = (record) => {
    const next = new Set(open);
    if (!next.delete(idOf(record))) next.add(idOf(record));
    setOpen(next);
  };
  const columns = [
    { head: "Time", kind: "when", cell: (record) => {
      const [time, day] = format.moment((style === "log" ? record.log?.time : null) ?? record.time).split(" ").reverse();
      return html`<button class="disclose" aria-expanded=${open.has(idOf(record))}>
        <${Icon} name="chevron" /><span class="day">${day} </span>${time}</button>`;
    } },
    ...columnsOf(style, search),
  ];
  // The button's own click, by keyboard too, comes here. Selecting text opens nothing.
  const click = (record) => (event) => (event.target.closest("button") || getSelection().isCollapsed) && toggle(record);
  return html`<${Table} label="Records" columns=${columns} rows=${records} row=${(record) => [
    html`<tr key=${idOf(record)} class="record" onClick=${click(record)}><${Cells} columns=${columns} item=${record} /></tr>`,
    open.has(idOf(record)) && html`
      <tr key=${`${idOf(record)} detail`} class="opened"><td colspan=${columns.length}><${Detail} topic=${topic} record=${record} /></td></tr>`,
  ]} />`;
}

const SPANS = [[15, "15 minutes"], [60, "hour"], [1440, "day"], [10080, "week"]];

function Histogram({ topic }) {
  const { minutes = "60", partition } = useQuery();
  const { data } = useLive(withQuery(`/v1${topicPath(topic, "/histogram")}`, { minutes, partition }));
  const points = useMemo(() => data?.counts.map((count, index) => ({ time: data.from + index * data.step_ms, count })), [data]);
  const title = html`<label>Records in the last${" "}
    <select class="inline" value=${minutes} onChange=${({ target }) => go(here({ minutes: target.value }), { replace: true })}>
      ${SPANS.map(([value, label]) => html`<option value=${value}>${label}</option>`)}</select></label>`;
  return html`<div class="histogram">${points && html`
    <${Chart} bars height=${110} title="Records" caption=${title} points=${points} text=${format.brief} least=${4}
      series=${[{ key: "count", label: "Records", tone: 1 }]} onPick=${(time) => go(here({ from: "time", time, offset: null, live: null }))} />`}
  </div>`;
}

function Filters({ partitions, simple, hasLogs, onSame }) {
  const query = useQuery();
  const [from, setFrom] = useState(query.from ?? "");
  const form = useRef();
  useEffect(() => {
    setFrom(query.from ?? "");
    for (const key of ["search", "key", "field"]) if (form.current.elements[key]) form.current.elements[key].value = query[key] ?? "";
  }, [query.from, query.search, query.key, query.field]);
  const apply = (changed = {}) => {
    const values = { ...Object.fromEntries(new FormData(form.current)), ...changed };
    const time = values.from === "time" && values.time && new Date(values.time).getTime();
    const url = here({ ...values, time, offset: values.from === "offset" && values.offset, live: !values.from && (values.live ?? query.live) });
    if (url === here({})) onSame();
    else go(url);
  };
  const choose = ({ target }) => {
    setFrom(target.value);
    if (target.value === "" || target.value === "oldest") apply();
  };
  return html`
    <form class="tools filters" ref=${form} role="search" onSubmit=${(event) => { event.preventDefault(); apply(); }}>
      <label class="search"><${Icon} name="search" />
        <input type="search" name="search" aria-label="Search for text" placeholder="Search for text" /><kbd aria-hidden="true">/</kbd></label>
      <input name="field" class="medium" aria-label="Field" placeholder="Field, as in total>100" spellcheck=${false}
        title="user.id=42, path=/api/*, status>=500, at>=2026-01-31T12:00Z (UTC without a zone), error; join several with and, or" />
      ${(hasLogs || query.severity) && html`
        <select name="severity" aria-label="Severity" value=${query.severity ?? ""} onChange=${() => apply()}>
          <option value="">Any severity</option>
          ${Object.keys(SEVERITIES).slice(2).map((name) => html`<option value=${name}>${name} and up</option>`)}
        </select>`}
      ${!simple && html`
        <input name="key" class="short" aria-label="Exact key" placeholder="Exact key" />
        ${partitions > 200 ? html`<input name="partition" class="short" type="number" min="0" max=${partitions - 1} aria-label="Partition" placeholder="All partitions" defaultValue=${query.partition} />` : html`
        <select name="partition" aria-label="Partition" value=${query.partition ?? ""} onChange=${() => apply()}>
          <option value="">All partitions</option>
          ${Array.from({ length: partitions }, (_, index) => html`<option value=${index}>Partition ${index}</option>`)}
        </select>`}`}
      <select name="from" aria-label="Where to begin" value=${from} onChange=${choose}>
        <option value="">Newest first</option><option value="oldest">Oldest first</option>
        <option value="time">From a time</option><option value="offset">From an offset</option>
      </select>
      ${from === "time" && html`<input name="time" key=${query.time} type="datetime-local" step="1" required aria-label="Time"
        defaultValue=${format.localIso(Number(query.time ?? Date.now() - 900000)).slice(0, 19)} />`}
      ${from === "offset" && html`<input name="offset" key=${query.offset} class="short" type="number" min="0" required aria-label="Offset" placeholder="Offset" defaultValue=${query.offset} />`}
      <button>Show</button>
      <button type="button" class="live" aria-pressed=${query.live === "true"} onClick=${() => apply({ from: "", live: query.live !== "true" })}><i />Live</button>
    </form>`;
}

function Progress({ scan }) {
  const all = scan.scanned + (scan.remaining ?? 0);
  const verb = scan.busy ? "Searching" : scan.next || !scan.begun ? "Paused" : "Done";
  return html`
    <div class="progress">
      <span role="status">${verb}: ${format.counted(scan.items.length, "match", "matches")}
        ${scan.begun && ` in ${format.count(scan.scanned)} of ${format.counted(all, "record")}`}</span>
      <${Meter} part=${all ? scan.scanned / all : 0} label="Progress of the search" />
      ${scan.busy ? html`<button class="small" onClick=${scan.cancel}>Cancel</button>`
      : verb === "Paused" && html`<button class="small" onClick=${scan.more}>Search on</button>`}
    </div>`;
}

// Only a topic with an index responds; in any other the search finds the key.
function Current({ topic, name, found }) {
  const { data } = useLive(withQuery(`/v1${topicPath(topic, "/lookup")}`, { key: name }));
  const { partition, offset, time, deleted } = data?.newest ?? {};
  const record = useOnce(data?.newest && recordsUrl(topic, { partition, offset, order: "oldest", limit: 1 })).data?.items[0];
  // The index knows bytes, so it misses a key that is spelled otherwise or has an older schema.
  return data && (data.newest || !found) && html`
    <div class="current">
      <p><span class="strong">By the index</span>, the key ${!data.newest ? "has no record" : `was ${deleted ? "deleted" : "last written"} at ${format.moment(time)}`}.</p>
      ${record?.offset === offset && data.newest && html`<${Detail} topic=${topic} record=${record} />`}
    </div>`;
}

function Nothing({ topic, query, searches, doubted }) {
  if (query.live) return html`<${Empty} icon="overview" title="Waiting for records" />`;
  if (searches) return html`<${Empty} icon="search" title=${doubted ? "Check the filter" : "No record matches"} />`;
  if (query.from === "time" || query.from === "offset") return html`<${Empty} icon="topics" title="No records from there on" />`;
  return html`
    <${Empty} icon="topics" title="No records yet">
      ${!topic.startsWith("__") && html`<${Command} text=${`echo hello | ${format.command("produce", [topic])}`} />`}
    <//>`;
}

export function Records({ topic, style: fixedStyle, missing }) {
  const query = useQuery();
  const live = query.live === "true";
  const searches = Boolean(query.search || query.key || query.field || query.severity);
  const [downloaded, setDownloaded] = useState(null);
  const scan = useScan(!live && recordsUrl(topic, parametersOf(query)), searches);
  const tail = useLive(live && recordsUrl(topic, { ...parametersOf({ ...query, from: null }), follow: true }), withNewRecords);
  const shown = live ? { items: [], busy: !tail.data, error: tail.error, ...tail.data } : scan;
  const records = useMemo(() => {
    const items = shown.items.map((record) => ({ ...record, json: fixedStyle && parsed(record.value) }));
    // A search finds them partition by partition.
    return searches && !live && !query.partition ? items.sort((a, b) => (a.time - b.time) * (query.from ? 1 : -1)) : items;
  }, [shown.items]);
  // These outlast a page without records.
  const known = useRef({ partitions: Number(query.partition ?? -1) + 1, isLog: false }).current;
  if (shown.partitions) known.partitions = shown.partitions;
  if (records.length) known.isLog = records.filter((record) => record.log).length > records.length / 2;
  known.hasLogs ||= !fixedStyle && records.some((record) => record.log?.severity);
  known.hasSchemas ||= query.decode === "false" || records.some((record) => record.key?.schema || record.value?.schema);
  const style = fixedStyle ?? (known.isLog && query.as !== "records" ? "log" : "records");
  if (shown.error?.status === 404 && missing) return html`<${Card}>${missing}<//>`;
  const warnings = [...new Set(shown.field_tests?.map((test) => test.warning))].filter(Boolean);
  const flip = (parameter, value, label) => html`<label class="toggle"><input type="checkbox" checked=${query[parameter] === value}
    onChange=${({ target }) => go(here({ [parameter]: target.checked && value }), { replace: true })} />${label}</label>`;
  return html`
    <${Card}>
      <${Filters} partitions=${known.partitions} simple=${fixedStyle} hasLogs=${known.hasLogs} onSame=${() => live || scan.anew()} />
      ${style !== "records" && html`<${Histogram} topic=${topic} />`}
      ${query.key && html`<${Current} key=${query.key} topic=${topic} name=${query.key} found=${records.length > 0} />`}
      ${searches && !live && !shown.error && html`<${Progress} scan=${scan} />`}
      <${NotSeen} reasons=${shown.not_seen} />
      ${warnings.map((warning) => html`<${Notice}>${sentence(warning)}<//>`)}
      ${shown.schema_warning && html`<${Notice}>${sentence(shown.schema_warning)}<//>`}
      ${shown.undecoded && html`<${Notice}>Some records were searched only as bytes, because <${Prose} text=${shown.undecoded.replace(/\.?$/, ".")} /><//>`}
      ${shown.error?.status > 0 && records.length > 0 && html`<${Notice}>${format.visible(shown.error.message)}<//>`}
      ${records.length > 0 ? html`<${RecordTable} key=${scan.url} topic=${topic} records=${records} style=${style} />`
      : shown.error ? html`<${Failure} error=${shown.error} />`
      : shown.busy || (!live && (scan.next || !scan.begun)) ? !searches && html`<${Loading} />`
      : html`<${Nothing} topic=${topic} query=${query} searches=${searches} doubted=${warnings.length > 0} />`}
      ${downloaded && downloaded.url === scan.url && html`<${Notice} tone=${downloaded.tone}>${format.visible(downloaded.text)}<//>`}
      <div class="pager">
        <span>${format.counted(records.length, "record")}
          ${live && shown.skipped > 0 && `; ${format.count(shown.skipped)} more came too fast to ${searches ? "search" : "show"}`}</span>
        ${!fixedStyle && known.isLog && flip("as", "records", "As plain records")}
        ${known.hasSchemas && flip("decode", "false", "As bytes")}
        ${!fixedStyle && flip("uncommitted", "true", "With open and aborted transactions")}
        ${!live && records.length > 0 && html`<${Download} topic=${topic} url=${scan.url} wholeUrl=${(record) => wholeUrl(topic, record, query)}
          onEnd=${(end) => setDownloaded(end && { ...end, url: scan.url })} />`}
        ${!live && scan.next && html`<button class="small" disabled=${scan.busy} onClick=${scan.more}>${query.from ? "Newer records" : "Older records"}</button>`}
      </div>
    <//>`;
}
