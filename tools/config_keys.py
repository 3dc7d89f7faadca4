#!/usr/bin/env python3
"""Finds configuration keys that the table calls honoured although no code acts on them.

usage: tools/config_keys.py [--root DIR]

A key of a broker or a topic is acted on when the field that `config` reads it into, or the key
itself, occurs in product code outside `config`; a broker key that stands in for a topic key is
as good as that one. Prints one finding a line and exits 1 if there is one.
"""

import argparse
import pathlib
import re
import sys

CONFIG = "src/platform/config"
# Keys that are read in another way than "field = values.type(key)": what their use looks like.
READ_OTHERWISE = {
    "advertised.listeners": r"advertised_broker_listeners",
    "authorizer.class.name": r"access\.acls",
    "broker.id": r"node_id",
    "config.providers": r"resolve_references",
    "controller.listener.names": r"controller_listener_names",
    "controller.quorum.bootstrap.servers": r"bootstrap_servers",
    "controller.quorum.voters": r"quorum\.voters",
    "delegation.token.expiry.check.interval.ms": r"tokens\.sweep_interval",
    "errors.deadletterqueue.auto.create.topics.enable": r"\bdead_letter_creates_topics",
    "errors.deadletterqueue.copy.record.enable": r"\bdead_letter_copies_record",
    "errors.deadletterqueue.group.enable": r"takes_dead_letters",
    "errors.deadletterqueue.topic.name": r"\bdead_letter_topic",
    "errors.deadletterqueue.topic.name.prefix": r"\bdead_letter_prefix",
    "follower.replication.throttled.rate": r"resolve_follower_throttle",
    "leader.replication.throttled.rate": r"resolve_leader_throttle",
    "group.consumer.migration.policy": r"groups\.downgrades",
    "inter.broker.listener.name": r"inter_broker_listener",
    "security.inter.broker.protocol": r"inter_broker_listener",
    "internal.metadata.log.segment.bytes": r"options\.segment_bytes = .*log\.segment_bytes",
    "listener.security.protocol.map": r"listener\.protocol",
    "listeners": r"broker_listeners",
    "log.dir": r"log\.dirs",
    "max.compaction.lag.ms": r"segment_time_max",
    "max.connections.per.ip.overrides": r"per_address_overrides",
    "moldau.audit.enable": r"access\.audit",
    "moldau.balance.disk.percent": r"\.disk_percent",
    "moldau.balance.down.ms": r"\.down_time",
    "moldau.balance.enable": r"is_balance_enabled",
    "moldau.balance.exclude.topics": r"settings\.excludes\(",
    "moldau.balance.interval.ms": r"resolve_balance",
    "moldau.balance.rate": r"resolve_balance\(layers\)\.rate",
    "moldau.http.listener": r"network\.http",
    "moldau.internal.topics.wait.ms": r"internal_topics_wait",
    "moldau.link.name": r"kLinkNameKey",
    "moldau.link.state": r"kLinkStateKey",
    "moldau.log.defer": r"log\.defers",
    "moldau.memory.bytes": r"apply_memory_budget",
    "moldau.memory.limit.bytes": r"apply_memory_budget",
    "moldau.min.insync.racks": r"kMinRacksKey",
    "moldau.min.insync.regions": r"kMinRegionsKey",
    "moldau.leader.racks": r"kLeaderRacksKey",
    "moldau.proxy.protocol": r"relay\.proxy_required",
    "moldau.proxy.trusted": r"\.proxy_trusted",
    "moldau.replication.floor": r"replication_floor",
    "moldau.residency": r"Residency::of_topic",
    "moldau.residency.default": r"kDefaultResidencyKey",
    "moldau.residency.principals": r"kRegionBindingsKey",
    "moldau.retention.holds": r"kHoldsKey",
    "moldau.retention.lock": r"kRetentionLockKey",
    "moldau.retention.min.ms": r"kMinRetentionKey",
    "moldau.routing": r"routing\.routed",
    "moldau.hide.topic.ids.from": r"routing\.hides_topic_ids_from",
    "moldau.routing.view": r"routing\.view",
    "moldau.schema.key": r"\.key_schema",
    "moldau.schema.subject": r"\.subject_naming",
    "moldau.schema.value": r"\.value_schema",
    "moldau.share.delay.ms": r"share_delay_of",
    "moldau.syslog.listeners": r"syslog_listeners",
    "moldau.syslog.principal": r"syslog_user",
    "moldau.tier.id": r"kTierIdKey",
    "moldau.tier.region": r"settings\(\)\.region",
    "moldau.tier.sync.ms": r"\.sync_time",
    "local.retention.bytes": r"local_bytes_of",
    "local.retention.ms": r"local_time_of",
    "remote.copy.lag.bytes": r"copy_lag_bytes_of",
    "remote.copy.lag.ms": r"copy_lag_time_of",
    "remote.fetch.max.wait.ms": r"\.fetch_wait\b",
    "remote.list.offsets.request.timeout.ms": r"\.search_timeout",
    "remote.log.copy.disable": r"\.remote_copy_disabled",
    "remote.log.delete.on.disable": r"remote_delete_on_disable",
    "remote.log.manager.copy.max.bytes.per.second": r"\.copy_bytes_a_second",
    "remote.log.manager.fetch.max.bytes.per.second": r"\.fetch_bytes_a_second",
    "remote.log.manager.task.interval.ms": r"\.look_interval",
    "remote.log.storage.system.enable": r"resolve_tier",
    "remote.storage.enable": r"config::is_tiered",
    "process.roles": r"is_controller",
    "replica.alter.log.dirs.io.max.bytes.per.second": r"resolve_move_rate",
    "group.share.max.share.sessions": r"resolve_share_sessions_max",
    "share.auto.offset.reset": r"\boffset_reset\b",
    "share.renew.acknowledge.enable": r"\brenews\b",
    **{f"{prefix}.{what}": rf"\b{field}\b"
       for prefix in ("share", "group.share", "group.share.min", "group.share.max")
       for what, field in (("delivery.count.limit", "delivery_count_limit"),
                           ("partition.max.record.locks", "record_locks_max"),
                           ("record.lock.duration.ms", "lock_duration"))},
    "ssl.keystore.password": r"prefix \+ \"\.password\"",
    "ssl.truststore.password": r"prefix \+ \"\.password\"",
    "transaction.partition.verification.enable": r"resolve_txn_verification",
    "transaction.state.log.min.isr": r"topic_min_isr",
}
# What the structs of settings are called where they are used.
OWNERS = (r"(?:config|config_|config\(\)|network|quorum|metadata_log|log|topics|replication|fetch"
          r"|access|controller|groups|offsets|quotas|topic|limits_?|settings_?|timing|cleaner"
          r"|intake)")
USED = re.compile(rf"\b{OWNERS}(?:\.|->)(?=(\w+)(?:\.(\w+))?)")
ROW = re.compile(r'\{"([a-z0-9.]+)",\s*Type::')
ASSIGNED = re.compile(r"(?:\w+\.)+(\w+)\s*=\s*[^;]*?\"([a-z0-9.]+)\"")
READ_INTO = re.compile(r"values\.read(?:_of_broker)?\(\"([a-z0-9.]+)\",\s*topic\.(\w+)\)")
# The text of a value is compared or parsed after it was read.
READ_AS_TEXT = re.compile(
    r"values\.read\(\"([a-z0-9.]+)\",\s*(?:text|policy)\);\s*\n\s*topic\.(\w+)")
SYNONYMS = re.compile(r'\{"([a-z0-9.]+)",\s*\{\{(.*?)\}\}', re.S)


def product_text(root):
    """All product code outside src/platform/config, without comments."""
    parts = []
    for folder in ("src", "cmd"):
        for path in sorted((root / folder).rglob("*")):
            if path.suffix not in (".h", ".cc") or path.is_relative_to(root / CONFIG):
                continue
            if re.search(r"_(test|bench|fuzz)\.(cc|h)$", path.name):
                continue
            parts.append(re.sub(r"//.*", "", path.read_text(encoding="utf-8")))
    return "\n".join(parts)


def honoured_keys(text):
    starts = list(ROW.finditer(text))
    for at, row in enumerate(starts):
        end = starts[at + 1].start() if at + 1 < len(starts) else len(text)
        if "kHonoured" in text[row.start():end]:
            yield row.group(1)


def unread_keys(root):
    config = root / CONFIG
    sources = "\n".join(path.read_text(encoding="utf-8") for path in sorted(config.rglob("*.cc"))
                        if not path.name.endswith("_test.cc"))
    fields = {}
    for field, key in ASSIGNED.findall(sources):
        fields.setdefault(key, set()).add(field)
    for pattern in (READ_INTO, READ_AS_TEXT):
        for key, field in pattern.findall(sources):
            fields.setdefault(key, set()).add(field)
    product = product_text(root)
    used = {field for path in USED.findall(product) for field in path}

    def acted_on(key):
        if key in READ_OTHERWISE:
            return re.search(READ_OTHERWISE[key], product) is not None
        if f'"{key}"' in product:
            return True
        return not used.isdisjoint(fields.get(key, ()))

    topic_keys = set(honoured_keys((config / "internal" / "keys_topic.cc").read_text()))
    stands_in = {}
    table = (config / "table.cc").read_text(encoding="utf-8")
    for topic_key, broker_keys in SYNONYMS.findall(table.partition("kTopicSynonyms[]")[2]):
        for broker_key in re.findall(r'"([a-z0-9.]+)"', broker_keys):
            stands_in[broker_key] = topic_key
    broker_keys = set()
    for path in sorted((config / "internal").glob("keys_*.cc")):
        if path.name != "keys_topic.cc":
            broker_keys |= set(honoured_keys(path.read_text(encoding="utf-8")))
    for key in sorted(topic_keys):
        if not acted_on(key):
            yield f"topic key {key}"
    for key in sorted(broker_keys):
        if not acted_on(key) and not (key in stands_in and acted_on(stands_in[key])):
            yield f"broker key {key}"


def main():
    parser = argparse.ArgumentParser(description=__doc__.partition("\n")[0])
    parser.add_argument("--root", type=pathlib.Path,
                        default=pathlib.Path(__file__).resolve().parents[1])
    found = list(unread_keys(parser.parse_args().root))
    for key in found:
        print(f"{key}: called honoured, and no code outside `config` acts on it: act on it, or "
              "give the reason in its row")
    print(f"{len(found)} findings")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
