// The part of LinkManager that keeps a round cheap. A source of Moldau is asked what has changed,
// and any other source is asked for large things less often.
#include <algorithm>
#include <chrono>
#include <utility>

#include "base/result.h"
#include "linker/link_manager.h"
#include "wire/metadata_response.h"

namespace moldau::linker {
namespace {

// Of Apache Kafka: 16 KB a second.
constexpr base::Duration kListAgePerByte = std::chrono::microseconds(60);
constexpr base::Duration kListAgeMax = std::chrono::seconds(30);

constexpr std::int64_t kEndsBytesPerSecond = 4'000;
constexpr std::size_t kEndsPauseSecondsMax = 60;
// In Metadata and in ListOffsets, both ways.
constexpr std::size_t kEndBytes = 80;
// A partition that fetches hears of its source about twice a second.
constexpr std::int64_t kFetchedEndAgeMaxMs = 1'500;

}  // namespace

rt::Task<client::ClientResult<void>> LinkManager::list_topics(Round* round) {
  wire::VisitSourceRequest request;
  request.digests = survey_.digests();
  auto told = co_await source_->call_any<wire::VisitSourceResponse>(std::move(request),
                                                                    source_->default_deadline());
  if (!told && told.error().kind != client::ClientErrorKind::kUnsupported) {
    co_return std::unexpected(std::move(told).error());
  }
  if (!told) co_return co_await list_by_metadata(round);
  if (told->surveyed_cluster_id != source_->cluster_id()) {
    CO_TRY(co_await source_->refresh(std::nullopt, source_->default_deadline()));
  }
  round->surveyed = true;
  list_again_at_ = {};
  survey_.take(std::move(*told));
  visits_.keep_only(survey_);
  listed_.clear();
  for (const auto& [name, topic] : survey_.topics()) {
    listed_.push_back(
        {.topic = {.name = name,
                   .id = topic.topic_id,
                   .partitions = static_cast<std::size_t>(std::max(topic.partitions, 0)),
                   .replicas = static_cast<std::size_t>(std::max(topic.replicas, 0))}});
  }
  co_return {};
}

rt::Task<client::ClientResult<void>> LinkManager::list_by_metadata(Round* round) {
  if (!round->draining && loop_->now() < list_again_at_) {
    // It shows that the source is there.
    CO_TRY(co_await source_->refresh(std::nullopt, source_->default_deadline()));
    co_return {};
  }
  const base::Instant began = loop_->now();
  const wire::MetadataResponse told = CO_TRY(
      co_await source_->refresh(std::vector<base::TopicName>(), source_->default_deadline()));
  const auto bytes =
      static_cast<std::int64_t>(encoded_size(told, wire::MetadataResponse::kStableVersion));
  list_again_at_ = began + std::min(kListAgePerByte * bytes, kListAgeMax);
  round->knows_leaders = true;
  listed_.clear();
  for (const auto& topic : told.topics) {
    if (!topic.name) continue;
    const auto& partitions = topic.partitions;
    listed_.push_back(
        {.topic = {.name = *topic.name,
                   .id = topic.topic_id,
                   .partitions = partitions.size(),
                   .replicas = partitions.empty() ? 0 : partitions.front().replica_nodes.size()},
         .internal = topic.is_internal,
         .error = topic.error_code});
  }
  co_return {};
}

rt::Task<client::ClientResult<wire::VisitSourceResponse>> LinkManager::visit_changed(
    Round* round, wire::VisitSourceRequest request) {
  if (!round->surveyed) {
    co_return co_await source_->call_any<wire::VisitSourceResponse>(std::move(request),
                                                                    source_->default_deadline());
  }
  wire::VisitSourceResponse all;
  std::map<base::TopicName, links::VisitMemory::Question> open;
  for (auto& asked : std::exchange(request.topics, {})) {
    links::VisitMemory::Question question{.asked = asked};
    if (const auto at = survey_.topics().find(asked.name); at != survey_.topics().end()) {
      question.stamp = at->second.stamp;
    }
    const auto local = links::LocalTopic::find(*round->image, asked.name.view());
    if (request.merges && asked.copies && local && local_cluster_->is_compacted(*local)) {
      question.table = local->settings();
    }
    if (std::optional<links::VisitResponse> known = visits_.recall(question, loop_->now())) {
      all.topics.push_back(std::move(*known));
    } else {
      open.emplace(asked.name, std::move(question));
      request.topics.push_back(std::move(asked));
    }
  }
  if (request.topics.empty()) co_return all;
  auto told = CO_TRY(co_await source_->call_any<wire::VisitSourceResponse>(
      std::move(request), source_->default_deadline()));
  for (links::VisitResponse& answer : told.topics) {
    if (auto asked = open.extract(answer.name)) {
      visits_.keep(std::move(asked.mapped()), answer, loop_->now());
    }
    all.topics.push_back(std::move(answer));
  }
  co_return all;
}

rt::Task<std::vector<base::TopicName>> LinkManager::choose_for_ends(
    Round* round, std::vector<base::TopicName> names) {
  // Only these ends show that Apache Kafka stands still. Moldau tells its own at the visit.
  const bool needs_all = round->draining && !round->surveyed;
  if (!needs_all) {
    if (round->draining || ends_pace_.free_at() > loop_->now()) names.clear();
    std::erase_if(names, [&](const base::TopicName& name) { return fetching_.contains(name); });
    std::size_t bytes = 0;
    for (const base::TopicName& name : names) {
      const metadata::Topic* topic = round->image->topic(name.view());
      bytes += kEndBytes * (1 + (topic == nullptr ? 0 : topic->partitions.size()));
    }
    ends_pace_.set_rate(kEndsBytesPerSecond);
    ends_pace_.charge(std::min<std::size_t>(bytes, kEndsPauseSecondsMax * kEndsBytesPerSecond),
                      loop_->now());
  }
  // With leaders that are not known, no end is told.
  if (!names.empty() && !round->knows_leaders) {
    static_cast<void>(co_await source_->refresh(names, source_->default_deadline()));
  }
  co_return names;
}

void LinkManager::take_fetched_ends(const Round& round) {
  fetching_.clear();
  for (const links::LocalTopic& topic : links::topics_of_link(*round.image, link_.name)) {
    HeardEnds heard{.at = loop_->now()};
    for (std::size_t i = 0; i < topic.partitions(); ++i) {
      const links::PullReport* pull = links::pull_of(round.reports.of(topic, i), link_.name);
      if (pull == nullptr || pull->source_end < base::Offset(0) ||
          pull->source_end_age_ms > kFetchedEndAgeMaxMs) {
        break;
      }
      heard.ends.push_back(pull->source_end);
      heard.at = std::min(heard.at, round.began - base::Milliseconds64(pull->source_end_age_ms));
    }
    if (heard.ends.size() != topic.partitions()) continue;
    fetching_.insert(topic.topic().name);
    const auto [at, is_new] = ends_.try_emplace(topic.topic().name, heard);
    if (at->second.at < heard.at) at->second = std::move(heard);
  }
}

}  // namespace moldau::linker
