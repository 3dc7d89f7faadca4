// The list of consumer groups, and a group with its lag and its members.
import { groupPath, session, topicPath, useLive, useQuery, withQuery } from "./api.js";
import { DeleteGroup, ResetGroup } from "./changes.js";
import { Chart } from "./chart.js";
import * as format from "./format.js";
import { Badge, Card, Command, Empty, GroupLink, Heading, List, Meter, Name, NotSeen, Notice, Pager, Search, Stats, Table, TopicLink, View, html, quiet, usePage } from "./ui.js";

const HOUR = 3600000;
const TIME_STEPS = [[100, 2, 5], [1000, 2, 5, 10, 30], [60000, 2, 5, 10, 30], [HOUR, 2, 6, 12], [24 * HOUR, 2, 7, 30, 365, 3650, 36500]]
  .flatMap(([unit, ...times]) => [unit, ...times.map((count) => count * unit)]);
const State = ({ state }) => html`
  <${Badge} tone=${{ Stable: "good", Empty: "plain", Dead: "plain" }[state] ?? "warning"}>${state.replace(/\B[A-Z]/g, " $&").toLowerCase()}<//>`;

const GROUP_COLUMNS = [
  { head: "Name", sort: "name", kind: "wide", cell: (group) => html`
    <${GroupLink} name=${group.name} />${["share", "streams"].includes(group.protocol) && html` <${Badge}>${group.protocol}<//>`}` },
  { head: "State", sort: "state", cell: (group) => html`<${State} state=${group.state} />` },
  { head: "Topics", kind: "minor list", cell: ({ topics, topic_count: count }) => html`
    ${topics.slice(0, 2).map((topic, index) => html`${index > 0 && ", "}<${TopicLink} name=${topic} />`)}
    ${count > 2 && html`<span class="muted"> and ${format.count(count - 2)} more</span>`}` },
  { head: "Lag", sort: "lag", kind: "number", cell: (group) => quiet(group.lag, format.count) },
  { head: "Behind by", sort: "lag_ms", kind: "number", cell: (group) => quiet(group.lag_ms, format.duration) },
];

function useGroups(topic) {
  const { search, sort, order } = useQuery();
  return useLive(withQuery("/v1/groups", { topic, search, sort, order, ...usePage() }));
}

const GroupCard = ({ view, topic }) => html`
  <${Card}>
    <div class="tools"><${Search} label="Search groups" /></div>
    <${List} of=${view} label="Groups" columns=${GROUP_COLUMNS} keyOf=${(group) => group.name} empty=${html`
      <${Empty} icon="groups" title=${topic ? "No group has read this topic" : "No groups"}>
        <p>A group appears when a consumer joins it, or commits an offset.</p>
        <${Command} text=${format.command("consume", [topic ?? "hello"], ["--group", "first", "--from", "beginning"])} />
      <//>`} />
  <//>`;

export const GroupList = ({ topic }) => html`<${GroupCard} view=${useGroups(topic)} topic=${topic} />`;

export function Groups() {
  const view = useGroups();
  return html`
    <${Heading} title="Groups" badges=${view.data && html`<${Badge}>${format.count(view.data.total)}<//>`} />
    <${GroupCard} view=${view} />`;
}

// The broker's history, and after it each look of this page.
function withLooks(old, group) {
  const own = [...(old?.own ?? []), { time: group.time, lag: group.lag, lag_ms: group.lag_ms }]
    .filter((look) => look.time > group.time - HOUR);
  return { ...group, own, looks: [...group.history.filter((look) => look.time < own[0].time), ...own] };
}

// By the last minute.
function trend({ looks, lag, time, member_count: members }) {
  if (lag == null) return "no committed offsets";
  if (lag === 0) return "caught up";
  const first = looks.find((look) => look.time >= time - 60000 && look.lag != null);
  if (time - first.time < 8000) return "records";
  const rate = (lag - first.lag) / ((time - first.time) / 1000);
  if (Math.abs(rate) * 60 < Math.max(1, lag / 50)) return members ? "steady" : "nobody reads";
  return rate > 0 ? `growing by ${format.brief(rate)}/s` : `catches up in about ${format.duration(Math.ceil(lag / -rate) * 1000)}`;
}

const WAIT_REASONS = { backoff: "for a back-off", delay: "for a delay", key: "for an earlier record of the key" };
const waits = ({ waiting }) => Object.entries(WAIT_REASONS).filter(([reason]) => waiting?.[reason] > 0)
  .map(([reason, words]) => html`<p>${format.count(waiting[reason])} ${words}</p>`);

function Places({ group }) {
  const { items } = group.partition_page;
  const worst = Math.max(1, ...items.map((place) => place.lag ?? 0));
  const unread = (place) => withQuery(topicPath(place.topic, "/records"), { partition: place.partition, from: "offset", offset: place.committed });
  return html`
    <${Card} title="Partitions">
      ${items.length === 0 ? html`<p class="padded muted">The group has no partitions, and has committed no offsets.</p>` : html`
      <${Table} label="Partitions" rows=${items} columns=${[
        { head: "Topic", kind: "list", cell: (place) => html`<${TopicLink} name=${place.topic} />` },
        { head: "Partition", cell: (place) => place.partition },
        { head: "Read by", kind: "list minor", cell: (place) => (place.member == null
          ? html`<span class="muted">nobody</span>` : place.member_count > 1 ? format.counted(place.member_count, "member")
            : html`<span title=${format.name(place.member)}><${Name} text=${place.client} /></span>`) },
        { head: group.protocol === "share" ? "Start" : "Committed", kind: "number minor", cell: (place) => (place.lag > 0
          ? html`<a href=${unread(place)} title="The first unread record">${format.count(place.committed)}</a>` : format.count(place.committed)) },
        { head: "End", kind: "number minor", cell: (place) => format.count(place.end) },
        { head: "Lag", kind: "number", cell: (place) => html`
          <span class="gauge" style=${{ "--digits": `${format.count(worst).length}ch` }}><span>${quiet(place.lag, format.count)}</span><${Meter} part=${place.lag / worst} label="Share of the largest lag" /></span>` },
        { head: "Behind by", kind: "number", cell: (place) => quiet(place.lag_ms, format.duration) },
        ...(items.some((place) => place.waiting) ? [{ head: "Waiting", kind: "list", cell: waits }] : []),
      ]} />`}
      <${Pager} of=${group.partition_page} />
    <//>`;
}

const Members = ({ group }) => html`
  <${Card} title="Members" aside=${group.member_count > group.members.length && `the first ${format.count(group.members.length)}`}>
    ${group.members.length === 0 ? html`<p class="padded muted">No consumer is in the group now.</p>` : html`
    <${Table} label="Members" rows=${group.members} keyOf=${(member) => member.id} columns=${[
      { head: "Client", kind: "wide", cell: (member) => html`
        <${Name} text=${member.client} />${member.instance && html` <${Badge}>static: <${Name} text=${member.instance} /><//>`}
        <p class="muted"><${Name} text=${member.id} /></p>` },
      { head: "Host", kind: "minor", cell: (member) => html`<${Name} text=${member.host.replace(/^\//, "")} />` },
      { head: "Assignment", kind: "list", cell: (member) => Object.entries(member.assigned).map(([topic, partitions]) => html`
        <p><${TopicLink} name=${topic} /> ${format.ranges(partitions)}</p>`) },
      ...(group.protocol === "streams" ? [{ head: "Standby tasks", kind: "list minor", cell: (member) => html`<${Name} text=${member.standby_tasks.join(" ")} />` }] : []),
    ]} />`}
    ${group.last_rebalance && html`
      <p class="footnote"><span class="strong">Last rebalance</span>, ${format.duration(Math.max(1000, group.time - group.last_rebalance.time))} ago:
        ${" "}<${Name} text=${group.last_rebalance.reason} /></p>`}
  <//>`;

function ShareSettings({ settings }) {
  const letters = settings["errors.deadletterqueue.topic.name"];
  const number = (name) => (settings[name] ? Number(settings[name]) : null);
  const [backoff, delay] = [number("moldau.share.backoff.ms"), number("moldau.share.delay.ms")];
  return html`<${Stats} items=${[
    ["Lock duration", format.duration(number("share.record.lock.duration.ms")), "for each delivery"],
    ["Lock limit", format.count(number("share.partition.max.record.locks")), "records of a partition"],
    ["Delivery limit", format.count(number("share.delivery.count.limit")), "for each record"],
    ["Dead-letter topic", letters ? html`<${TopicLink} name=${letters} />` : "none"],
    ...(backoff > 0 ? [["Back-off", format.duration(backoff), `doubles up to ${format.duration(Math.max(backoff, number("moldau.share.backoff.max.ms")))}`]] : []),
    ...(settings["moldau.share.order"] === "key" ? [["Order", "by key", "one record of a key at a time"]] : []),
    ...(delay != null && delay >= 0 ? [["Delay", format.duration(delay), "after a record's timestamp"]] : []),
  ]} />`;
}

export function Group({ name }) {
  const view = useLive(withQuery(`/v1${groupPath(name)}`, usePage()), withLooks);
  return html`
    <${Heading} title=${name} parent=${["Groups", "/groups"]} badges=${view.data && html`<${State} state=${view.data.state} />`}>
      ${session.value.write && view.data && html`<${ResetGroup} group=${view.data} /><${DeleteGroup} group=${name} />`}
    <//>
    <${View} of=${view}>${(group) => {
      const chart = { points: group.looks, waiting: "The chart starts with the first commit." };
      return html`
        <${NotSeen} reasons=${group.not_seen} />
        ${group.lost > 0 && html`<${Notice} tone="danger">${format.counted(group.lost, "record was", "records were")} deleted before the group read them.<//>`}
        <${Stats} items=${[
          ["Lag", format.count(group.lag), trend(group)],
          ["Behind by", format.duration(group.lag_ms), "age of the oldest unread record"],
          ["Members", format.count(group.member_count), html`${group.protocol} protocol${group.assignor && html`, <${Name} text=${group.assignor} />`}`],
          ["Partitions", format.count(group.partition_page.total)],
        ]} />
        ${group.share_settings && html`<${ShareSettings} settings=${group.share_settings} />`}
        <div class="pair">
          <${Card}><${Chart} ...${chart} title="Lag in records" text=${format.brief} least=${10} series=${[{ key: "lag", label: "Lag", tone: 1 }]} /><//>
          <${Card}><${Chart} ...${chart} title="Lag in time" text=${format.duration} steps=${TIME_STEPS} least=${1000} series=${[{ key: "lag_ms", label: "Behind by", tone: 3 }]} /><//>
        </div>
        <${Places} group=${group} />
        <${Members} group=${group} />`;
    }}<//>`;
}
