"""Brings Kafka's MBeans and our series into one form, whichever exporter has spelled a name."""

import collections
import math
import re

from tests.kafka.metrics.day import series_of

# Their values depend on threads and versions, so series that differ only in them are added up.
SUMMED_LABELS = {"networkprocessor", "processor", "version", "logdirectory"}
QUANTILES = {"50thPercentile": "0.50", "99thPercentile": "0.99"}
# These are kafka_exporter's, and no MBeans.
OF_EXPORTER = re.compile("kafka_(topic_|consumergroup_|brokers$|broker_info$)")


def bare(text):
    return re.sub("[^a-z0-9]", "", text.lower())


def plain(name):
    """The same for `..._bytesin_total`, `..._bytesinpersec` and `...BytesInPerSec`."""
    return re.sub("(persec|total|oneminuterate)$", "", bare(name))


def add(samples, name, labels, value):
    kept = sorted({(bare(key), each) for key, each in labels.items()
                   if bare(key) not in SUMMED_LABELS})
    if dict(kept).get("quantile", "0.50") in QUANTILES.values():
        text = ",".join(f"{key}={each}" for key, each in kept)
        samples[name, text] += 0 if math.isnan(value) else value


def parts_of(bean):
    """Domain, type, name and the other properties."""
    domain, _, properties = bean.partition(":")
    labels = dict(re.findall(r'([^=,]+)=("[^"]*"|[^,]*)', properties))
    return domain, labels.pop("type", ""), labels.pop("name", None), labels


def of_kafka(beans):
    """Values by plain name and labels; and for each plain name, Kafka's `type:name`."""
    samples, titles = collections.Counter(), {}
    for bean, attribute, text in beans:
        domain, kind, name, labels = parts_of(bean)
        title = f"{kind}:{name or attribute}"
        if attribute in QUANTILES:
            labels["quantile"] = QUANTILES[attribute]
        if name is None:
            name = attribute
        elif attribute == ("Count" if name.endswith("Percent") else "OneMinuteRate"):
            continue
        elif attribute == "Count" and not name.endswith("PerSec"):
            name += "Count"
        try:
            value = float(text)
        except ValueError:
            value, labels[attribute] = 1, text
        titles[plain(domain + kind + name)] = title
        add(samples, plain(domain + kind + name), labels, value)
    return samples, titles


def of_moldau(page):
    """For each name: whether it is a counter, and its values by plain name and labels."""
    types = dict(re.findall(r"^# TYPE (\w+) (\w+)$", page, re.M))
    by_name = collections.defaultdict(collections.Counter)
    for name, labels, value in series_of(page):
        if name.startswith("kafka_") and not OF_EXPORTER.match(name):
            add(by_name[name], plain(name), labels, value)
    return {name: (types.get(name, "counter") == "counter", samples)
            for name, samples in by_name.items()}
