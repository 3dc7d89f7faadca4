// Runs a continuous query over its stream: into a topic, exactly once, or for whoever watches.
// Both block until they fail or are cancelled.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "client/consumer.h"
#include "record/compression.h"
#include "schema_client/registry.h"
#include "sql/blocking_client.h"
#include "sql/query.h"

namespace moldau::sql {

// `on_row` is called after each step of the query that gives a row.
[[nodiscard]] Result<void> follow(Source& source, Observer& observer, Query& query,
                                  client::StartAt from, const std::function<void()>& on_row);

struct EnrichmentOptions {
  base::GroupId group;
  base::TopicName into;
  std::optional<base::TopicName> dead_letter;         // without it a record that fails ends the run
  client::StartAt from;                               // if the group is new to the stream
  bool follow = false;                                // else up to the stream's ends at the start
  schema_client::Registry* other_registry = nullptr;  // than that of the cluster
  record::Compression compression;
  base::Duration commit_interval = std::chrono::milliseconds(100);
  base::Milliseconds32 session_timeout{6000};  // the least that brokers allow by default
};

struct EnrichmentCounts {
  std::uint64_t read = 0;
  std::uint64_t written = 0;
  std::uint64_t dead = 0;

  void add(const EnrichmentCounts& more) {
    read += more.read;
    written += more.written;
    dead += more.dead;
  }
};

// What can be said against it without the cluster, before its topics are created.
[[nodiscard]] Result<void> check_enrichment(Query& query, const EnrichmentOptions& options);

// As a member of the group. Rows and offsets are committed in one transaction; after any failure
// that may pass, it begins again at the group's offsets. `committed` grows with each commit that
// was confirmed.
[[nodiscard]] Result<void> enrich(BlockingClient& client, Source& source, Observer& observer,
                                  Query& query, const EnrichmentOptions& options,
                                  EnrichmentCounts& committed);

}  // namespace moldau::sql
