// Offsets, records and keys of topics, through the Kafka client.
#include "sql/cluster_source.h"

#include <algorithm>
#include <deque>

#include <fmt/core.h>

#include "base/assert.h"
#include "base/result.h"
#include "client/admin.h"
#include "client/attempts.h"
#include "client/consumer.h"
#include "client/settings_admin.h"
#include "sql/internal/log_watch.h"
#include "wire/special_values.h"

namespace moldau::sql {
namespace {

using client::ClientResult;

// A chunk ends with the batch that reaches one of these.
constexpr std::size_t kChunkRows = 2048;
constexpr std::size_t kChunkBytes = std::size_t{1} << 20;
constexpr std::int32_t kFetchBytes = 1 << 20;
// How soon a cancellation, a commit that is due or another member of the group is noticed.
constexpr base::Duration kChunkWait = std::chrono::milliseconds(50);

client::ClientError made_anew(const base::TopicName& topic) {
  return {.kind = client::ClientErrorKind::kUsage,
          .message = "topic " + topic.value() + " was deleted and created again while it was read"};
}

KeptRow row_of(const base::SharedBytes& key, const client::KeyVersion& version) {
  const auto bytes = [](const std::optional<base::SharedBytes>& shared) {
    return shared ? std::optional(shared->span()) : std::nullopt;
  };
  std::vector<record::NewHeader> headers;
  for (const client::KeyVersion::Header& header : version.headers) {
    headers.push_back({.key = header.key.text(), .value = bytes(header.value)});
  }
  return {version.partition,
          version.offset,
          {.timestamp = version.timestamp,
           .key = key.span(),
           .value = bytes(version.value),
           .headers = headers}};
}

}  // namespace

class ClusterSource::RangeReader final : public Reader {
 public:
  RangeReader(ClusterSource& source, base::TopicName topic, std::vector<Range> ranges)
      : source_(&source), topic_(std::move(topic)), ranges_(std::move(ranges)) {}
  ~RangeReader() override { source_->client_->run(close()); }

  Result<Chunk> next() override {
    Result<Chunk> chunk = source_->client_->call(take());
    if (chunk) return chunk;
    source_->client_->run(close());
    if (!std::exchange(out_of_range_, false)) return chunk;
    if (TRY(pass_deleted())) return Chunk{.rest = ranges_};
    return fail(ErrorKind::kFailed, chunk.error().message +
                                        ": the partition ends, or was cut, before that; `moldau "
                                        "group reset` moves a group's offsets");
  }

 private:
  [[nodiscard]] bool endless() const {
    return std::ranges::any_of(ranges_, [](const Range& range) { return !range.end; });
  }

  // Retention has been faster than the query.
  Result<bool> pass_deleted() {
    const Offsets starts = TRY(source_->starts(topic_));
    bool passed = false;
    for (Range& range : ranges_) {
      const auto index = static_cast<std::size_t>(range.partition.value());
      if (index >= starts.size() || range.from >= starts[index]) continue;
      const base::Offset next = std::min(starts[index], range.end.value_or(starts[index]));
      if (next <= range.from) continue;
      source_->observer_->notice(
          fmt::format("topic {}, partition {}: offsets {} to {} were deleted before they were read",
                      topic_.view(), index, range.from.value(), next.value() - 1));
      range.from = next;
      passed = true;
    }
    return passed;
  }

  rt::Task<ClientResult<void>> open() {
    CO_TRY(co_await source_->same_topic(topic_));
    client::Cluster* cluster = source_->client_->cluster();
    if (endless()) {
      // A fetch that waits for records would hold up the requests behind it.
      own_cluster_ = std::make_unique<client::Cluster>(cluster->loop(), cluster->options());
      cluster = own_cluster_.get();
      CO_TRY(co_await cluster->topic(topic_));
    }
    consumer_ = std::make_unique<client::Consumer>(
        *cluster,
        client::ConsumerOptions{
            .bytes_max = kFetchBytes, .buffer_bytes_max = kFetchBytes, .read_committed = true});
    for (const Range& range : ranges_) {
      consumer_->read_range({.topic = topic_, .partition = range.partition}, range.from, range.end);
    }
    moved_at_ = cluster->loop().now();
    co_return {};
  }

  rt::Task<> close() {
    if (own_cluster_ != nullptr) co_await own_cluster_->close();
    if (consumer_ != nullptr) co_await consumer_->close();
    consumer_.reset();
    own_cluster_.reset();
  }

  rt::Task<ClientResult<Chunk>> take() {
    if (consumer_ == nullptr) CO_TRY(co_await open());
    rt::Loop& loop = source_->client_->cluster()->loop();
    const auto batches = std::make_shared<std::deque<client::ConsumedBatch>>();
    Chunk chunk{.owner = batches};
    chunk.rows.reserve(rows_before_);
    std::size_t bytes = 0;
    while (chunk.rows.size() < kChunkRows && bytes < kChunkBytes) {
      auto polled = co_await consumer_->poll(loop.now());
      const bool empty = polled && !polled->has_value() && batches->empty();
      if (empty && (endless() || !consumer_->reached_ends())) {
        polled = co_await consumer_->poll(loop.now() + kChunkWait);
      }
      if (!polled) {
        out_of_range_ = polled.error().code == wire::ErrorCode::kOffsetOutOfRange;
        co_return std::unexpected(polled.error());
      }
      std::optional<client::ConsumedBatch>& batch = *polled;
      if (!batch) break;
      bytes += CO_TRY(unpack(batches->emplace_back(std::move(*batch)), chunk.rows));
    }
    rows_before_ = chunk.rows.size();
    CO_TRY(check_topic());
    CO_TRY(advance(loop.now()));
    chunk.rest = ranges_;
    chunk.last = !endless() && consumer_->reached_ends();
    co_return chunk;
  }

  // Yields the size of the records.
  static ClientResult<std::size_t> unpack(client::ConsumedBatch& batch, std::vector<Row>& rows) {
    std::size_t bytes = 0;
    Row row{.partition = batch.partition().partition};
    while (TRY(batch.next(row.record))) {
      bytes += row.record.size;
      rows.push_back(row);
    }
    return bytes;
  }

  // The consumer tries for ever; a query that has an end does not.
  ClientResult<void> advance(base::Instant now) {
    bool moved = false;
    for (Range& range : ranges_) {
      const base::Offset position =
          consumer_->position({.topic = topic_, .partition = range.partition}).value_or(range.from);
      moved |= std::exchange(range.from, position) != position;
    }
    // Counted from the first wait: the query may have spent long on the chunk before.
    if (moved || std::exchange(moved_before_, false)) moved_at_ = now;
    moved_before_ = moved;
    if (endless() || now - moved_at_ < source_->client_->cluster()->options().call_timeout) {
      return {};
    }
    return client::fail(
        client::ClientErrorKind::kTimeout,
        "topic " + topic_.value() +
            ": no leader has sent its records in time; see `moldau topic describe`");
  }

  // The consumer follows the name, also to another topic.
  ClientResult<void> check_topic() {
    const client::Cluster* cluster =
        own_cluster_ != nullptr ? own_cluster_.get() : source_->client_->cluster();
    const client::TopicInfo* seen = cluster->cached_topic(topic_);
    if (seen == nullptr || seen->id == source_->ids_[topic_]) return {};
    return std::unexpected(made_anew(topic_));
  }

  ClusterSource* source_;
  base::TopicName topic_;
  std::vector<Range> ranges_;  // what is left of them
  std::unique_ptr<client::Cluster> own_cluster_;
  std::unique_ptr<client::Consumer> consumer_;
  std::size_t rows_before_ = 0;
  base::Instant moved_at_{};
  bool moved_before_ = false;
  bool out_of_range_ = false;
};

ClusterSource::ClusterSource(BlockingClient& client, Observer& observer,
                             schema_client::Registry& registry)
    : client_(&client), observer_(&observer), registry_(&registry), decoder_(registry) {}

ClusterSource::~ClusterSource() = default;

rt::Task<ClientResult<client::TopicInfo>> ClusterSource::same_topic(base::TopicName topic) {
  client::TopicInfo info = CO_TRY(co_await client_->cluster()->topic(topic));
  if (ids_.try_emplace(topic, info.id).first->second == info.id) co_return info;
  co_return std::unexpected(made_anew(topic));
}

rt::Task<ClientResult<Offsets>> ClusterSource::list_offsets(base::TopicName topic,
                                                            base::Timestamp time, bool committed) {
  client::Admin admin(*client_->cluster());
  client::TopicInfo info = CO_TRY(co_await same_topic(topic));
  Offsets offsets;
  for (const auto& offset : co_await admin.offsets_at(std::move(info), time, committed)) {
    if (!offset) client_->cluster()->mark_stale(topic);
    offsets.push_back(CO_TRY(offset).value_or(base::kNoOffset));
  }
  co_return offsets;
}

rt::Task<ClientResult<Extent>> ClusterSource::watch(base::TopicName topic) {
  client::Cluster* cluster = client_->cluster();
  std::unique_ptr<internal::LogWatch>& log = watches_[topic];
  if (log == nullptr) log = std::make_unique<internal::LogWatch>(*cluster);
  for (client::Attempts attempts(*cluster, cluster->patience_deadline());;) {
    client::TopicInfo info = CO_TRY(attempts.track(co_await same_topic(topic)));
    ClientResult<Extent> extent = attempts.track(co_await log->look(std::move(info)));
    if (extent) {
      CO_TRY(co_await same_topic(topic));
      co_return extent;
    }
    cluster->mark_stale(topic);
    if (!client::Cluster::worth_retrying(extent.error()) || client_->cancel_requested() ||
        !co_await attempts.pause()) {
      co_return extent;
    }
  }
}

Result<std::vector<base::TopicName>> ClusterSource::topics() {
  client::Admin admin(*client_->cluster());
  std::vector<base::TopicName> names;
  for (const client::TopicInfo& topic : TRY(client_->call(admin.list_topics()))) {
    names.push_back(topic.name);
  }
  return names;
}

Result<Offsets> ClusterSource::starts(const base::TopicName& topic) {
  return client_->call(list_offsets(topic, wire::kEarliestTimestamp));
}

Result<Offsets> ClusterSource::ends(const base::TopicName& topic) {
  return client_->call(list_offsets(topic, wire::kLatestTimestamp));
}

Result<Extent> ClusterSource::extent(const base::TopicName& topic) {
  Result<Extent> extent = client_->call(watch(topic));
  if (!extent && client_->cancel_requested()) return cancelled();
  return extent;
}

Result<Offsets> ClusterSource::high_watermarks(const base::TopicName& topic) {
  return client_->call(list_offsets(topic, wire::kLatestTimestamp, false));
}

Result<Offsets> ClusterSource::offsets_at(const base::TopicName& topic, base::Timestamp time) {
  return client_->call(list_offsets(topic, std::max(time, base::Timestamp(0))));
}

std::unique_ptr<Reader> ClusterSource::read(const base::TopicName& topic,
                                            std::vector<Range> ranges) {
  return std::make_unique<RangeReader>(*this, topic, std::move(ranges));
}

// Its settings say it sooner than a lookup that is refused, but not everybody may see them.
rt::Task<bool> ClusterSource::may_have_index(base::TopicName topic) {
  if (const auto known = indexed_.find(topic); known != indexed_.end()) co_return known->second;
  client::SettingsAdmin admin(*client_->cluster());
  const auto settings = co_await admin.describe_one(client::ConfigResource::kTopic, topic.value());
  co_return indexed_[topic] =
      !settings || std::ranges::any_of(settings->configs, [](const auto& config) {
        return config.name == "moldau.lookup" && config.value == "true";
      });
}

rt::Task<ClientResult<std::optional<std::vector<Versions>>>> ClusterSource::ask_index(
    client::KeyQuery query) {
  if (!co_await may_have_index(query.topic)) co_return std::optional<std::vector<Versions>>();
  const auto answers = co_await client::look_up(client_->cluster(), query);
  if (!answers) {
    const bool no_index = answers.error().kind == client::ClientErrorKind::kUnsupported ||
                          answers.error().code == wire::ErrorCode::kInvalidConfig;
    if (!no_index) co_return std::unexpected(answers.error());
    indexed_[query.topic] = false;
    co_return std::optional<std::vector<Versions>>();
  }
  std::vector<Versions> all(answers->size());
  for (std::size_t i = 0; i < all.size(); ++i) {
    for (const client::KeyVersion& version : (*answers)[i].versions) {
      all[i].push_back(row_of(query.keys[i], version));
    }
  }
  co_return std::optional(std::move(all));
}

Result<std::optional<std::vector<Versions>>> ClusterSource::look_up(
    const base::TopicName& topic, const std::vector<std::string>& keys, const Offsets& below) {
  client::KeyQuery query{.topic = topic};
  for (const std::string& key : keys) query.keys.push_back(base::SharedBytes::copy_of(key));
  if (!below.empty()) {
    auto& limits = query.below.emplace();
    for (std::size_t i = 0; i < below.size(); ++i) {
      const base::PartitionIndex partition(static_cast<std::int32_t>(i));
      if (below[i] > base::Offset(0)) limits[partition] = below[i];
    }
  }
  return client_->call(ask_index(std::move(query)));
}

void ClusterSource::plan_decoding(const schema_client::ReadingPlan& plan) {
  ASSERT(versions_ == nullptr);
  versions_ = std::make_unique<schema_client::LatestVersions>(*registry_, plan);
  decoder_.read_by(*versions_);
}

void ClusterSource::warn_of_decoding(const schema_client::Encoded& encoded) {
  constexpr std::size_t kDecodingWarningsMax = 20;
  schema_client::ReadingPlan& plan = versions_->plan();
  // A GUID is a hash of its schema, and means the same in every registry.
  const auto name = asked_for_doubts_ ? std::nullopt : schema_client::schema_named_by(encoded);
  if (name && std::holds_alternative<std::int32_t>(*name)) {
    asked_for_doubts_ = true;
    for (const base::TopicName& topic : plan.topics) {
      const auto own = client_->wait_for(registry_->check_ids_of(topic.value()));
      if (!own) plan.reading.warnings.insert(own.error().message);
    }
  }
  for (const std::string& text : std::exchange(plan.reading.warnings, {})) {
    if (warned_.size() < kDecodingWarningsMax && warned_.insert(text).second) {
      observer_->notice("warning: " + text);
    }
  }
}

Result<bool> ClusterSource::decode(base::Bytes bytes, std::optional<base::Bytes> header,
                                   std::string& out) {
  using Why = schema_client::ErrorKind;
  const schema_client::Encoded encoded{.bytes = bytes, .header = header};
  schema_client::Result<schema_client::Decoded> decoded = decoder_.decode_known(encoded, out);
  if (!decoded && decoded.error().kind != Why::kNotFramed &&
      decoded.error().kind != Why::kDoesNotFit) {
    decoded = client_->wait_for(decoder_.decode(encoded, &out));
  }
  const bool registry_responded =
      decoded || decoded.error().kind == Why::kUnknown || decoded.error().kind == Why::kDoesNotFit;
  if (registry_responded && versions_ != nullptr) warn_of_decoding(encoded);
  if (decoded) return true;
  switch (decoded.error().kind) {
    case Why::kNotFramed:
      return false;
    case Why::kUnknown:
    case Why::kDoesNotFit:
      return fail(ErrorKind::kRecord, decoded.error().message);
    case Why::kAway:
      return fail(ErrorKind::kTransient, decoded.error().message);
    case Why::kStopped:
      return cancelled();
    default:
      return fail(ErrorKind::kFailed, decoded.error().message);
  }
}

}  // namespace moldau::sql
