#include "tier_host/left_objects.h"

#include <chrono>
#include <string>
#include <utility>

#include "base/number_text.h"
#include "base/result.h"
#include "tier/names.h"
#include "tiering/debts.h"
#include "tiering/rescue.h"

namespace moldau::broker {
namespace {

// A client waits for the response.
constexpr base::Duration kLeftObjectsTimeout = std::chrono::seconds(5);

struct ObjectSearch {
  rt::Task<objects::Result<void>> search_topic(base::TopicId id, std::size_t tiered_partitions);
  rt::Task<objects::Result<void>> search_rescued(std::string rescued, base::TopicName name);
  rt::Task<objects::Result<void>> search_all_rescued(base::TopicName name);

  tiering::Tier* tier;
  objects::Limit limit{.timeout = kLeftObjectsTimeout};
  std::vector<LeftObjects> left = {};
};

rt::Task<objects::Result<void>> ObjectSearch::search_topic(base::TopicId id,
                                                           std::size_t tiered_partitions) {
  const std::string prefix = tier::topic_prefix(tier->cluster_id(), id);
  const objects::Page all = CO_TRY(co_await tiering::list_all(&tier->store(), prefix, true, limit));
  if (!all.folders.empty() && tier->store().keeps_versions())
    left.emplace_back(kVersionsStay, true);
  for (const std::string& folder : all.folders) {
    const auto index =
        base::parse_integer(folder.substr(prefix.size(), folder.size() - prefix.size() - 1));
    if (index && std::cmp_less(*index, tiered_partitions)) continue;
    const tiering::Archive archive(tier->loop(), tier->store(), folder, limit);
    if (!CO_TRY(co_await tiering::has_records(&archive, &tier->store(), limit))) continue;
    left.emplace_back(folder +
                          " has records of a partition that is not tiered now. See `moldau "
                          "tier check`",
                      false);
  }
  co_return objects::Result<void>();
}

rt::Task<objects::Result<void>> ObjectSearch::search_rescued(std::string rescued,
                                                             base::TopicName name) {
  const objects::Page all = CO_TRY(
      co_await tiering::list_all(&tier->store(), tier::cluster_prefix(rescued), true, limit));
  for (const std::string& folder : all.folders) {
    const tiering::Archive archive(tier->loop(), tier->store(), folder + "0/", limit);
    // Without a manifest nobody knows whose records the folder has.
    const auto stored = co_await archive.load();
    if (stored && stored->version && !tiering::is_rescued_from(stored->manifest.topic, name))
      continue;
    if (!CO_TRY(co_await tiering::has_records(&archive, &tier->store(), limit))) continue;
    left.emplace_back(
        folder + " has rescued records. `moldau tier remove " + rescued + "` deletes them", true);
  }
  co_return objects::Result<void>();
}

rt::Task<objects::Result<void>> ObjectSearch::search_all_rescued(base::TopicName name) {
  const auto folders =
      CO_TRY(co_await tiering::rescue_folders(&tier->store(), tier->cluster_id(), limit));
  for (const std::string& rescued : folders) CO_TRY(co_await search_rescued(rescued, name));
  co_return objects::Result<void>();
}

}  // namespace

rt::Task<std::vector<LeftObjects>> find_left_objects(tiering::Tier* tier, base::TopicName name,
                                                     base::TopicId id,
                                                     std::size_t tiered_partitions) {
  ObjectSearch search{.tier = tier};
  std::string failure = tier->read_trouble();
  if (failure.empty()) {
    auto searched = co_await search.search_topic(id, tiered_partitions);
    if (searched) searched = co_await search.search_all_rescued(std::move(name));
    if (searched) co_return std::move(search.left);
    failure = searched.error().message;
  }
  search.left.emplace_back("the store was not searched: " + failure, false);
  co_return std::move(search.left);
}

}  // namespace moldau::broker
