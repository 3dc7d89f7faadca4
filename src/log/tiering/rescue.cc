#include "tiering/rescue.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/result.h"
#include "config/residency.h"
#include "rt/scope.h"
#include "tier/names.h"

namespace moldau::tiering {
namespace {

constexpr std::size_t kRescuesAtOnce = 8;
// Leaves room for the suffix in a topic's name.
constexpr std::size_t kRescuedStemMax = 200;
constexpr std::uint64_t kRescueNumbers = 1'000'000;

struct RescueCopies {
  rt::Task<> copy(tier::ObjectId id);

  objects::Store* store = nullptr;
  std::string from;
  std::string to;
  objects::Limit limit;
  std::set<std::string> present;
  std::set<std::uint64_t> absent;  // nonces
  Result<void> outcome;
};

rt::Task<> RescueCopies::copy(tier::ObjectId id) {
  tier::ObjectId moved = id;
  moved.home.clear();
  for (const std::string_view suffix : {tier::kBatchesSuffix, tier::kIndexSuffix}) {
    const std::string key = tier::object_key(to, moved, suffix);
    if (present.contains(key)) continue;
    auto copied = co_await store->copy(tier::object_key(from, id, suffix), key, limit);
    if (copied) continue;
    if (copied.error().kind != objects::Error::Kind::kAbsent) {
      outcome = std::move(copied);
      co_return;
    }
    if (suffix != tier::kBatchesSuffix) continue;
    absent.insert(id.nonce);
    co_return;
  }
}

rt::Task<Result<void>> copy_for_rescue(rt::Loop* loop, RescueCopies* copies,
                                       std::vector<tier::Segment>* segments) {
  objects::ListRequest request{.prefix = copies->to};
  do {
    objects::Page page = CO_TRY(co_await copies->store->list(request, copies->limit));
    for (objects::Entry& entry : page.entries) copies->present.insert(std::move(entry.key));
    request.from = std::move(page.next);
  } while (!request.from.empty());
  rt::Scope scope(*loop);
  for (std::size_t i = 0; i < segments->size() && copies->outcome; ++i) {
    scope.spawn(copies->copy((*segments)[i].id));
    if (scope.size() == kRescuesAtOnce) co_await scope.join();
  }
  co_await scope.join();
  std::erase_if(*segments, [&](const auto& one) { return copies->absent.contains(one.id.nonce); });
  for (tier::Segment& segment : *segments) segment.id.home.clear();
  co_return copies->outcome;
}

// Neither retention nor compaction may take what comes back.
void describe_as_rescued(tier::Manifest& manifest, base::PartitionIndex partition,
                         std::uint64_t number) {
  manifest.topic = base::TopicName(manifest.topic.value().substr(0, kRescuedStemMax) + ".rescued-" +
                                   std::to_string(partition.value()) + "-" +
                                   std::to_string(number % kRescueNumbers));
  manifest.partitions = 1;
  std::erase_if(manifest.settings, [](const auto& setting) {
    return setting.first != config::kResidencyKey && setting.first != "max.message.bytes" &&
           !setting.first.starts_with(config::kSourceRulePrefix);
  });
  manifest.settings.emplace_back("cleanup.policy", "delete");
  manifest.settings.emplace_back("retention.bytes", "-1");
  manifest.settings.emplace_back("retention.ms", "-1");
  manifest.leader_epoch = std::max(manifest.highest_epoch(), base::LeaderEpoch(0));
}

}  // namespace

rt::Task<Result<base::TopicName>> rescue(Tier* tier, base::TopicIdPartition id,
                                         tier::Manifest manifest, base::Offset from,
                                         rt::StopToken token) {
  const objects::Limit limit{.token = token};
  const Archive source = tier->archive(id, limit);
  const auto offset = static_cast<std::uint64_t>(from.value());
  const base::TopicId topic(base::Uuid{.msb = manifest.nonce, .lsb = ~offset});
  const Archive target(tier->loop(), tier->store(),
                       tier::partition_prefix(tier::rescue_folder(tier->cluster_id()),
                                              {topic, base::PartitionIndex(0)}),
                       limit);
  const Stored made = CO_TRY(co_await target.load());
  if (made.version) co_return made.manifest.topic;
  std::erase_if(manifest.pages, [from](const auto& page) { return page.end <= from; });
  manifest.segments = CO_TRY(co_await source.all_segments(manifest));
  std::erase_if(manifest.segments, [from](const auto& segment) { return segment.end() <= from; });
  manifest.pages.clear();
  manifest.garbage.clear();
  manifest.start = from;
  RescueCopies copies{
      .store = &tier->store(), .from = source.prefix(), .to = target.prefix(), .limit = limit};
  CO_TRY(co_await copy_for_rescue(&tier->loop(), &copies, &manifest.segments));
  describe_as_rescued(manifest, id.partition, manifest.nonce + offset);
  CO_TRY(co_await target.seal_pages(&manifest, manifest.leader_epoch));
  co_return CO_TRY(co_await target.commit({.manifest = std::move(manifest)})).manifest.topic;
}

}  // namespace moldau::tiering
