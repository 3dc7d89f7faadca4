// The pages that are one list each.
import { AddAcl, DeleteUser, RemoveAcl, SetUser } from "./access.js";
import { session, useLive, useQuery, withQuery } from "./api.js";
import * as format from "./format.js";
import { Findings } from "./overview.js";
import { Records } from "./records.js";
import { Badge, Card, Command, Empty, Heading, List, Meter, Name, Notice, Pager, Prose, Search, Stats, Table, Toggle, TopicLink, View, html, quiet, usePage } from "./ui.js";

const changing = (cell) => (session.value.write ? [{ head: html`<span class="unseen">Changes</span>`, kind: "number", cell }] : []);
const total = (view) => view.data && html`<${Badge}>${format.count(view.data.total)}<//>`;

export function Transactions() {
  const { search, idle } = useQuery();
  const view = useLive(withQuery("/v1/transactions", { search, idle, ...usePage() }));
  const columns = [
    { head: "Transactional id", kind: "wide", cell: (txn) => html`<${Name} text=${txn.id} />` },
    { head: "State", cell: (txn) => html`<${Badge} tone=${txn.open_ms == null ? "plain" : "accent"}>${txn.state.replace(/\B[A-Z]/g, " $&").toLowerCase()}<//>` },
    { head: "Partitions", kind: "list minor", cell: ({ partitions, partition_count: count }) => html`
      <${Name} text=${partitions.slice(0, 3).join(", ") || format.NONE} />${count > 3 && html`<span class="muted"> and ${format.count(count - 3)} more</span>`}` },
    { head: "Open for", kind: "number", cell: ({ open_ms: open, timeout_ms: timeout }) => (open == null ? format.NONE : html`
      <span class="gauge"><span>${format.duration(open)}</span><${Meter} part=${open / timeout} label="Share of the timeout" tone=${open > timeout / 2 ? "warning" : ""} /></span>`) },
    { head: "Timeout", kind: "number minor", cell: (txn) => format.duration(txn.timeout_ms) },
    { head: "Coordinator", kind: "number minor", cell: (txn) => txn.coordinator },
  ];
  return html`
    <${Heading} title="Transactions" badges=${total(view)} />
    <${Card}>
      <div class="tools"><${Search} label="Search transactional ids" /><${Toggle} label="Idle ids too" parameter="idle" /></div>
      <${List} of=${view} label="Transactions" columns=${columns} keyOf=${(txn) => txn.id} empty=${html`
        <${Empty} icon="transactions" title="No transaction is open">
          <p>An open transaction holds back the consumers that read only committed records.</p><//>`} />
    <//>`;
}

const BALANCING_TONES = { off: "plain", idle: "good", moving: "accent", blocked: "warning" };
const copied = (move) => (move.bytes ? 1 - move.bytes_left / move.bytes : 1);

export function Moves() {
  const view = useLive(withQuery("/v1/moves", usePage()));
  const moves = view.data;
  const without = (ids, others) => ids.filter((id) => !others.includes(id)).join(", ");
  const columns = [
    { head: "Topic", kind: "wide", cell: (move) => html`<${TopicLink} name=${move.topic} />` },
    { head: "Partition", kind: "number", cell: (move) => move.partition },
    { head: "From brokers", kind: "minor", cell: (move) => without(move.replicas, move.adding) },
    { head: "To brokers", cell: (move) => without(move.replicas, move.removing) },
    { head: "Left to copy", kind: "number minor", cell: (move) => format.bytes(move.bytes_left) },
    { head: "Copied", kind: "number", cell: (move) => html`
      <span class="gauge"><span>${Math.floor(copied(move) * 100)} %</span><${Meter} part=${copied(move)} label="Share that is copied" /></span>` },
  ];
  return html`
    <${Heading} title="Moves" badges=${total(view)}>
      ${moves?.balancing && html`<${Badge} tone=${BALANCING_TONES[moves.balancing]}>balancing: ${moves.balancing}<//>`}
    <//>
    ${moves?.blocked.length > 0 && html`<${Card} title="Blocked"><${Findings} of=${moves.blocked} /><//>`}
    ${moves?.total > 0 && html`<${Stats} items=${[
      ["Partitions moving", format.count(moves.total)],
      ["Left to copy", format.bytes(moves.bytes_left)],
      ["Rate", format.byteRate(moves.bytes_per_second), "less what producers add"],
      ["Time left", format.duration(moves.seconds_left && moves.seconds_left * 1000), moves.bytes_per_second === 0 && "no progress"],
    ]} />`}
    <${Card}>
      <${List} of=${view} label="Moves" columns=${columns} empty=${html`
        <${Empty} icon="moves" title="No partition is moving">
          <p>This command plans how to spread replicas evenly over the brokers:</p><${Command} text=${format.command("cluster rebalance")} /><//>`} />
    <//>`;
}

const LinkState = ({ of: { state, problem } }) => html`
  <${Badge} tone=${problem ? "danger" : /^(running|mirroring|merging)$/.test(state) ? "good" : "plain"}>${state}<//>`;

const Link = ({ link }) => html`
  <${Card} title=${html`<${Name} text=${link.name} /> <${LinkState} of=${link} />`}
    aside=${html`${link.mode} of <code><${Name} text=${link.pattern} /></code> from <${Name} text=${link.source} />`}>
    ${link.problem && html`<${Notice} tone="danger"><${Prose} text=${link.problem} /><//>`}
    ${link.topics.length === 0 ? html`<p class="padded muted">The link copies no topic yet.</p>` : html`
      <${Table} label=${`Topics of ${format.name(link.name)}`} rows=${link.topics} keyOf=${(topic) => topic.name} columns=${[
        { head: "Topic", kind: "wide", cell: (topic) => html`
          <${TopicLink} name=${topic.name} />${topic.problem && html`<p class="muted"><${Prose} text=${topic.problem} /></p>`}` },
        { head: "State", cell: (topic) => html`<${LinkState} of=${topic} />` },
        { head: "Lag", kind: "number", cell: (topic) => quiet(topic.lag, format.count) },
        { head: "Behind by", kind: "number", cell: (topic) => quiet(topic.lag_ms, format.duration) },
      ]} />
      <p class="footnote">${format.counted(link.topic_count, "topic")}: ${format.counted(link.lag, "record")} and ${format.duration(link.lag_ms)} behind, as of the link's last fetch.</p>`}
  <//>`;

export function Links() {
  const view = useLive(withQuery("/v1/links", usePage()));
  const none = html`
    <${Empty} icon="links" title="No links"><p>A link mirrors or merges the topics of another cluster into this one.</p>
      <${Command} text=${format.command("link create", ["NAME"], ["--source", "HOST:PORT", "--mode", "mirror", "--topics", "orders"])} /><//>`;
  return html`
    <${Heading} title="Links" badges=${total(view)} />
    <${View} of=${view}>${(links) => (links.total === 0 ? html`<${Card}>${none}<//>`
      : html`${links.items.map((link) => html`<${Link} key=${link.name} link=${link} />`)}<${Pager} of=${links} />`)}<//>`;
}

export function Residency() {
  const view = useLive(withQuery("/v1/residency", { search: useQuery().search, ...usePage() }));
  const columns = [
    { head: "Topic", kind: "wide", cell: (topic) => html`<${TopicLink} name=${topic.name} />` },
    { head: "May be in", cell: (topic) => html`<${Name} text=${topic.regions.replaceAll(",", ", ")} />` },
    { head: "Copies", kind: "list", cell: (topic) => topic.copies.map((copy) => html`
      <p class="copy"><${Badge} tone=${copy.allowed ? "good" : "danger"}><${Name} text=${copy.region || "unknown"} />${!copy.allowed && ": outside"}<//>
        ${" "}${copy.kind} on <${Name} text=${copy.place} />${copy.link && html`, by the link <${Name} text=${copy.link} />`}
        <span class="muted"> · ${format.counted(copy.partitions, "partition")}</span></p>`) },
  ];
  return html`
    <${Heading} title="Residency" badges=${total(view)} />
    ${view.data?.topics_outside > 0 && html`
      <${Notice} tone="danger">${format.counted(view.data.topics_outside, "topic has", "topics have")} a copy outside the regions that are allowed.<//>`}
    <${Card}>
      <div class="tools"><${Search} label="Search topics" /></div>
      <${List} of=${view} label="Residency" columns=${columns} keyOf=${(topic) => topic.name} empty=${html`
        <${Empty} icon="residency" title="No topic has a residency rule"><p>Such a rule keeps a topic's bytes in the regions that it names.</p>
          <${Command} text=${format.command("topic create", ["patients"], ["--config", "moldau.residency=eu,uk"])} /><//>`} />
      ${view.data?.total > 0 && view.data.links_declare_regions && html`
        <p class="footnote">This cluster takes clients without a login, so a link's region is the one that the link declares.</p>`}
    <//>`;
}

export function Users() {
  const view = useLive(withQuery("/v1/users", { search: useQuery().search, ...usePage() }));
  const columns = [
    { head: "Name", kind: "wide", cell: (user) => html`<${Name} text=${user.name} />` },
    { head: "Mechanisms", cell: (user) => user.mechanisms.map((mechanism) => html`<${Badge}>${mechanism}<//> `) },
    { head: "Rights", cell: (user) => html`
      <a href=${withQuery("/acls", { search: `User:${user.name}` })} aria-label=${`ACLs of ${format.name(user.name)}`}>ACLs</a>` },
    ...changing((user) => html`<${SetUser} user=${user.name} /> <${DeleteUser} user=${user.name} />`),
  ];
  return html`
    <${Heading} title="Users" badges=${total(view)}>${session.value.write && view.data && html`<${SetUser} />`}<//>
    <${Card}>
      <div class="tools"><${Search} label="Search users" /></div>
      <${List} of=${view} label="Users" columns=${columns} keyOf=${(user) => user.name} empty=${html`
        <${Empty} icon="users" title="No SCRAM users">
          <p>Users who log in with a token, a certificate or a listener's own password are not listed.</p>
          <${Command} text=${format.command("user set", ["alice"])} /><//>`} />
    <//>`;
}

export function Acls() {
  const view = useLive(withQuery("/v1/acls", { search: useQuery().search, ...usePage() }));
  const columns = [
    { head: "Principal", kind: "list", cell: (acl) => html`<${Name} text=${acl.principal} />` },
    { head: "Permission", cell: (acl) => html`<${Badge} tone=${acl.permission === "allow" ? "good" : "danger"}>${acl.permission}<//>` },
    { head: "Operation", cell: (acl) => acl.operation },
    { head: "Resource", kind: "wide", cell: (acl) => html`
      <span class="muted">${acl.type} </span>${acl.prefixed && html`<span class="muted">beginning with </span>`}<${Name} text=${acl.name} />` },
    { head: "From", kind: "minor", cell: (acl) => (acl.host === "*" ? html`<span class="muted">anywhere</span>` : html`<${Name} text=${acl.host} />`) },
    ...changing((acl) => html`<${RemoveAcl} acl=${acl} />`),
  ];
  const empty = view.data?.enforced ? html`
    <${Empty} icon="acls" title="No ACLs"><${Command} text=${format.command("acl allow", ["alice", "read", "topic:orders"])} /><//>` : html`
    <${Empty} icon="acls" title="ACLs are off">
      <p>Every client may do everything. This command creates the certificates and settings of a secured cluster:</p><${Command} text="moldau security init" /><//>`;
  return html`
    <${Heading} title="ACLs" badges=${total(view)}>${session.value.write && view.data?.enforced && html`<${AddAcl} />`}<//>
    <${Card}>
      <div class="tools"><${Search} label="Search principals and resources" /></div>
      <${List} of=${view} label="ACLs" columns=${columns} keyOf=${(acl) => JSON.stringify(acl)} empty=${empty} />
    <//>`;
}

export const Audit = () => html`
  <${Heading} title="Audit trail" />
  <${Records} topic="__moldau_audit" style="audit" missing=${html`
    <${Empty} icon="audit" title="There is no audit trail">
      <p>A secured cluster records logins, denials and changes. On an open one, set <code>moldau.audit.enable=true</code>.</p><//>`} />`;
