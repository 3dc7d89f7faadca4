// The way of audit entries from the loops to the file, and to the collector's fetch.
#include "audit/audit_trail.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <set>
#include <tuple>

#include "apis/api.h"
#include "apis/broker_services.h"
#include "base/text.h"
#include "config/link_settings.h"
#include "config/memory_budget.h"
#include "record/builder.h"
#include "rt/call.h"
#include "rt/disk.h"
#include "rt/sleep.h"
#include "wire/fetch_request.h"
#include "wire/fetch_response.h"

namespace moldau::broker {
namespace {

constexpr base::Duration kAuditGatherPeriod = std::chrono::milliseconds(200);
constexpr base::Duration kAuditReportPeriod = std::chrono::seconds(10);
constexpr base::Duration kAuditFlushTimeMax = std::chrono::seconds(2);
constexpr base::Duration kAuditPatience = std::chrono::minutes(1);
constexpr std::size_t kAuditBatchBytes = std::size_t{256} << 10;

rt::Task<std::vector<AuditEntry>> take_audit_entries(AuditLog* log) { co_return log->take(); }

rt::Task<AuditBatch> next_audit_batch(AuditTrail* trail, base::Offset stored) {
  co_return trail->next_batch(stored);
}

// Every start leaves it, since no disk knows whether the last process delivered all: a clean stop
// may find the topic without a leader. A node's entries arrive in order, so it marks the only
// place.
AuditEntry start_entry(base::Timestamp time, base::BrokerId node) {
  constexpr std::string_view kDetail =
      "if this node ran before, entries between its previous entry and this one may be missing";
  return {.kind = AuditKind::kChange,
          .time = time,
          .json = audit_json(time, node, {{"event", "started"}, {"detail", kDetail}})};
}

}  // namespace

AuditTrail::AuditTrail(BrokerServices& broker)
    : broker_(&broker),
      loop_(&broker.loop0()),
      waiting_bytes_max_(static_cast<std::size_t>(config::limit_for(broker.config().layers,
                                                                    config::MemoryUse::kAudit,
                                                                    2 * kAuditWaitingBytesMax) /
                                                  2)),
      log_(*loop_, "audit", 1),
      gathering_(*loop_),
      scope_(*loop_) {}

rt::Task<std::expected<void, std::string>> AuditTrail::start() {
  if (!broker_->config().access.audit) co_return {};
  if (const auto written = co_await append_to_file(""); !written) {
    co_return std::unexpected(written.error() + "; choose another moldau.audit.file");
  }
  // What a collector has stored of an earlier process must not count for this one.
  std::uint64_t chance = 0;
  loop_->fill_random(std::as_writable_bytes(std::span(&chance, 1)));
  first_ = base::Offset(static_cast<std::int64_t>(chance >> 2));
  progress_ = loop_->now();
  own_entries_.push_back(start_entry(loop_->wall_now(), broker_->config().node_id));
  started_ = true;
  scope_.spawn(run());
  const config::BrokerConfig& config = broker_->config();
  std::set<std::string> directories(config.log.dirs.begin(), config.log.dirs.end());
  directories.insert(config.metadata_log.dir);
  for (const std::string& directory : directories) scope_.spawn(take_notes(directory));
  co_return {};
}

// The file stays until the topic has its entries, so a crash can repeat them and cannot lose them.
rt::Task<> AuditTrail::take_notes(std::string directory) {
  const std::string path = directory + "/" + std::string(config::kAuditNotesFile);
  const auto notes = co_await rt::read_file(loop_->disk(), path);
  if (!notes) {
    if (notes.error().code == rt::IoErrorCode::kNotFound) co_return;
    LOG_WARN(loop_->log(), "audit", "cannot read {path}: {error}", path, notes.error().to_string());
    co_return;
  }
  for (const std::string_view line : config::fields_of(notes->text(), '\n')) {
    if (!line.empty()) broker_->shard(0).audit().local_change(line);
  }
  co_await gather();
  const base::Offset end = first_ + std::ssize(waiting_);
  while (first_ < end) {
    if (!co_await rt::sleep_for(*loop_, kAuditGatherPeriod, scope_.token())) co_return;
  }
  std::ignore = co_await loop_->disk().remove(path);
}

rt::Task<> AuditTrail::run() {
  while (co_await rt::sleep_for(*loop_, kAuditGatherPeriod, scope_.token())) {
    if (waiting_.empty()) progress_ = loop_->now();
    co_await gather();
    if (loop_->now() - progress_ < kAuditPatience) continue;
    progress_ = loop_->now();
    LOG_WARN(loop_->log(), "audit",
             "{entries} audit entries wait for the topic {topic}: it needs a leader that has the "
             "audit trail enabled, reaches this node, and has ClusterAction. For a leader of "
             "Apache Kafka, the Moldau broker with the lowest id needs these and Write",
             waiting_.size(), kAuditTopic);
  }
}

rt::Task<> AuditTrail::flush() {
  if (!started_) co_return;
  next_report_ = {};
  co_await gather();
  const base::Instant deadline = std::min(loop_->now(), asked_) + kAuditFlushTimeMax;
  while (!waiting_.empty() && loop_->now() < deadline) {
    co_await rt::sleep_for(*loop_, std::chrono::milliseconds(10));
  }
}

rt::Task<> AuditTrail::stop() {
  if (!started_) co_return;
  co_await scope_.stop_and_join();
  next_report_ = {};
  co_await gather();
  if (waiting_.empty()) co_return;
  LOG_WARN(loop_->log(), "audit",
           "the node stops, and {entries} audit entries have not reached {topic}", waiting_.size(),
           kAuditTopic);
}

rt::Task<> AuditTrail::gather() {
  const auto turn = co_await gathering_.lock();
  std::vector<AuditEntry> entries = std::exchange(own_entries_, {});
  for (std::size_t i = 0; i < broker_->shard_count(); ++i) {
    ApiContext& shard = broker_->shard(i);
    if (!shard.audit().has_news()) continue;
    auto noted = co_await rt::call(*loop_, shard.loop(), take_audit_entries(&shard.audit()));
    std::vector<AuditEntry> both;
    std::ranges::merge(entries, noted, std::back_inserter(both), {}, &AuditEntry::time,
                       &AuditEntry::time);
    entries = std::move(both);
  }
  const Drops reported_before = reported_in_file_;
  std::optional<AuditEntry> gap_of_file;
  if (loop_->now() >= next_report_) {
    Drops dropped = counts().dropped;
    // The count of a gap waits for room, and is never dropped itself.
    std::optional<AuditEntry> gap;
    if (waiting_bytes_ < waiting_bytes_max_) gap = report_gap(dropped, reported_in_topic_);
    if (gap) wait_for_topic(*gap);
    for (std::size_t kind = 0; kind < dropped.size(); ++kind) {
      dropped[kind] = dropped[kind] - lost_.dropped[kind] + unwritten_[kind];
    }
    gap_of_file = report_gap(dropped, reported_in_file_);
    if (gap || gap_of_file) next_report_ = loop_->now() + kAuditReportPeriod;
  }
  std::string lines;
  if (!broker_->config().access.audit_file.empty()) {
    if (gap_of_file) lines += gap_of_file->json + "\n";
    for (const AuditEntry& entry : entries) lines += entry.json + "\n";
  }
  for (const AuditEntry& entry : entries) {
    if (waiting_bytes_ >= waiting_bytes_max_ / (entry.kind == AuditKind::kChange ? 1 : 2)) {
      ++lost_.dropped[static_cast<std::size_t>(entry.kind)];
    } else {
      wait_for_topic(entry);
    }
  }
  if (lines.empty()) co_return;
  if (const auto written = co_await append_to_file(std::move(lines)); !written) {
    lost_.not_in_file += entries.size();
    for (const AuditEntry& entry : entries) ++unwritten_[static_cast<std::size_t>(entry.kind)];
    reported_in_file_ = reported_before;
    log_.write(base::LogLevel::kError, "{error}", {written.error()});
  }
}

void AuditTrail::wait_for_topic(AuditEntry entry) {
  waiting_bytes_ += entry.json.size();
  waiting_.push_back({.entry = std::move(entry), .since = loop_->now()});
}

std::optional<AuditEntry> AuditTrail::report_gap(const Drops& dropped, Drops& reported) const {
  std::string detail;
  std::uint64_t count = 0;
  for (std::size_t kind = 0; kind < kAuditKindNames.size(); ++kind) {
    const std::uint64_t more = dropped[kind] - std::exchange(reported[kind], dropped[kind]);
    if (more == 0) continue;
    count += more;
    base::append_listed(detail, fmt::format("{} {}", more, kAuditKindNames[kind]));
  }
  if (count == 0) return std::nullopt;
  const base::Timestamp time = loop_->wall_now();
  std::string json =
      audit_json(time, broker_->config().node_id, {{"event", "dropped"}, {"detail", detail}});
  json.insert(json.size() - 1, R"(,"count":)" + std::to_string(count));
  return AuditEntry{.kind = AuditKind::kChange, .time = time, .json = std::move(json)};
}

// Opened each time, so that the file may be moved away while the node runs.
rt::Task<std::expected<void, std::string>> AuditTrail::append_to_file(std::string text) {
  const std::string& path = broker_->config().access.audit_file;
  if (path.empty()) co_return {};
  const auto failure = [&path](const rt::IoError& error) {
    return std::unexpected("cannot write the audit file " + path + ": " + error.to_string());
  };
  rt::Disk& disk = loop_->disk();
  const auto file = co_await disk.open(path, rt::OpenMode::kCreate);
  if (!file) co_return failure(file.error());
  const auto size = co_await disk.size(*file);
  if (!size) co_return failure(size.error());
  if (text.empty()) co_return {};
  const std::array slices{base::as_bytes(text)};
  const auto written = co_await disk.write_and_sync(*file, *size, slices);
  if (!written) {
    static_cast<void>(co_await disk.truncate(*file, *size));  // half a line spoils the next one
    co_return failure(written.error());
  }
  if (*size + text.size() < kAuditFileBytesMax) co_return {};
  if (const auto moved = co_await disk.rename(path, path + ".1"); !moved) {
    log_.write(base::LogLevel::kError, "cannot rename the audit file {path}: {error}",
               {path, moved.error().to_string()});
  }
  co_return {};
}

AuditBatch AuditTrail::next_batch(base::Offset stored) {
  asked_ = loop_->now();
  if (stored <= first_ + static_cast<std::int64_t>(waiting_.size())) {
    for (; first_ < stored; first_ += 1) {
      waiting_bytes_ -= waiting_.front().entry.json.size();
      waiting_.pop_front();
      progress_ = asked_;
    }
  }
  if (waiting_.empty()) return {.records = {}, .end = first_};
  const base::Timestamp stamp = loop_->time_bounds().stamp;
  record::BatchBuilder builder({});
  for (const auto& [entry, since] : waiting_) {
    if (builder.size() >= kAuditBatchBytes) break;
    // An entry must not expire early because this node's clock was behind when it was made.
    const base::Timestamp made = stamp - (loop_->now() - since) / std::chrono::milliseconds(1);
    const bool behind = made - entry.time > rt::kClockErrorMax.count();
    const auto added =
        builder.add({.timestamp = behind ? made : entry.time, .value = base::as_bytes(entry.json)});
    ASSERT(added.has_value());
  }
  const base::Offset end = first_ + builder.count();
  const auto batch = builder.finish(broker_->shard(0).replicas().codec_contexts());
  ASSERT(batch.has_value());
  return {.records = batch->flatten(), .end = end};
}

AuditCounts AuditTrail::counts() const {
  AuditCounts counts = lost_;
  counts.waiting = waiting_.size();
  for (std::size_t i = 0; i < broker_->shard_count(); ++i) {
    const AuditLog& log = broker_->shard(i).audit();
    for (std::size_t kind = 0; kind < kAuditKindNames.size(); ++kind) {
      counts.noted[kind] += log.noted(static_cast<AuditKind>(kind));
      counts.dropped[kind] += log.dropped(static_cast<AuditKind>(kind));
    }
  }
  return counts;
}

rt::Task<Answer> serve_audit_fetch(AuditTrail* trail, ApiContext* shard, Request request) {
  wire::FetchRequest message;
  if (auto refused = read_body(*shard, request, message)) co_return std::move(*refused);
  if (request.context.api_version != kAuditFetchVersion)
    co_return Answer{.frame = std::nullopt, .close = true};
  wire::FetchResponse response;
  if (!shard->authorizer().authorize(request.context, Operation::kClusterAction,
                                     ResourceType::kCluster, kClusterResource)) {
    response.error_code = wire::ErrorCode::kClusterAuthorizationFailed;
  } else if (message.topics.size() != 1 || message.topics[0].partitions.size() != 1) {
    response.error_code = wire::ErrorCode::kInvalidRequest;
  } else {
    BrokerServices& broker = shard->broker();
    AuditBatch batch =
        co_await rt::call(shard->loop(), broker.loop0(),
                          next_audit_batch(trail, message.topics[0].partitions[0].fetch_offset));
    auto& topic = response.responses.emplace_back();
    topic.topic = message.topics[0].topic;
    auto& partition = topic.partitions.emplace_back();
    partition.high_watermark = batch.end;
    partition.records = base::ByteChain(std::move(batch.records));
  }
  co_return answer(*shard, request.context, response);
}

}  // namespace moldau::broker
