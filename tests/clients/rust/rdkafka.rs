//! rdkafka through the matrix, whose checks ../README.md describes: one BOOTSTRAP.
mod matrix;

use std::collections::HashMap;
use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};
use std::time::{Duration, Instant};

use matrix::{FIRST_TIME, Outcome, PARTITIONS, RECORDS, Seen, expect, fail, records, same};
use rdkafka::admin::{
    AdminClient, AdminOptions, AlterConfig, NewTopic, ResourceSpecifier, TopicReplication,
};
use rdkafka::client::DefaultClientContext;
use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer, ConsumerContext, Rebalance};
use rdkafka::error::{KafkaError, RDKafkaErrorCode};
use rdkafka::producer::{BaseProducer, BaseRecord, DeliveryResult, Producer, ProducerContext};
use rdkafka::{ClientConfig, ClientContext, Message, Offset, TopicPartitionList};

const COMMITTED: usize = 400;
const AFTER_KILL: usize = 100;
const WAIT: Duration = Duration::from_secs(30);
const POLL: Duration = Duration::from_millis(50);
const STILL: Duration = Duration::from_secs(1);

/// Counts the records that the node has acknowledged.
#[derive(Default)]
struct Acknowledged(AtomicUsize);

impl ClientContext for Acknowledged {}
impl ProducerContext for Acknowledged {
    type DeliveryOpaque = ();
    fn delivery(&self, result: &DeliveryResult<'_>, _: ()) {
        self.0.fetch_add(result.is_ok().into(), SeqCst);
    }
}

/// Counts the partitions that a member has had to give up.
#[derive(Default)]
struct Lost(AtomicUsize);

impl ClientContext for Lost {}
impl ConsumerContext for Lost {
    fn pre_rebalance(&self, _: &BaseConsumer<Self>, rebalance: &Rebalance<'_>) {
        if let Rebalance::Revoke(partitions) = rebalance {
            self.0.fetch_add(partitions.count(), SeqCst);
        }
    }
}

/// One consumer of a group; it leaves when it is dropped.
struct Member(BaseConsumer<Lost>);

impl Member {
    fn owned(&self) -> Outcome<Vec<i32>> {
        let partitions = self.0.assignment()?;
        let mut numbers: Vec<i32> = partitions.elements().iter().map(|e| e.partition()).collect();
        numbers.sort();
        Ok(numbers)
    }

    fn lost(&self) -> usize {
        self.0.context().0.load(SeqCst)
    }
}

fn take<C: ConsumerContext>(consumer: &BaseConsumer<C>, into: &mut Vec<Seen>) -> Outcome {
    // While the node is away the library says so, and goes on trying.
    let is_away = |error: &KafkaError| {
        use RDKafkaErrorCode::{AllBrokersDown, BrokerTransportFailure};
        matches!(error.rdkafka_error_code(), Some(AllBrokersDown | BrokerTransportFailure))
    };
    if let Some(message) = consumer.poll(POLL).filter(|got| !got.as_ref().is_err_and(is_away)) {
        let message = message?;
        let text = |bytes: Option<&[u8]>| String::from_utf8_lossy(bytes.unwrap_or(b"")).into();
        into.push(Seen {
            time: message.timestamp().to_millis().unwrap_or(-1),
            partition: message.partition(),
            offset: message.offset(),
            key: text(message.key()),
            value: text(message.payload()),
        });
    }
    Ok(())
}

/// What the members read, polled in turn, until it is enough.
fn poll(
    what: &str,
    members: &[&Member],
    done: impl Fn(&[Seen]) -> Outcome<bool>,
) -> Outcome<Vec<Seen>> {
    let mut seen = Vec::new();
    let start = Instant::now();
    while !done(&seen)? {
        if start.elapsed() > WAIT {
            return fail(format!("not within {WAIT:?}: {what}; {} records", seen.len()));
        }
        for member in members {
            take(&member.0, &mut seen)?;
        }
    }
    Ok(seen)
}

fn share(one: &Member, two: &Member) -> Outcome {
    poll("two members share the partitions", &[one, two], |_| {
        let (a, b) = (one.owned()?, two.owned()?);
        Ok(a.len() == PARTITIONS / 2 && b.len() == PARTITIONS / 2 && a != b)
    })?;
    Ok(())
}

struct Matrix {
    bootstrap: String,
    admin: AdminClient<DefaultClientContext>,
    runtime: tokio::runtime::Runtime,
}

impl Matrix {
    fn config(&self, more: &[(&str, &str)]) -> ClientConfig {
        let mut config = ClientConfig::new();
        config.set("bootstrap.servers", &self.bootstrap);
        for (key, value) in more {
            config.set(*key, *value);
        }
        config
    }

    fn make(&self, topic: &str, partitions: usize) -> Outcome {
        let wanted = NewTopic::new(topic, partitions as i32, TopicReplication::Fixed(-1));
        let options = AdminOptions::new();
        let answer = self.runtime.block_on(self.admin.create_topics(&[wanted], &options))?;
        answer[0].as_ref().map(drop).or_else(|(_, error)| fail(error.to_string()))
    }

    fn producer(&self, codec: &str) -> Outcome<BaseProducer<Acknowledged>> {
        let config = self.config(&[
            ("compression.codec", codec),
            ("linger.ms", "20"),
            ("enable.idempotence", "true"),
        ]);
        Ok(config.create_with_context(Acknowledged::default())?)
    }

    fn produce(
        &self,
        producer: &BaseProducer<Acknowledged>,
        topic: &str,
        sent: &[Seen],
    ) -> Outcome {
        let before = producer.context().0.load(SeqCst);
        for each in sent {
            let record = BaseRecord::to(topic)
                .partition(each.partition)
                .timestamp(each.time)
                .key(&each.key)
                .payload(&each.value);
            producer.send(record).map_err(|(error, _)| error)?;
        }
        producer.flush(WAIT)?;
        expect("acknowledged", producer.context().0.load(SeqCst) - before, sent.len())
    }

    /// From a time on.
    fn read(&self, topic: &str, partition: usize, since: i64, count: usize) -> Outcome<Vec<Seen>> {
        let consumer: BaseConsumer = self.config(&[("group.id", "unused")]).create()?;
        let mut from = TopicPartitionList::new();
        from.add_partition_offset(topic, partition as i32, Offset::Offset(since))?;
        consumer.assign(&consumer.offsets_for_times(from, WAIT)?)?;
        let mut seen = Vec::new();
        let start = Instant::now();
        while seen.len() < count && start.elapsed() < WAIT {
            take(&consumer, &mut seen)?;
        }
        Ok(seen)
    }

    fn member(&self, group: &str, more: &[(&str, &str)]) -> Outcome<Member> {
        let mut config = self.config(&[
            ("group.id", group),
            ("auto.offset.reset", "earliest"),
            ("enable.auto.commit", "false"),
            ("session.timeout.ms", "10000"),
            ("heartbeat.interval.ms", "200"),
            ("partition.assignment.strategy", "range"),
        ]);
        for (key, value) in more {
            config.set(*key, *value);
        }
        let consumer: BaseConsumer<Lost> = config.create_with_context(Lost::default())?;
        consumer.subscribe(&[group])?;
        Ok(Member(consumer))
    }

    /// Two members with half of the partitions each; the second comes when the first has all.
    fn pair(
        &self,
        group: &str,
        one: &[(&str, &str)],
        two: &[(&str, &str)],
    ) -> Outcome<[Member; 2]> {
        self.make(group, PARTITIONS)?;
        let one = self.member(group, one)?;
        poll("one member has all", &[&one], |_| Ok(one.owned()?.len() == PARTITIONS))?;
        let two = self.member(group, two)?;
        share(&one, &two)?;
        Ok([one, two])
    }

    fn each_once(&self, topic: &str, one: &Member, two: &Member) -> Outcome {
        let sent = records(0, RECORDS, PARTITIONS);
        self.produce(&self.producer("none")?, topic, &sent)?;
        same(poll("each record", &[one, two], |seen| Ok(seen.len() >= RECORDS))?, &sent)
    }

    fn codec(&self, codec: &str) -> Outcome {
        self.make(codec, PARTITIONS)?;
        let sent = records(0, RECORDS, PARTITIONS);
        self.produce(&self.producer(codec)?, codec, &sent)?;
        let mut got = Vec::new();
        for partition in 0..PARTITIONS {
            got.extend(self.read(codec, partition, 0, RECORDS / PARTITIONS)?);
        }
        same(got, &sent)
    }

    fn group(&self) -> Outcome {
        let [one, two] = self.pair("group", &[], &[])?;
        self.each_once("group", &one, &two)
    }

    fn static_member(&self) -> Outcome {
        let name = [("group.instance.id", "two")];
        let [one, two] = self.pair("static", &[("group.instance.id", "one")], &name)?;
        let (owned, lost) = (two.owned()?, one.lost());
        drop(two);
        let two = self.member("static", &name)?;
        share(&one, &two)?;
        let start = Instant::now();
        poll("several heartbeats", &[&one, &two], |_| Ok(start.elapsed() > STILL))?;
        expect("partitions of who came back", two.owned()?, owned)?;
        expect("partitions that the other lost", one.lost(), lost)?;
        self.each_once("static", &one, &two)
    }

    fn cooperative(&self) -> Outcome {
        let sticky = [("partition.assignment.strategy", "cooperative-sticky")];
        let [one, two] = self.pair("cooperative", &sticky, &sticky)?;
        expect("partitions that the first lost", one.lost(), PARTITIONS / 2)?;
        self.each_once("cooperative", &one, &two)
    }

    fn resume(&self) -> Outcome {
        let end = RECORDS + AFTER_KILL;
        let producer = self.producer("none")?;
        self.make("resume", 1)?;
        self.produce(&producer, "resume", &records(0, RECORDS, 1))?;
        let one = self.member("resume", &[])?;
        poll("some records", &[&one], |seen| Ok(seen.len() >= COMMITTED))?;
        let mut at = TopicPartitionList::new();
        at.add_partition_offset("resume", 0, Offset::Offset(COMMITTED as i64))?;
        one.0.commit(&at, CommitMode::Sync)?;
        matrix::kill()?;
        self.produce(&producer, "resume", &records(RECORDS, end, 1))?;
        // It goes on through the kill; what it does not commit comes again to the next member.
        poll("the last record", &[&one], |seen| {
            Ok(seen.last().is_some_and(|last| last.offset == end as i64 - 1))
        })?;
        drop(one);
        let two = self.member("resume", &[])?;
        let got = poll("the rest", &[&two], |seen| Ok(seen.len() >= end - COMMITTED))?;
        same(got, &records(COMMITTED, end, 1))
    }

    fn time(&self) -> Outcome {
        let wanted = RECORDS / 2;
        let got = self.read("none", 0, FIRST_TIME + wanted as i64 - 1, 1)?;
        same(got, &records(wanted, wanted + 1, PARTITIONS))
    }

    /// Each topic and its number of partitions.
    fn topics(&self) -> Outcome<HashMap<String, usize>> {
        let metadata = self.admin.inner().fetch_metadata(None, WAIT)?;
        let topics = metadata.topics().iter();
        Ok(topics.map(|topic| (topic.name().into(), topic.partitions().len())).collect())
    }

    fn create(&self) -> Outcome {
        self.make("create", 3)?;
        expect("partitions", self.topics()?.get("create"), Some(&3))
    }

    fn list(&self) -> Outcome {
        let topics = self.topics()?;
        let groups = self.admin.inner().fetch_group_list(None, WAIT)?;
        let has = |name| groups.groups().iter().any(|group| group.name() == name);
        for (topic, group) in [("create", "group"), ("none", "resume")] {
            expect(topic, topics.contains_key(topic), true)?;
            expect(group, has(group), true)?;
        }
        Ok(())
    }

    fn config_of(&self, topic: &str, key: &str) -> Outcome<Option<String>> {
        let topic = [ResourceSpecifier::Topic(topic)];
        let options = AdminOptions::new();
        let answer = self.runtime.block_on(self.admin.describe_configs(&topic, &options))?;
        let configs = answer[0].as_ref().or_else(|error| fail(error.to_string()))?;
        Ok(configs.get(key).and_then(|entry| entry.value.clone()))
    }

    fn describe(&self) -> Outcome {
        expect("partitions", self.topics()?.get("none"), Some(&PARTITIONS))?;
        let policy = self.config_of("none", "cleanup.policy")?;
        expect("cleanup.policy", policy.as_deref(), Some("delete"))
    }

    fn alter(&self) -> Outcome {
        let topic = ResourceSpecifier::Topic("create");
        let change = AlterConfig::new(topic).set("retention.ms", "3600000");
        let options = AdminOptions::new();
        let answer = self.runtime.block_on(self.admin.alter_configs(&[change], &options))?;
        answer[0].as_ref().or_else(|(_, error)| fail(error.to_string()))?;
        let retention = self.config_of("create", "retention.ms")?;
        expect("retention.ms", retention.as_deref(), Some("3600000"))
    }

    fn delete(&self) -> Outcome {
        let options = AdminOptions::new();
        let answer = self.runtime.block_on(self.admin.delete_topics(&["create"], &options))?;
        answer[0].as_ref().or_else(|(_, error)| fail(error.to_string()))?;
        expect("the topic is listed", self.topics()?.contains_key("create"), false)
    }
}

fn main() {
    let bootstrap = std::env::args().nth(1).expect("usage: matrix-rdkafka BOOTSTRAP");
    let mut config = ClientConfig::new();
    let matrix = Matrix {
        admin: config.set("bootstrap.servers", &bootstrap).create().expect("an admin client"),
        runtime: tokio::runtime::Builder::new_current_thread().build().expect("a runtime"),
        bootstrap,
    };
    println!("version {}", env!("RDKAFKA_VERSION"));
    matrix::report("create", matrix.create());
    for codec in matrix::CODECS {
        matrix::report(codec, matrix.codec(codec));
    }
    matrix::report("group", matrix.group());
    matrix::report("static", matrix.static_member());
    matrix::report("cooperative", matrix.cooperative());
    matrix::report("resume", matrix.resume());
    matrix::report("time", matrix.time());
    matrix::report("list", matrix.list());
    matrix::report("describe", matrix.describe());
    matrix::report("alter", matrix.alter());
    matrix::report("delete", matrix.delete());
}
