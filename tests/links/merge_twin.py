"""Three regions merge four topics through random outages, deletions and losses, and are held
against a model (merge_model.py). A seed repeats the steps, but not their timing."""

import collections
import contextlib
import itertools
import json
import random
import re
import time

from tests.lib.harness import expect
from tests.lib.regions import Region, merge_all, wait_until_merged
from tests.links.merge_model import PARTITIONS, TopicModel, Write, number_of

RETENTION_SECONDS = 4
UNIONS = {"chat": [], "moves": [f"retention.ms={RETENTION_SECONDS * 1000}", "segment.ms=500"]}
# Only `board` is ever compacted.
TABLES = {"scores": ["cleanup.policy=compact"],
          "board": ["cleanup.policy=compact", "segment.ms=200", "min.cleanable.dirty.ratio=0",
                    "delete.retention.ms=100"]}
TOPICS = UNIONS | TABLES
EAGER = {"log.retention.check.interval.ms": 300, "log.initial.task.delay.ms": 0,
         "log.cleaner.backoff.ms": 300, "moldau.cores": 1}
KEYS = 12
STEPS = {"write": 20, "pause": 6, "isolate": 6, "resume": 8, "stop": 4, "start": 6, "outage": 4,
         "blackout": 1, "restart": 4, "trim": 4, "verify": 4, "settle": 2, "create_again": 1,
         "lose": 4}


def create_in(region, topic):
    region.create_topic(topic, PARTITIONS, *(f"--config={each}" for each in TOPICS[topic]))


def as_first_found(stop, here, there, topic):
    """A gap grows while its stop waits. Without a line in the log only its start is known."""
    pattern = (f"link {there.name} has stopped copying {topic}-{stop['partition']}: "
               rf".* from offset {stop['first_offset']} to (\d+)")
    lasts = [int(last) for node in here
             for last in re.findall(pattern, node.log.read_text(errors="replace"))]
    last = min(lasts, default=stop["first_offset"])
    return stop | {"last_offset": min(last, stop["last_offset"])}


class Twin:
    def __init__(self, rng, regions, journal):
        self.rng, self.regions, self.journal = rng, regions, journal
        self.pairs = list(itertools.permutations(regions, 2))
        self.keeps_conflicts = rng.random() < 0.75
        self.options = ["--conflicts"] * self.keeps_conflicts
        self.numbers = itertools.count(1)
        self.models, self.down, self.paused = {}, [], []
        self.counts = collections.Counter()

    def say(self, *words):
        print(f"{time.time():.3f}", *words, file=self.journal, flush=True)

    def up(self):
        return [region for region in self.regions if region not in self.down]

    def run(self, steps):
        for topic in TOPICS:
            self.create(topic)
        merge_all(self.regions, "|".join(TOPICS), *self.options)
        wait_until_merged(self.regions, *TOPICS)
        for step in self.rng.choices(list(STEPS), list(STEPS.values()), k=steps):
            self.say(step)
            getattr(self, step)()
        self.settle()

    def create(self, topic):
        self.models[topic] = TopicModel(topic, RETENTION_SECONDS if topic == "moves" else None)
        for region in self.regions:
            create_in(region, topic)

    def produce(self, region, topic, keys, deletes=()):
        model, lines = self.models[topic], []
        knew = {each["key"]: number_of(each) for each in model.look(region)} if (
            topic == "board") else {}
        for key in keys:
            number = next(self.numbers)
            write = model.writes[number] = Write(
                number, region.name, f"k{key}", key % PARTITIONS,
                None if key in deletes else str(number), time.time(), knew.get(f"k{key}", -1))
            self.say(" ", topic, write)
            lines.append(json.dumps({
                "key": write.key, "value": write.value, "partition": write.partition,
                "headers": [{"name": "number", "value": str(number)}]}))
        region.write(topic, lines, "--json-lines")
        if topic == "moves":
            model.look(region)

    def write(self, region=None):
        region = region or self.rng.choice(self.up())
        for topic in TOPICS:
            keys = self.rng.sample(range(KEYS), self.rng.randint(1, 5))
            deletes = [key for key in keys if topic in TABLES and self.rng.random() < 0.2]
            self.produce(region, topic, keys, deletes)

    def pause(self, pair=None):
        here, there = pair = pair or self.rng.choice(self.pairs)
        if here not in self.down and pair not in self.paused:
            self.say(" ", here.name, "from", there.name)
            here.run("link", "pause", there.name)
            self.paused.append(pair)

    def isolate(self):
        """A region reads no other, or none reads it, so that writes do not know of each other."""
        region, place = self.rng.choice(self.regions), self.rng.randrange(2)
        for pair in self.pairs:
            if pair[place] is region:
                self.pause(pair)
        for _ in range(3):
            self.write()

    def resume(self):
        if pairs := [pair for pair in self.paused if pair[0] not in self.down]:
            here, there = self.rng.choice(pairs)
            self.say(" ", here.name, "from", there.name)
            here.run("link", "resume", there.name)
            self.paused.remove((here, there))

    def halt(self, region):
        """Several nodes get no SIGTERM: the last ones would wait for their quorum."""
        how = self.rng.choice(["kill", "pause", "kill" if len(region.nodes) > 1 else "stop"])
        self.say(" ", how, region.name)
        for node in region:
            getattr(node, how)()
        self.down.append(region)

    def stop(self):
        if len(self.up()) > 1:
            self.halt(self.rng.choice(self.up()))

    def start(self):
        if self.down:
            region = self.down.pop(0)
            self.say(" ", "start", region.name)
            for node in region:
                if node.is_paused:
                    node.resume()
            region.start()
            region.wait_for_full_isr(*TOPICS)

    def restart(self):
        """Of one node, which in a region of three moves leaders."""
        region = self.rng.choice(self.up())
        node = self.rng.choice(list(region))
        self.say(" ", region.name, node.id)
        node.stop()
        region.start()
        region.wait_for_full_isr(*TOPICS)

    def outage(self):
        """It lasts until the writes that were missed have expired."""
        if not self.down:
            self.stop()
        for _ in range(3):
            self.write()
        moves = self.models["moves"]
        newest = max(moves.writes)
        for region in self.up():
            def have_expired(region=region):
                self.produce(region, "moves", range(PARTITIONS))
                return min(map(number_of, moves.look(region)), default=newest + 1) > newest
            region.wait("the records expire", have_expired)
        self.start()

    def blackout(self):
        """All regions are down for longer than the retention."""
        self.write()
        for region in self.up():
            self.halt(region)
        time.sleep(RETENTION_SECONDS)
        self.rng.shuffle(self.down)
        self.start()

    def trim(self):
        region, topic = self.rng.choice(self.up()), self.rng.choice(list(UNIONS))
        partition, share = self.rng.randrange(PARTITIONS), self.rng.choice([0.5, 1])
        model = self.models[topic]
        offsets = [each["offset"] for each in model.look(region) if each["partition"] == partition]
        if offsets:
            start = offsets[int((len(offsets) - 1) * share)] + 1
            model.trim(region.name, partition, start)
            self.say(" ", region.name, topic, partition, "before", start)
            region.run("topic", "trim", topic, "-p", partition, "--before", start, "--execute")

    def create_again(self):
        """As the manual says: in no region before it is gone in all."""
        self.settle()
        topic = self.rng.choice(list(TOPICS))
        self.say(" ", topic)
        for region in self.regions:
            region.run("topic", "delete", topic)
        self.create(topic)
        wait_until_merged(self.regions, topic)

    def lose(self):
        """Its last records reach one of the others. Empty topics replace it, as the manual says."""
        self.settle()
        lost, has, lacks = self.rng.sample(self.regions, 3)
        self.say(" ", lost.name, "has reached", has.name)
        self.pause((lacks, lost))
        self.write(lost)
        has.wait("the last records", lambda: self.has_caught_up(has, lost))
        for node in lost:
            node.kill()
            node.erase()
        lacks.wait("they are passed on", lambda: self.has_caught_up(lacks, has))
        for topic in UNIONS:
            for region in (has, lacks):
                self.models[topic].look(region)
            self.models[topic].check_union(lacks.name, [has.name], self.skipped_by(lacks, topic))
        for model in self.models.values():
            model.rebuild(lost.name)
        # Its conflicts are lost with it, and it would find the others' again.
        self.keeps_conflicts = False
        lost.format()
        lost.start()
        for topic in TOPICS:
            create_in(lost, topic)
        for source in (has, lacks):
            lost.link_from(source, "|".join(TOPICS), *self.options, mode="merge")
        self.resume()
        self.await_new_sources(lost)
        self.counts["regions rebuilt"] += 1
        self.settle()

    def await_new_sources(self, rebuilt):
        """Until the links have left the former topics, whose lag they show meanwhile."""
        for topic in TABLES:
            rebuilt.wait_for_state(self.other_than(rebuilt)[0].name, topic, "merging")
        self.write(rebuilt)
        newest = max(self.models["chat"].writes)
        for region in self.other_than(rebuilt):
            region.wait("a new record", lambda region=region: newest in map(
                number_of, self.models["chat"].look(region)))

    def other_than(self, region):
        return [each for each in self.regions if each is not region]

    def has_caught_up(self, here, there):
        """Skips the gaps that a link may stop at."""
        topics = {each["name"]: each for each in here.link(there.name)["topics"]}
        for topic, model in self.models.items():
            for stop in topics[topic]["stops"]:
                self.say(" ", here.name, "from", there.name, topic, stop)
                if topic in UNIONS:
                    model.look(there)
                found = as_first_found(stop, here, there, topic)
                own = [each for each in model.numbers_in(there.name, found)
                       if model.writes[each].region == there.name]
                is_trim = model.trimmed[there.name, stop["partition"]] > stop["first_offset"]
                # Copies can arrive old at the source, and expire there during a short outage.
                # And a link that restarts before its first checkpoint knows no record's age.
                began_after = max(model.rebuilt_after[here.name], default=0)
                is_early = stop["first_offset"] == 0 and max(own, default=0) <= began_after
                is_excused = is_trim or (model.retention and (not own or is_early))
                expect(stop["kind"] == "gap" and is_excused,
                       f"{topic} in {here.name} has stopped without need: {stop} of {there.name}")
                cause = "trimmed" if is_trim else "expired"
                self.counts[f"stops at {cause} {'records' if own else 'copies'}"] += 1
            if topics[topic]["stops"]:
                here.run("link", "resume", there.name, "--skip-gap", "--topic", topic, status=None)
        return all((topics[topic]["state"], topics[topic]["lag_records"]) == ("merging", 0)
                   for topic in TOPICS)

    def skipped_by(self, here, topic):
        """Also what its links have listed before their sources were rebuilt."""
        model = self.models[topic]
        model.gone[here.name] |= {
            number for there in self.other_than(here)
            for each in here.link(there.name)["topics"] if each["name"] == topic
            for span in each["skipped"] for number in model.numbers_in(there.name, span)}
        return model.gone[here.name]

    def settle(self):
        while self.down:
            self.start()
        while self.paused:
            self.resume()
        # What a region imports late, the others have to read too.
        for _ in range(2):
            for here, there in self.pairs:
                here.wait(f"{here.name} has all from {there.name}",
                          lambda here=here, there=there: self.has_caught_up(here, there))
        for topic, model in self.models.items():
            for region in self.regions:
                model.look(region)
            for region in self.regions:
                if topic in UNIONS:
                    sources = [each.name for each in self.other_than(region)]
                    model.check_union(region.name, sources, self.skipped_by(region, topic))
                else:
                    expect(region.table(topic) == model.table(),
                           f"{topic} in {region.name}: {region.table(topic)} for {model.table()}")
        if self.keeps_conflicts:
            self.check_conflicts()
        for here, there in self.pairs:
            self.check_verdicts(here, there, ("equal", "different"))

    def check_conflicts(self):
        def kept(topic):
            return {(number, region.name) for region in self.regions
                    for number in map(number_of, region.records(f"{topic}.conflicts"))
                    if number in self.models[topic].writes}

        true = self.models["scores"].overwritten_unseen([each.name for each in self.regions])
        numbers = {number for number, _ in kept("scores")}
        expect(numbers == true, f"scores: kept as conflicts without being any {numbers - true}, "
               f"conflicts that are not kept {true - numbers}")
        false = [each for each in kept("board") if not self.models["board"].may_be_kept(*each)]
        expect(not false, f"board: kept as conflicts without being any {false}")
        self.counts["conflicts"] = max(len(true), self.counts["conflicts"])

    def verify(self):
        here, there = self.rng.choice(self.pairs)
        if here not in self.down and there not in self.down:
            self.check_verdicts(here, there)

    def check_verdicts(self, here, there, results=None):
        """A difference has to be true, and to come from a trim, a gap or a region that is down."""
        told = json.loads(here.run("link", "verify", there.name, "--json", status=None).stdout)
        for each in told["topics"]:
            topic, said = each["name"], f"verify of {there.name} in {here.name}: {each}"
            expect(not results or each["result"] in results, said)
            self.counts[f"verdicts {each['result']}"] += 1
            if each["result"] != "different":
                continue
            expect(topic in UNIONS, said)
            model = self.models[topic]
            # Else the difference is a record that was deleted here, or is taken for such a one.
            has_trimmed = any(model.trimmed[here.name, one] for one in range(PARTITIONS))
            expect(each["missing"] or has_trimmed or (model.retention and model.deleted), said)
            for missing in each["missing"]:
                lacks, has = (here, there) if missing["missing_at"] == "here" else (there, here)
                model.look(has)
                number = model.logs[has.name].get((missing["partition"], missing["first_offset"]))
                if number is None and model.retention:
                    continue
                (origin,) = [one for one in self.regions if one.name == model.writes[number].region]
                # Links name only the origins that they merge from now.
                is_former = model.rebuilds_since(model.writes[number]) and not missing["origin"]
                expect(missing["origin"] == origin.id or is_former, said)
                expect(not results or model.is_trimmed_in(lacks.name, number)
                       or number in self.skipped_by(lacks, topic), said)


def search(folder, seed, steps=30):
    """Returns counts of what it has met. `steps.log` has the steps."""
    rng = random.Random(seed)
    folder.mkdir(exist_ok=True)
    sizes = {"eu": 1, "us": 1, "asia": 3 if rng.random() < 0.25 else 1}
    with contextlib.ExitStack() as stack:
        regions = [stack.enter_context(Region(folder, name, nodes, EAGER))
                   for name, nodes in sizes.items()]
        twin = Twin(rng, regions, stack.enter_context((folder / "steps.log").open("w")))
        twin.run(steps)
    return dict(twin.counts)
