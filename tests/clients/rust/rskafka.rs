//! rskafka through the matrix, whose checks ../README.md describes: one BOOTSTRAP.
mod matrix;

use std::collections::BTreeMap;

use chrono::DateTime;
use matrix::{FIRST_TIME, Outcome, PARTITIONS, RECORDS, Seen, Stop, expect, fail, records, same};
use rskafka::client::partition::{Compression, OffsetAt, PartitionClient, UnknownTopicHandling};
use rskafka::client::{Client, ClientBuilder};
use rskafka::record::Record;

const WAIT_MS: i32 = 10_000;

async fn partition(client: &Client, topic: &str, number: i32) -> Outcome<PartitionClient> {
    Ok(client.partition_client(topic, number, UnknownTopicHandling::Retry).await?)
}

async fn make(client: &Client, topic: &str, partitions: usize) -> Outcome {
    let controller = client.controller_client()?;
    Ok(controller.create_topic(topic, partitions as i32, -1, WAIT_MS).await?)
}

/// From a time on, or from the beginning.
async fn read(partition: PartitionClient, since: OffsetAt, count: usize) -> Outcome<Vec<Seen>> {
    let mut next = partition.get_offset(since).await?;
    let mut seen = Vec::new();
    while seen.len() < count {
        let (got, _) = partition.fetch_records(next, 1..1_000_000, WAIT_MS).await?;
        if got.is_empty() {
            return fail(format!("{} records, then none within {WAIT_MS} ms", seen.len()));
        }
        for each in got {
            let text = |bytes: Option<Vec<u8>>| String::from_utf8(bytes.unwrap_or_default());
            next = each.offset + 1;
            seen.push(Seen {
                time: each.record.timestamp.timestamp_millis(),
                partition: partition.partition(),
                offset: each.offset,
                key: text(each.record.key)?,
                value: text(each.record.value)?,
            });
        }
    }
    Ok(seen)
}

async fn codec(client: &Client, codec: &str) -> Outcome {
    let compression = match codec {
        "gzip" => Compression::Gzip,
        "snappy" => Compression::Snappy,
        "lz4" => Compression::Lz4,
        "zstd" => Compression::Zstd,
        _ => Compression::NoCompression,
    };
    make(client, codec, PARTITIONS).await?;
    let sent = records(0, RECORDS, PARTITIONS);
    let message = |each: &Seen| Record {
        key: Some(each.key.clone().into()),
        value: Some(each.value.clone().into()),
        headers: BTreeMap::new(),
        timestamp: DateTime::from_timestamp_millis(each.time).expect("a time"),
    };
    let mut got = Vec::new();
    for number in 0..PARTITIONS as i32 {
        let partition = partition(client, codec, number).await?;
        let batch = sent.iter().filter(|each| each.partition == number).map(message).collect();
        partition.produce(batch, compression).await?;
        got.extend(read(partition, OffsetAt::Earliest, RECORDS / PARTITIONS).await?);
    }
    same(got, &sent)
}

async fn time(client: &Client) -> Outcome {
    let wanted = RECORDS / 2;
    let since = DateTime::from_timestamp_millis(FIRST_TIME + wanted as i64 - 1).expect("a time");
    let got = read(partition(client, "none", 0).await?, OffsetAt::Timestamp(since), 1).await?;
    same(got[..1].to_vec(), &records(wanted, wanted + 1, PARTITIONS))
}

async fn partitions(client: &Client, topic: &str) -> Outcome<usize> {
    let topics = client.list_topics().await?;
    Ok(topics.iter().find(|each| each.name == topic).map_or(0, |each| each.partitions.len()))
}

async fn create(client: &Client) -> Outcome {
    make(client, "create", 3).await?;
    expect("partitions", partitions(client, "create").await?, 3)
}

async fn list(client: &Client) -> Outcome {
    expect("partitions of create", partitions(client, "create").await?, 3)?;
    expect("partitions of none", partitions(client, "none").await?, PARTITIONS)
}

async fn delete(client: &Client) -> Outcome {
    client.controller_client()?.delete_topic("create", WAIT_MS).await?;
    expect("partitions that are listed", partitions(client, "create").await?, 0)
}

async fn run(bootstrap: String) -> Outcome {
    let client = ClientBuilder::new(vec![bootstrap]).build().await?;
    matrix::report("create", create(&client).await);
    for name in matrix::CODECS {
        matrix::report(name, codec(&client, name).await);
    }
    for name in ["group", "static", "cooperative", "resume"] {
        matrix::report(name, Err(Stop::Absent("it has no groups and no commits")));
    }
    matrix::report("time", time(&client).await);
    matrix::report("list", list(&client).await);
    for name in ["describe", "alter"] {
        matrix::report(name, Err(Stop::Absent("it has no configs")));
    }
    matrix::report("delete", delete(&client).await);
    Ok(())
}

fn main() {
    let bootstrap = std::env::args().nth(1).expect("usage: matrix-rskafka BOOTSTRAP");
    println!("version {}", env!("RSKAFKA_VERSION"));
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let outcome = runtime.expect("a runtime").block_on(run(bootstrap));
    if let Err(Stop::Failed(why)) = outcome {
        panic!("no client: {why}");
    }
}
