"""A shipped rule fires before a limit refuses a client, and none fires in a healthy cluster.

A limit that /metrics reports needs a row in POOLS or BUFFERS.
"""

import contextlib
import json
import re
import resource
import select
import socket
from functools import partial

from tests.lib.authority import Authority, client_context, tls_settings
from tests.lib.balancers import Edge
from tests.lib.client import Client, fetch_fields, partitions_in
from tests.lib.harness import ROOT, Cluster, expect
from tests.lib.messages import frame
from tests.lib.ports import free_ports
from tests.security.alerts import MINUTES, RULES, expect_alerts, names_in, scrape
from tests.security.test_pools import LIMIT, SESSIONS, TAKEN_MAX, Site

PROBLEM = 'moldau_problems{kind="limit-reached"}'
OFFSET_NOT_AVAILABLE = 78
SMALL = {"moldau.memory.limit.bytes": 64 << 20}
WIDE = 250  # partitions


def level(page, limit, part):
    return sum(value for series, value in page.items()
               if series.startswith(f'moldau_limit_{part}{{limit="{limit}"'))


class Watched(Site):
    """`server` is the node or the edge whose limit is filled."""

    def __init__(self, folder, settings):
        self.syslog, self.secure = free_ports(2)
        super().__init__(folder, settings | {
            "moldau.syslog.listeners": f"tcp://127.0.0.1:{self.syslog}",
            "listener.name.plaintext.moldau.edge.principals": "User:ANONYMOUS",
            "offsets.topic.num.partitions": 1, "share.coordinator.state.topic.num.partitions": 1,
            "share.coordinator.state.topic.replication.factor": 1,
            "share.coordinator.state.topic.min.isr": 1, "group.share.assignment.interval.ms": 0})
        self.server, self.port = self.node, int(self.node.bootstrap.split(":")[1])

    def with_tls(self):
        authority = Authority(self.cluster.folder)
        self.tls = client_context(authority)
        self.node.settings = tls_settings(authority, authority.issue("n")) | self.node.settings
        self.node.settings["listeners"] += f",SSL://127.0.0.1:{self.secure}"
        self.node.settings["listener.security.protocol.map"] += ",SSL:SSL"
        self.prepare()

    def with_edge(self):
        """It has no logins."""
        self.prepare()
        self.server = self.enter_context(Edge(self.cluster.folder, [self.port], SMALL)).start()

    def with_few_files(self, prepare=Site.prepare):
        prepare(self)
        resource.prlimit(self.server.process.pid, resource.RLIMIT_NOFILE, (512, 512))

    def with_wide_topic(self):
        self.prepare()
        self.cluster.run("topic", "alter", "t", "--partitions", WIDE)
        self.cluster.wait_for_full_isr("t")

    def take_tls(self, _):
        with contextlib.suppress(OSError):
            one = self.enter_context(Client(f"127.0.0.1:{self.secure}"))
            one.socket = self.tls.wrap_socket(one.socket, server_hostname="127.0.0.1")
            one.send("ApiVersions", 0)
            return one.socket.recv(1)
        return False

    def take_anonymous(self, _):
        """Without a descriptor, the server leaves a connection in the kernel's queue."""
        one = self.enter_context(Client(self.server.bootstrap))
        one.socket.settimeout(1)
        with contextlib.suppress(ConnectionError):
            one.send("ApiVersions", 0)
            while "cannot accept" not in self.server.log.read_text():
                with contextlib.suppress(TimeoutError):
                    return one.socket.recv(1)
        return False

    def take_syslog(self, _):
        count = partial(self.node.metric, "moldau_syslog_connections")
        before = count()
        one = self.enter_context(socket.create_connection(("127.0.0.1", self.syslog)))
        self.cluster.wait("the sender is served or closed",
                          lambda: count() > before or select.select([one], [], [], 0)[0])
        return count() > before

    def take_acl(self, _):
        return not self.of("node").create_acls([self.name()], "User:ann")

    def take_open_transaction(self, user):
        one, name = self.of(user), self.name()
        one.find_coordinator(name, is_transaction=True)
        return not one.begin_transaction(name, "t")

    def take_member(self, user):
        one, group = self.of(user), self.name()
        one.find_coordinator(group)
        return not one.error("JoinGroup", 0, group_id=group, session_timeout_ms=900_000,
                             member_id="", protocol_type="other", name="p", metadata=bytes(5000))

    def take_share_partitions(self, user):
        """A further group's fetch waits for records of all partitions."""
        member = {"group_id": self.name(), "member_id": "m"}
        with Client(self.port) as joining:
            self.of(user).find_coordinator(member["group_id"])
            self.cluster.wait("the group has its partitions", lambda: (joining.call(
                "ShareGroupHeartbeat", 1, **member, member_epoch=0,
                subscribed_topic_names=["t"])["assignment"] or {}).get("topic_partitions"))
        fetch = member | {
            "min_bytes": 1, "max_bytes": 1000, "max_records": 1, "batch_size": 1,
            "topic_id": self.topic_id, "partitions": [{"partition_index": n} for n in range(WIDE)],
            "acknowledgement_batches": [], "forgotten_topics_data": []}
        one = self.connect(user)
        response = one.call("ShareFetch", 1, **fetch, max_wait_ms=0)
        one.send("ShareFetch", 1, **fetch, max_wait_ms=600_000, share_session_epoch=1)
        refusals = {each["error_code"] for each in [response, *partitions_in(response)]
                    if "This broker has loaded" in (each["error_message"] or "")}
        expect(refusals <= {OFFSET_NOT_AVAILABLE}, "a client may not retry")
        return not refusals

    def fetch_unread(self, offset):
        self.enter_context(Client(self.node.bootstrap)).send(
            "Fetch", 4, **fetch_fields("t", [(0, offset)]) | {"max_wait_ms": 600_000})

    def send_unfinished(self):
        whole = frame("Produce", 3, bytes(500_000))
        self.enter_context(Client(self.node.bootstrap)).write(whole[:450_000])


def pool(limit, settings, take, prepare=Site.prepare):
    """`settings` may be the value of the limit's own key."""
    return limit, settings if isinstance(settings, dict) else {limit: settings}, take, prepare


POOLS = [
    pool("max.connections", 64, Site.take_connection),
    pool("max.connections.per.ip", 32, Site.take_connection),
    pool("listener.max.connections", {"listener.name.users.max.connections": 32},
         Site.take_connection),
    pool("connections.memory", SMALL, Watched.take_tls, Watched.with_tls),
    pool("connections.memory", {}, Watched.take_anonymous, Watched.with_edge),
    pool("connections.open.files", {}, Site.take_connection, Watched.with_few_files),
    pool("connections.open.files", {}, Watched.take_anonymous,
         partial(Watched.with_few_files, prepare=Watched.with_edge)),
    pool("moldau.syslog.connections.max", 16, Watched.take_syslog),
    pool("moldau.groups.max", 32, Site.take_group),
    pool("moldau.groups.bytes", 1 << 20, Site.take_group),
    pool("moldau.transactions.bytes", 1 << 16, Watched.take_open_transaction),
    pool("moldau.producer.state.bytes", 1 << 20, Site.take_producer),
    pool("moldau.metadata.bytes", 1 << 20, Site.take_topic),
    pool("moldau.partitions.max", 32, Site.take_topic),
    pool("moldau.acls.max", 32, Watched.take_acl),
    pool("group.share.max.share.sessions", SESSIONS, Site.take_share_session),
    pool("share.session.unknown.partitions", {}, partial(Site.take_share_session, partitions=1000)),
    pool("share.session.partitions", {}, partial(Site.take_share_session, partitions=WIDE),
         Watched.with_wide_topic),
    pool("share.partitions", SMALL | {"queued.max.request.bytes": 1 << 27},
         Watched.take_share_partitions, Watched.with_wide_topic),
]
# These refuse nobody: a client waits, or gets its response early.
BUFFERS = {
    "moldau.parked.requests.max": (5, partial(Watched.fetch_unread, offset=1), "MoldauLimitNear"),
    "moldau.answer.bytes": (1 << 20, partial(Watched.fetch_unread, offset=0), "MoldauBuffersFull"),
    "queued.max.request.bytes": (1 << 20, Watched.send_unfinished, "MoldauBuffersFull"),
}


def page_before_refusal(site, take):
    """The pool grows by about a tenth between two scrapes."""
    site.cluster.wait("the first is given", lambda: take(site, "hog"))
    page, due = None, 1
    for count in range(1, TAKEN_MAX):
        if count == due:
            page, due = scrape(site.server), count + max(count // 10, 1)
        if not take(site, "hog"):
            return page
    return None


def check_pool(site, limit, take):
    before, after = page_before_refusal(site, take), scrape(site.server)
    expect(before, "it refuses at once, or never")
    expect_alerts(site.cluster.folder, [before], ["MoldauLimitNear"], f'limit="{limit}"')
    used, most = level(after, limit, "used"), level(after, limit, "max")
    expect(0.95 < used / most < 1.05, f"it refuses at {used} of {most}")
    expect((before[PROBLEM], after[PROBLEM]) == (0, 1), "the refusal is not the one problem")
    expect(level(after, limit, "refusals_total") > 0, "the refusal is not counted")
    reported = set(re.findall(r'limit="(.*?)"', " ".join(after)))
    unfilled = reported - {row[0] for row in POOLS} - BUFFERS.keys()
    expect(not unfilled, f"nothing fills {unfilled}")
    if take is Site.take_group:
        expect_alerts(site.cluster.folder, [after], ["MoldauProblem"], 'kind="limit-reached"')
        found = site.cluster.run("check", "--json", status=1).stdout
        expect(f"has refused a client ({limit})" in found, found)


def test_a_rule_fires_before_each_pool_refuses(folder):
    for number, (limit, settings, take, prepare) in enumerate(POOLS):
        print(f"      {limit}", flush=True)
        with Watched(folder / str(number), settings) as site:
            prepare(site)
            check_pool(site, limit, take)


# What a client takes of these outlives it.
OUTLIVING = {
    "moldau.producer.state.bytes": (1 << 20, Site.take_producer),
    "moldau.transactions.bytes": (1 << 16, Watched.take_open_transaction),
    "moldau.groups.bytes": (1 << 20, Watched.take_member),
}


def test_all_clients_can_restart_when_the_rule_begins_to_fire(folder):
    def is_near(limit):
        page = scrape(site.node)
        return level(page, limit, "used") >= 0.8 * level(page, limit, "max")

    with Watched(folder, {limit: row[0] for limit, row in OUTLIVING.items()}) as site:
        site.prepare()
        for limit, (_, take) in OUTLIVING.items():
            site.cluster.wait("the first is given", partial(take, site, "hog"))
            fleet = 1
            while not is_near(limit):
                more = max(fleet // 10, 1)
                expect(all(take(site, "hog") for _ in range(more)), f"no warning of {limit}")
                fleet += more
            expect(all(take(site, "hog") for _ in range(fleet)),
                   f"{limit} warns at {fleet} clients, which cannot restart")


def test_a_rule_fires_when_a_buffer_stays_full(folder):
    def full_page(limit, take):
        take(site)
        page = scrape(site.node)
        return level(page, limit, "used") >= 0.8 * level(page, limit, "max") and page

    settings = {limit: row[0] for limit, row in BUFFERS.items()}
    with Watched(folder, settings | {"socket.request.max.bytes": 1 << 20}) as site:
        site.prepare("--config", "compression.type=uncompressed")
        site.cluster.run("produce", "t", text="x" * 900_000 + "\n")
        for limit, (_, take, alert) in BUFFERS.items():
            page = site.cluster.wait(f"{limit} is full", partial(full_page, limit, take))
            expect_alerts(folder, [page], [alert], f'limit="{limit}"')
            expect(page[PROBLEM] == 0, "a client that waits counts as refused")


def test_no_rule_fires_in_a_healthy_cluster(folder):
    """A job takes more transactional ids than fit, as Flink does."""
    settings = LIMIT | {"moldau.transactions.bytes": 1 << 16, "moldau.cores": 1,
                        "transaction.state.log.num.partitions": 1,
                        "transaction.state.log.replication.factor": 2}
    cluster = Cluster(folder, ["broker,controller", "broker"], settings)
    cluster[2].settings["moldau.partitions.max"] = 1  # Only the controller's value counts.
    with cluster, Client(cluster[1].bootstrap) as first:
        cluster.create_topic("t")
        cluster.run("produce", "t", text="1\n2\n")
        cluster.run("group", "reset", "g", "--to", "0", "--topic", "t", "--execute")
        cluster.wait("a coordinator", lambda: not first.find_coordinator("x", is_transaction=True))
        with Client(cluster.leader("__transaction_state").bootstrap) as job:
            def begins(name):
                return not job.init_producer(name)["error_code"]

            cluster.wait("the coordinator serves", partial(begins, "x"))
            expect(all(begins(f"sink-{n}") for n in range(300)), "an id is refused")
        expect_alerts(folder, [scrape(node) for node in cluster], [])


def test_check_shows_a_refusal_by_a_dedicated_controller(folder):
    def refusals():
        return re.findall(r"has refused a client.*", cluster.run("check", status=None).stdout)

    with Cluster(folder, ["controller", "broker"], {"moldau.partitions.max": 4}) as cluster:
        cluster.create_topic("t", 4)
        expect(not refusals(), "nothing was refused yet")
        cluster.run("topic", "create", "u", status=1)
        found = refusals()
        expect(found == ["has refused a client (moldau.partitions.max)  (controller 1)"], found)


def test_each_finding_fires_the_alert_of_its_row(folder):
    """Other tests show that a node counts each. Here its series fires that alert alone."""
    own_series = {
        "MoldauDanger": 'moldau_dangers{{finding="{}"}}',
        "MoldauGroupLag": "moldau_group_lag_seconds", "MoldauDiskFilling": "moldau_disk_filling",
        "MoldauTransactionOpen": "moldau_stable_offset_held_seconds",
        "MoldauLinkBehind": 'moldau_link_partitions{{state="stopped"}}'}
    findings = (ROOT / "docs/reference/findings.md").read_text()
    rows = re.findall(r"^\| `([\w-]+)`.*?\|.*?\| (?:`(.*?)`)? \|.*?\| `(Moldau\w+)` \|",
                      findings, re.M)
    expect(len(rows) == findings.count("| `Moldau") > 40, f"{len(rows)} rows have an alert")
    folder.mkdir(parents=True, exist_ok=True)
    for name, problem, alert in rows:
        series = 'moldau_problems{{kind="{}"}}' if problem else own_series[alert]
        expect_alerts(folder, [{series.format(problem or name): 3600}], [alert])
    known = findings + (ROOT / "docs/reference/metrics.md").read_text()
    topics = re.findall(r'manual: "moldau help (.*)"', RULES.read_text())
    expect(len(topics) == RULES.read_text().count("- alert:"), "an alert names no help")
    unknown = [name for name in topics if "$labels" not in name and f"\n| `{name}`" not in known]
    expect(not unknown, f"the manual has no row for {unknown}")


def test_the_nodes_count_the_dangers_that_check_finds(folder):
    def dangers_of_check():
        found = json.loads(cluster.run("check", "--json", status=1).stdout)
        expect(all("#" in each["manual"] for each in found), f"no section: {found}")
        return {each["rule"] for each in found if each["gravity"] == "danger"}

    def counted():
        page = cluster[1].get("/metrics")[1]
        return set(re.findall(r'^moldau_dangers{finding="(.*)"} [1-9]', page, re.M))

    settings = {"log.cleaner.enable": "false",
                "default.replication.factor": 1, "min.insync.replicas": 1, "moldau.cores": 1}
    with Cluster(folder, ["broker,controller", "broker"], settings) as cluster:
        cluster[2].stop()
        cluster.create_topic("t", 1, "--config", "unclean.leader.election.enable=true")
        cluster.run("config", "set", "broker", "all", "message.max.bytes=200000000")
        wanted = {"broker-away", "no-cleaner", "unclean-election",
                  "message-above-request"}
        cluster.wait(f"check finds {wanted}", lambda: dangers_of_check() == wanted)
        expect(counted() == wanted, f"the node counts {counted()}")
        expect("more: moldau help no-cleaner\n" in cluster.run("check", status=1).stdout, "no help")
        expect(cluster[1].get("/readyz") == (200, "ready\n"), "a danger is a problem of the node")
        expect_alerts(folder, [scrape(cluster[1])], ["MoldauDanger"])


def test_a_target_that_vanishes_fires_unless_it_was_replaced_or_removed(folder):
    stays, vanishes, appears = f"{{}}x{MINUTES}", "{0} {0} stale", f"_ _ _ {{}}x{MINUTES}"

    def target(node, life, nodes=2, cluster="c"):
        return {"up": life.format(1), 'moldau_limit_max{limit="max.connections"}': life.format(9),
                f'moldau_node_info{{node_id="{node}",cluster_id="{cluster}"}}': life.format(1),
                "moldau_cluster_nodes": life.format(nodes)}

    folder.mkdir(parents=True, exist_ok=True)
    first, second = target(1, stays), target(2, vanishes)
    expect_alerts(folder, [target(1, vanishes), second], ["MoldauJobGone", "MoldauNodeGone"])
    expect_alerts(folder, [first, second], ["MoldauNodeGone"], 'node_id="2"')
    expect_alerts(folder, [first, second], [], 'node_id!="2"')
    expect_alerts(folder, [target(2, stays, 1, "other"), second], ["MoldauNodeGone"])
    expect_alerts(folder, [first, second | {"up": f"1 1 0x{MINUTES}"}], ["MoldauDown"])
    expect_alerts(folder, [first, second, target(2, appears)], [])
    expect_alerts(folder, [target(1, stays, 1), second], [])
    expect_alerts(folder, [target(1, stays, 1), target(1, vanishes, cluster="")], [])
    expect_alerts(folder, [{"up": vanishes.format(1)}], [])


def test_the_rules_cover_the_manual(folder):
    manual = (ROOT / "docs/reference/metrics.md").read_text()
    advised = re.findall(r"^\| `(Moldau\w+)`", manual, re.M)
    expect(advised == re.findall(r"alert: (\w+)", RULES.read_text()), f"the manual has {advised}")
    # tests/commands/metrics.py compares those rows with a node.
    read = names_in(RULES.read_text())
    unknown = read - set(re.findall(r"^\| `(\w+)` \|", manual, re.M))
    expect(not unknown, f"no node reports {unknown}")
    ill = {name: f"0+1000x{MINUTES}" if name.endswith("_total") else 1000 for name in read}
    ill |= {"up": 0, 'moldau_problems{kind="voter-behind"}': 1,
            "moldau_audit_waiting": ill["moldau_audit_entries_total"]}
    ill |= {f'moldau_limit_{part}{{limit="{limit}"}}': 1 for part in ("used", "max")
            for limit in ("max.connections", "moldau.answer.bytes")}
    folder.mkdir(parents=True, exist_ok=True)
    expect_alerts(folder, [ill], [name for name in advised if not name.endswith("Gone")])
    foreign = {"up": 0, "process_open_fds": 9, "process_max_fds": 10}
    audited = {"moldau_audit_waiting": 6,
               'moldau_audit_entries_total{kind="login"}': f"0+1000x{MINUTES}"}
    expect_alerts(folder, [foreign, audited], [])
