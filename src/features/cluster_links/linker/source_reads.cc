#include "linker/source_reads.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>

#include "base/number_text.h"
#include "base/result.h"
#include "client/settings_admin.h"
#include "config/memory_budget.h"
#include "links/batches.h"
#include "rt/sleep.h"

namespace moldau::linker {
namespace {

constexpr base::Duration kSourceIdleMax = std::chrono::seconds(10);
constexpr std::int64_t kReadBytesMin = 256 << 10;
constexpr std::int64_t kReadBytesMax = 4 << 20;

wire::ReadSourceResponse refused_read(wire::ErrorCode code, std::string message) {
  wire::ReadSourceResponse response;
  response.error_code = code;
  response.error_message = std::move(message);
  return response;
}

// The id of the topic that the link copies into this one. Nothing else of the source may be read.
std::optional<base::TopicId> copied_id(const links::LocalTopic& topic,
                                       const links::LinkSpec& link) {
  if (const std::optional<links::Peer> peer = topic.peer(link.name); peer && link.merges()) {
    return peer->topic_id;
  }
  if (topic.link() != link.name || !config::is_copying(topic.state())) return std::nullopt;
  return topic.source_id();
}

// Empty if both logs have some records as their own, which no origin tells apart from the others.
std::vector<wire::ReadSourceResponse::Origin> origins_of(const links::LocalTopic& topic,
                                                         const std::string& cluster_id) {
  const links::MergeState& merge = topic.stored().merge;
  if (!merge.fork_epochs.empty() || (merge.claimed && merge.shared_origins.empty())) return {};
  const base::ProducerId own = links::origin_id(cluster_id, topic.id());
  std::map<base::ProducerId, wire::ReadSourceResponse::Origin> origins;
  const auto lineage = links::PromotionHistory::of(topic.id(), topic.stored(), cluster_id);
  for (const links::Term& term : lineage.terms()) {
    const base::ProducerId id = links::origin_id(term.writer, term.topic_id());
    origins[id] = {.id = id, .same_as = own, .cluster_id = term.writer};
  }
  origins[own] = {.id = own, .same_as = own, .cluster_id = cluster_id};
  const std::vector<links::Peer> peers = links::peers_of(topic.settings());
  for (const links::Peer& peer : peers) {
    const base::ProducerId id = links::origin_id(peer.cluster_id, peer.topic_id);
    if (origins.contains(id)) return {};
    origins[id] = {.id = id, .same_as = id, .cluster_id = peer.cluster_id, .link = peer.link};
  }
  for (const links::Peer& peer : peers) {
    const auto shared = merge.shared_origins.find(peer.topic_id.to_string());
    if (shared == merge.shared_origins.end()) continue;
    for (const std::string& text : shared->second) {
      const base::ProducerId id(base::parse_integer(text).value_or(0));
      if (origins[id].same_as == own) return {};
      origins[id].id = id;
      origins[id].same_as = links::origin_id(peer.cluster_id, peer.topic_id);
    }
  }
  std::vector<wire::ReadSourceResponse::Origin> all;
  for (auto& [id, origin] : origins) all.push_back(std::move(origin));
  return all;
}

rt::Task<client::ClientResult<config::Protection>> ask_protection(client::Cluster* source,
                                                                  std::string topic) {
  client::SettingsAdmin admin(*source);
  const auto told = CO_TRY(co_await admin.describe_one(client::ConfigResource::kTopic, topic));
  config::Values settings;
  for (const auto& entry : told.configs) {
    if (entry.value && config::is_protection_key(entry.name)) settings[entry.name] = *entry.value;
  }
  co_return config::protection_of(settings);
}

// `own` has this cluster's protection in its limits already.
void tell_expiry(wire::ReadSourceResponse& response, const config::TopicConfig& own,
                 const config::Protection& at_source, base::Timestamp now) {
  if (!own.cleanup_delete) return;
  const std::int64_t age = at_source.retention_ms(own.retention_time.count());
  if (age >= 0 && age < now.value()) response.expired_before = now - age;
  response.retention_bytes = at_source.retention_bytes(own.retention_bytes);
}

}  // namespace

rt::Task<wire::ReadSourceResponse> SourceReads::read(wire::ReadSourceRequest request) {
  const broker::ImagePtr image = local_cluster_->broker().image();
  const std::optional<links::LinkSpec> link = links::find_link(*image, request.link);
  if (!link) {
    co_return refused_read(wire::ErrorCode::kResourceNotFound,
                           "There is no link " + request.link + ".");
  }
  const auto topic = links::LocalTopic::find(*image, request.topic.view());
  const std::optional<base::TopicId> id = topic ? copied_id(*topic, *link) : std::nullopt;
  if (!topic || !id || request.partition.value() < 0 || request.offset < base::Offset(0)) {
    co_return refused_read(wire::ErrorCode::kInvalidRequest, "The link does not copy it.");
  }
  wire::ReadSourceResponse response;
  response.topic_id = topic->id();
  response.compacted = local_cluster_->is_compacted(*topic);
  if (const std::optional<links::Peer> peer = topic->peer(link->name); peer && link->merges()) {
    response.merged = true;
    response.own_origin = links::origin_id(local_cluster_->broker().cluster_id(), topic->id());
    response.source_origin = links::origin_id(peer->cluster_id, peer->topic_id);
    if (!response.compacted) {
      response.origins = origins_of(*topic, local_cluster_->broker().cluster_id());
      response.retention_ms =
          local_cluster_->broker().publisher().topic_config(topic->topic())->retention_time.count();
    }
  }
  const std::int64_t share = config::limit_for(local_cluster_->broker().config().layers,
                                               config::MemoryUse::kLinks, INT64_MAX) /
                             4;
  client::PieceWanted wanted{
      .partition = {.topic = request.topic, .partition = request.partition},
      .topic_id = *id,
      .from = request.offset,
      .committed = response.compacted || response.merged,
      .bytes_max = static_cast<std::int32_t>(std::clamp(share, kReadBytesMin, kReadBytesMax))};
  config::Protection at_source;
  auto piece = co_await fetch(*link, std::move(wanted), request.with_expiry ? &at_source : nullptr);
  if (!piece) {
    co_return refused_read(wire::ErrorCode::kInvalidRequest,
                           "The source cannot be read: " + piece.error().message);
  }
  if (request.with_expiry) {
    tell_expiry(response, *local_cluster_->broker().publisher().topic_config(topic->topic()),
                at_source, local_cluster_->loop().wall_now());
  }
  response.source_partitions = static_cast<std::int32_t>(piece->partitions);
  response.start = piece->start;
  response.end = piece->end;
  for (const auto& aborted : piece->aborted) {
    response.aborted.push_back(
        {.producer_id = aborted.producer_id, .first_offset = aborted.first_offset});
  }
  response.records = std::move(piece->records);
  co_return response;
}

rt::Task<client::ClientResult<client::LogPiece>> SourceReads::fetch(
    links::LinkSpec link, client::PieceWanted wanted, config::Protection* protection) {
  const rt::Mutex::Guard turn = co_await turn_.lock();
  if (link != link_) co_await close();
  if (source_ == nullptr) {
    auto options = co_await local_cluster_->options_for(link);
    if (!options) co_return client::fail(client::ClientErrorKind::kUsage, options.error());
    if (scope_.stop_requested()) co_return std::unexpected(client::Cluster::stopped());
    link_ = std::move(link);
    source_ = std::make_shared<client::Cluster>(local_cluster_->loop(), std::move(*options));
    if (!std::exchange(watching_, true)) scope_.spawn(close_when_idle());
  }
  const std::shared_ptr<client::Cluster> source = source_;
  // A comparison of a topic begins here, and has to know of all partitions.
  if (wanted.partition.partition.value() == 0 && wanted.from == base::Offset(0)) {
    source->mark_stale(wanted.partition.topic);
  }
  if (protection != nullptr)
    *protection = CO_TRY(co_await ask_protection(source.get(), wanted.partition.topic.value()));
  auto piece = co_await client::fetch_piece(source.get(), std::move(wanted));
  used_at_ = local_cluster_->loop().now();
  co_return piece;
}

rt::Task<> SourceReads::close_when_idle() {
  while (source_ != nullptr &&
         co_await rt::sleep_for(local_cluster_->loop(), kSourceIdleMax, scope_.token())) {
    const rt::Mutex::Guard turn = co_await turn_.lock();
    if (local_cluster_->loop().now() - used_at_ >= kSourceIdleMax) co_await close();
  }
  watching_ = false;
}

rt::Task<> SourceReads::close() {
  const std::shared_ptr<client::Cluster> source = std::exchange(source_, nullptr);
  if (source != nullptr) co_await source->close();
}

rt::Task<> SourceReads::stop() {
  scope_.stop();
  co_await close();
  co_await scope_.join();
}

}  // namespace moldau::linker
