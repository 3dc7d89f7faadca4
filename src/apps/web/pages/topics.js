// The list of topics, and a topic with its partitions, groups and settings.
import { session, subjectPath, topicPath, useLive, useQuery, useSubjects, withQuery } from "./api.js";
import { ChangeSetting, CreateTopic, DeleteTopic, Fork } from "./changes.js";
import * as format from "./format.js";
import { GroupList } from "./groups.js";
import { FirstRecord } from "./overview.js";
import { Produce } from "./produce.js";
import { Records } from "./records.js";
import { Badge, Card, Empty, Failure, Heading, List, Name, NotSeen, Pager, Search, Stats, Table, Toggle, TopicLink, View, html, quiet, usePage } from "./ui.js";

const Troubles = ({ topic }) => html`
  ${topic.internal && html` <${Badge}>internal<//>`}
  ${topic.leaderless > 0 && html` <${Badge} tone="danger">${format.count(topic.leaderless)} without a leader<//>`}
  ${topic.under_replicated > 0 && html` <${Badge} tone="warning">${format.count(topic.under_replicated)} under-replicated<//>`}`;

const tierCell = (size) => ({ tier }) => tier && quiet(tier[size], format.bytes);

const topicColumns = (tiered) => [
  { head: "Name", sort: "name", kind: "wide", cell: (topic) => html`<${TopicLink} name=${topic.name} /><${Troubles} topic=${topic} />` },
  { head: "Partitions", sort: "partitions", kind: "number", cell: (topic) => format.count(topic.partitions) },
  { head: "Replicas", sort: "replicas", kind: "number minor", cell: (topic) => topic.replicas },
  { head: "On disk", sort: "bytes", kind: "number", cell: (topic) => quiet(topic.bytes, format.bytes) },
  ...(tiered ? [{ head: "In the store", sort: "stored_bytes", kind: "number", cell: tierCell("stored_bytes") }] : []),
  { head: "Records in", sort: "records_in", kind: "number minor", cell: (topic) => quiet(topic.records_in, format.recordRate) },
  { head: "Bytes in", sort: "bytes_in", kind: "number minor", cell: (topic) => quiet(topic.bytes_in, format.byteRate) },
  { head: "Bytes out", sort: "bytes_out", kind: "number minor", cell: (topic) => quiet(topic.bytes_out, format.byteRate) },
];

export function Topics() {
  const { search, sort, order, internal } = useQuery();
  const view = useLive(withQuery("/v1/topics", { search, sort, order, internal, ...usePage() }));
  const empty = session.value.anonymous ? html`<${FirstRecord} />`
    : html`<${Empty} icon="topics" title="No topics"><p>The cluster has none that your ACLs let you describe.</p><//>`;
  return html`
    <${Heading} title="Topics" badges=${view.data && html`<${Badge}>${format.count(view.data.total)}<//>`}>
      ${session.value.write && html`<${CreateTopic} />`}
    <//>
    <${Card}>
      <div class="tools"><${Search} label="Search topics" /><${Toggle} label="Internal topics" parameter="internal" /></div>
      <${List} of=${view} label="Topics" columns=${topicColumns(sort === "stored_bytes" || view.data?.items.some((topic) => topic.tier))} keyOf=${(topic) => topic.name} empty=${empty} />
    <//>`;
}

const Replicas = ({ partition }) => partition.replicas.map((id) => {
  const behind = !partition.in_sync.includes(id);
  return html`<${Badge} tone=${behind ? "warning" : id === partition.leader ? "accent" : "plain"}>${id}${behind && " not in sync"}<//> `;
});

const Partitions = ({ topic }) => html`
  <${Card} title="Partitions">
    <${NotSeen} reasons=${topic.not_seen} />
    <${Table} label="Partitions" rows=${topic.partition_page.items} columns=${[
      { head: "Partition", cell: ({ partition }) => html`
        <a href=${withQuery(topicPath(topic.name, "/records"), { partition })} aria-label=${`Records of partition ${partition}`}>${partition}</a>` },
      { head: "Leader", cell: (one) => one.leader ?? html`<${Badge} tone="danger">none<//>` },
      { head: "Replicas", kind: "wide", cell: (one) => html`<${Replicas} partition=${one} />` },
      { head: "First offset", kind: "number minor", cell: (one) => quiet(one.start, format.count) },
      { head: "Next offset", kind: "number", cell: (one) => quiet(one.end, format.count) },
      { head: "On disk", kind: "number", cell: (one) => quiet(one.bytes, format.bytes) },
      ...(topic.tier ? [{ head: "In the store", kind: "number", cell: tierCell("stored_bytes") },
        { head: "Not copied", kind: "number minor", cell: tierCell("uncopied_bytes") }] : []),
    ]} />
    <${Pager} of=${topic.partition_page} />
  <//>`;

const Value = ({ value }) => (value ? html`
  <code><${Name} text=${value.text} /></code>${value.spoken && html` <span class="muted">${value.spoken}</span>`}` : format.NONE);

function Settings({ name, all }) {
  const view = useLive(`/v1${topicPath(name, "/settings")}`);
  const columns = [
    { head: "Setting", kind: "wide", cell: (one) => html`<code>${one.name}</code>${all && html`<p class="muted">${one.meaning}</p>`}` },
    { head: "Value", cell: (one) => html`<${Value} value=${one.value} />` },
    { head: "Set by", cell: (one) => (one.source === "default" ? html`<span class="muted">default</span>`
      : html`<${Badge} tone=${one.source === "topic" ? "accent" : "plain"}>${one.source}<//>`) },
    { head: "Otherwise", kind: "minor", cell: (one) => one.source === "topic"
      && (one.otherwise ? html`<${Value} value=${one.otherwise} />` : html`<span class="muted">the default</span>`) },
  ];
  if (session.value.write) {
    columns.push({ head: html`<span class="unseen">Change</span>`, kind: "number", cell: (one) => html`<${ChangeSetting} topic=${name} setting=${one} />` });
  }
  return html`
    ${view.data?.protection && html`<${Card} title="Protection">
      <p class="padded">This topic cannot be deleted or trimmed: ${view.data.protection}.</p><//>`}
    <${Card} title=${all ? "Settings" : "Settings that differ from the default"}
      aside=${!all && html`<a href=${topicPath(name, "/settings")}>All settings</a>`}>
      <${View} of=${view}>${({ items }) => {
        const rows = items.filter((one) => all || one.differs);
        return rows.length ? html`<${Table} label="Settings" columns=${columns} rows=${rows} keyOf=${(one) => one.name} />`
          : html`<p class="padded muted">Every setting has its default.</p>`;
      }}<//>
    <//>`;
}

function Summary({ name }) {
  const view = useLive(withQuery(`/v1${topicPath(name)}`, usePage()));
  if (!view.data && view.error) return html`<${Card}><${Failure} error=${view.error} /><//>`;
  return html`
    <${View} of=${view}>${(topic) => html`
      <${Stats} items=${[
        ["Partitions", format.count(topic.partitions), html`${format.counted(topic.replicas, "replica")} each<${Troubles} topic=${topic} />`],
        ["Records", format.count(topic.offsets), "by offsets"],
        ["On disk", format.bytes(topic.bytes), "all replicas"],
        ...(topic.tier ? [["In the store", format.bytes(topic.tier.stored_bytes),
          topic.tier.stored_bytes == null ? "a leader has not reported it" : `${format.bytes(topic.tier.uncopied_bytes)} not yet copied`]] : []),
        ["In", format.byteRate(topic.bytes_in), topic.records_in != null && `${format.count(topic.records_in)} records/s`],
        ["Out", format.byteRate(topic.bytes_out)],
      ]} />
      <${Partitions} topic=${topic} />`}
    <//>
    <${Settings} name=${name} />`;
}

const TABS = [["", "Partitions"], ["records", "Records"], ["groups", "Groups"], ["settings", "Settings"]];
export const isTopicTab = (tab) => TABS.some(([path]) => path === tab);

const SubjectLinks = ({ topic }) => Object.entries(useSubjects(topic)).map(([part, { data }]) => data && html`
  <a href=${subjectPath(data.name)}>${part === "key" ? "Key" : "Value"} schema</a>`);

export const Topic = ({ name, tab }) => html`
  <${Heading} title=${name} parent=${["Topics", "/topics"]}>
    ${session.value.write && html`<${Produce} topic=${name} /><${Fork} topic=${name} /><${DeleteTopic} topic=${name} />`}
  <//>
  <nav class="tabs" aria-label="Topic">${TABS.map(([path, label]) => html`
    <a href=${topicPath(name, path && `/${path}`)} aria-current=${path === tab ? "page" : undefined}>${label}</a>`)}
    <${SubjectLinks} topic=${name} />
  </nav>
  ${tab === "" && html`<${Summary} name=${name} />`}
  ${tab === "records" && html`<${Records} topic=${name} />`}
  ${tab === "groups" && html`<${GroupList} topic=${name} />`}
  ${tab === "settings" && html`<${Settings} name=${name} all />`}`;
