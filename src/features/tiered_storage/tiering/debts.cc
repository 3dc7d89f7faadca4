#include "tiering/debts.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/number_text.h"
#include "base/planted.h"
#include "base/result.h"
#include "config/link_settings.h"
#include "tier/names.h"
#include "tiering/precious_objects.h"

namespace moldau::tiering {

// The number lies where only a manifest that was taken over has a text.
std::int64_t switches_of(const tier::Manifest& manifest) {
  if (manifest.state == tier::State::kTakenOver) return 0;
  return base::parse_integer(manifest.heir).value_or(0);
}

void raise_switches(tier::Manifest& manifest, std::int64_t switches) {
  if (manifest.state == tier::State::kTakenOver || switches <= switches_of(manifest)) return;
  manifest.heir = std::to_string(switches);
}

bool is_of_removed_tier(const tier::Manifest& manifest, std::int64_t switches) {
  return manifest.state == tier::State::kLive && switches > 0 && switches_of(manifest) < switches;
}

bool is_compacted_further(const storage::Log& log, const tier::Manifest& stored) {
  if (base::planted(base::PlantedBug::kErasedKeyStays) && !is_backup(log)) return false;
  const base::Offset start = log.log_start_offset();
  if (start < log.local_log_start_offset()) return false;
  const auto is_ahead = [&](base::Offset own, base::Offset copied) {
    return std::min(own, log.end_offset()) > std::max(copied, start);
  };
  return is_ahead(log.cleaned_upto(), stored.compacted_upto) ||
         is_ahead(log.compaction_marks().purged_upto, stored.purged_upto);
}

bool is_cleaner_than(const storage::Log& log, const tier::Manifest& stored) {
  return is_compacted_further(log, stored) && !has_lost_part_of(log, stored);
}

bool cannot_repair_from(const storage::Log& log, const tier::Manifest& stored) {
  return has_lost_part_of(log, stored) && is_compacted_further(log, stored) &&
         (!is_backup(log) || log.compaction_marks().purged_upto > stored.end);
}

std::string debt_of(const storage::Log& log, const tier::Manifest& stored, std::int64_t switches) {
  if (stored.state == tier::State::kTakenOver) return {};
  if (is_of_removed_tier(stored, switches)) return std::string(kRemovedTierDebt);
  if (!stored.segments.empty() && stored.start < log.log_start_offset()) {
    return "the store still has records below the log start " +
           std::to_string(log.log_start_offset().value());
  }
  if (!stored.segments.empty() && is_compacted_further(log, stored)) {
    return "the store may still have records that compaction has removed";
  }
  // Other garbage comes from merges.
  const auto has_deleted = [&](const tier::Garbage& garbage) {
    return garbage.id.base < std::max(stored.start, stored.compacted_upto);
  };
  if (std::ranges::none_of(stored.garbage, has_deleted)) return {};
  return "objects that have expired or were replaced are still in the store; they are due after "
         "file.delete.delay.ms";
}

rt::Task<Result<bool>> has_only_manifests(objects::Store* store, std::string prefix,
                                          objects::Limit limit) {
  objects::ListRequest request{.prefix = std::move(prefix)};
  do {
    objects::Page page = CO_TRY(co_await store->list(request, limit));
    for (const objects::Entry& entry : page.entries) {
      if (!entry.key.ends_with(tier::manifest_key("/"))) co_return false;
    }
    request.from = std::move(page.next);
  } while (!request.from.empty());
  co_return true;
}

rt::Task<Result<bool>> has_records(const Archive* archive, objects::Store* store,
                                   objects::Limit limit) {
  const auto stored = co_await archive->load();
  if (!stored && !stored.error().is_damage) co_return std::unexpected(stored.error());
  if (stored && stored->manifest.state == tier::State::kTakenOver) co_return false;
  // After a take-over, what a manifest names lies in other folders.
  if (!stored || !stored->manifest.segments.empty() || !stored->manifest.garbage.empty()) {
    co_return true;
  }
  co_return !CO_TRY(co_await has_only_manifests(store, archive->prefix(), limit));
}

rt::Task<Result<std::set<std::string>>> rescue_folders(objects::Store* store,
                                                       std::string cluster_id,
                                                       objects::Limit limit) {
  std::set<std::string> found;
  std::vector<std::string> clusters{std::move(cluster_id)};
  for (std::size_t i = 0; i < clusters.size(); ++i) {
    if (!found.insert(tier::rescue_folder(clusters[i])).second) continue;
    const std::string prefix = tier::cluster_prefix(clusters[i]);
    // The spare of a drill has only copied, and owes nothing for production.
    if (CO_TRY(co_await list_all(store, prefix + "inherited/", true, limit)).folders.empty())
      continue;
    const std::string restores = prefix + "restores/";
    const objects::Page sources = CO_TRY(co_await list_all(store, restores, true, limit));
    for (const std::string& folder : sources.folders) {
      clusters.push_back(folder.substr(restores.size(), folder.size() - restores.size() - 1));
    }
  }
  co_return found;
}

rt::Task<Result<void>> note_deletion(objects::Store* store, std::string cluster_id,
                                     base::TopicId topic, objects::Limit limit) {
  const auto put =
      co_await store->put_if(tier::deletions_prefix(cluster_id) + topic.to_string(),
                             base::SharedBytes::copy_of("deleted\n"), std::nullopt, limit);
  if (put || put.error().kind == objects::Error::Kind::kConditionFailed) co_return Result<void>();
  co_return std::unexpected(put.error());
}

}  // namespace moldau::tiering
