#include "tier_host/left_objects.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "base/endian.h"
#include "base/number_text.h"
#include "base/result.h"
#include "rt/work.h"
#include "storage/erasure.h"
#include "tier/names.h"
#include "tiering/debts.h"
#include "tiering/orphans.h"
#include "tiering/rescue.h"

namespace moldau::broker {
namespace {

// A client waits for the response.
constexpr base::Duration kLeftObjectsTimeout = std::chrono::seconds(5);
// Of one request. The next one goes on where it has ended.
constexpr std::uint64_t kRescuedSearchBytesMax = std::uint64_t{16} << 20;

record::Result<bool> chunk_has_value(const base::KeyHashes& keys, const base::SharedBytes& chunk) {
  std::vector<record::BatchView> batches;
  record::BatchIterator all(chunk);
  while (const auto batch = TRY(all.next())) batches.push_back(*batch);
  return storage::has_value_of(keys, batches);
}

struct ObjectSearch {
  enum class Rescued : std::uint8_t { kWithoutValue, kUnfinished, kMayHaveValue };

  rt::Task<objects::Result<void>> search_topic(base::TopicId id, std::size_t tiered_partitions,
                                               std::string what);
  rt::Task<objects::Result<Rescued>> read_rescued(const tiering::Archive* archive,
                                                  tier::Manifest manifest);
  rt::Task<objects::Result<void>> search_rescued(std::string rescued);
  rt::Task<objects::Result<bool>> read_trimmed(const tiering::Archive* archive, tier::ObjectId id,
                                               const TrimmedCopy* copy);
  rt::Task<objects::Result<void>> search_trimmed(const TrimmedCopy* copy);
  rt::Task<objects::Result<void>> search_all();
  rt::Task<objects::Result<void>> find_restorers();

  tiering::Tier* tier;
  SearchBeside asked;
  objects::Limit limit{.timeout = kLeftObjectsTimeout};
  FoundBeside found = {};
  std::uint64_t read_bytes = 0;
};

rt::Task<objects::Result<void>> ObjectSearch::search_topic(base::TopicId id,
                                                           std::size_t tiered_partitions,
                                                           std::string what) {
  const std::string prefix = tier::topic_prefix(tier->cluster_id(), id);
  const objects::Page all = CO_TRY(co_await tiering::list_all(&tier->store(), prefix, true, limit));
  if (!all.folders.empty() && tier->store().keeps_versions())
    found.left.emplace_back(kVersionsStay, true);
  for (const std::string& folder : all.folders) {
    const auto index =
        base::parse_integer(folder.substr(prefix.size(), folder.size() - prefix.size() - 1));
    if (index && std::cmp_less(*index, tiered_partitions)) continue;
    const tiering::Archive archive(tier->loop(), tier->store(), folder, limit);
    if (!CO_TRY(co_await tiering::has_records(&archive, &tier->store(), limit))) continue;
    found.left.emplace_back(folder + " has records of " + what + ". See `moldau tier check`",
                            false);
  }
  co_return objects::Result<void>();
}

rt::Task<objects::Result<ObjectSearch::Rescued>> ObjectSearch::read_rescued(
    const tiering::Archive* archive, tier::Manifest manifest) {
  // Only objects that the manifest names can be read.
  if (!manifest.garbage.empty() || !CO_TRY(co_await archive->list_orphans(manifest)).empty()) {
    co_return Rescued::kMayHaveValue;
  }
  const auto keys =
      std::make_shared<const base::KeyHashes>(asked.keys->salt, asked.keys->key_hashes.span());
  const auto segments = CO_TRY(co_await archive->all_segments(std::move(manifest)));
  for (const tier::Segment& segment : segments) {
    const std::string key = tier::object_key(archive->prefix(), segment.id, tier::kBatchesSuffix);
    for (std::uint64_t& chunks = (*asked.keys->searched)[key]; chunks < segment.chunks.size();
         ++chunks) {
      if (read_bytes >= kRescuedSearchBytesMax) co_return Rescued::kUnfinished;
      auto chunk = co_await archive->read_chunk(segment, chunks);
      if (!chunk && chunk.error().is_damage) co_return Rescued::kMayHaveValue;
      const base::SharedBytes bytes = CO_TRY(std::move(chunk));
      const auto has_value = co_await rt::run_work(
          tier->loop(), [keys, bytes] { return chunk_has_value(*keys, bytes); });
      if (has_value.value_or(true)) co_return Rescued::kMayHaveValue;
      read_bytes += bytes.size();
    }
  }
  co_return Rescued::kWithoutValue;
}

rt::Task<objects::Result<void>> ObjectSearch::search_rescued(std::string rescued) {
  const objects::Page all = CO_TRY(
      co_await tiering::list_all(&tier->store(), tier::cluster_prefix(rescued), true, limit));
  for (const std::string& folder : all.folders) {
    const tiering::Archive archive(tier->loop(), tier->store(), folder + "0/", limit);
    // Without a manifest nobody knows whose records the folder has.
    const auto stored = co_await archive.load();
    const bool is_named = stored && stored->version;
    const auto is_origin = [&](const base::TopicName& name) {
      return tiering::is_rescued_from(stored->manifest.topic, name);
    };
    if (is_named && std::ranges::none_of(asked.names, is_origin)) continue;
    if (!CO_TRY(co_await tiering::has_records(&archive, &tier->store(), limit))) continue;
    Rescued seen = Rescued::kMayHaveValue;
    if (is_named) seen = CO_TRY(co_await read_rescued(&archive, stored->manifest));
    if (seen == Rescued::kUnfinished) {
      found.left.emplace_back(folder + " is being searched for the keys", false);
    } else if (seen == Rescued::kMayHaveValue) {
      found.left.emplace_back(folder +
                                  " has rescued records with a value of the keys, or some that "
                                  "cannot be read. `moldau tier remove " +
                                  rescued + "` deletes them",
                              true);
    }
  }
  co_return objects::Result<void>();
}

// False if the object is named.
rt::Task<objects::Result<bool>> ObjectSearch::read_trimmed(const tiering::Archive* archive,
                                                           tier::ObjectId id,
                                                           const TrimmedCopy* copy) {
  const std::string key = tier::object_key(archive->prefix(), id, tier::kBatchesSuffix);
  // It has no value below this offset.
  std::uint64_t& searched = (*asked.keys->searched)[key];
  if (std::cmp_greater_equal(searched, copy->log_start.value())) co_return true;
  if (read_bytes >= kRescuedSearchBytesMax) {
    found.left.emplace_back(key + " is being searched for the keys", false);
    co_return false;
  }
  if (id.base == copy->log_start) {
    // Only a first batch that reaches into the log has trimmed records.
    const auto head = CO_TRY(co_await tier->store().get_range(key, 0, sizeof(std::int64_t), limit));
    if (head.size() == sizeof(std::int64_t) &&
        base::load_be<std::int64_t>(head.data()) == id.base.value()) {
      searched = static_cast<std::uint64_t>(id.base.value());
      co_return true;
    }
  }
  tiering::Orphan object = CO_TRY(co_await tiering::read_orphan(archive, id));
  const bool stays = object.end() > copy->log_start;
  for (const record::BatchView& batch : object.batches) read_bytes += batch.header().size();
  std::erase_if(object.batches,
                [copy](const auto& one) { return one.header().base_offset >= copy->log_start; });
  const auto keys =
      std::make_shared<const base::KeyHashes>(asked.keys->salt, asked.keys->key_hashes.span());
  const auto has_value = co_await rt::run_work(tier->loop(), [keys, batches = object.batches] {
    return storage::has_value_of(*keys, batches);
  });
  if (!object.is_damaged && !has_value.value_or(true)) {
    searched = stays ? static_cast<std::uint64_t>(copy->log_start.value()) : UINT64_MAX;
    co_return true;
  }
  found.left.emplace_back(
      key + " keeps trimmed records, and " +
          (has_value.value_or(false) ? "has a value of one of the keys. " : "is damaged. ") +
          (stays ? copy->remedy : "Its leader deletes it after file.delete.delay.ms"),
      stays);
  co_return false;
}

// The listing has the objects in use, those that wait for their deletion, and orphans.
rt::Task<objects::Result<void>> ObjectSearch::search_trimmed(const TrimmedCopy* copy) {
  const tiering::Archive archive = tier->archive(copy->id, limit);
  const tiering::Stored stored = CO_TRY(co_await archive.load());
  if (stored.manifest.state == tier::State::kTakenOver) co_return objects::Result<void>();
  std::set<std::string> folders = CO_TRY(co_await archive.inherited_prefixes(&stored.manifest));
  folders.insert(archive.prefix());
  for (const std::string& folder : folders) {
    objects::ListRequest request{.prefix = folder};
    do {
      objects::Page page = CO_TRY(co_await tier->store().list(request, limit));
      request.from = std::move(page.next);
      std::vector<std::string> keys;
      for (objects::Entry& entry : page.entries) keys.push_back(std::move(entry.key));
      for (const tier::ObjectId& id : tiering::segments_among(keys)) {
        if (id.base > copy->log_start) {
          request.from.clear();  // Keys begin with their offset.
        } else if (!CO_TRY(co_await read_trimmed(&archive, id, copy))) {
          co_return objects::Result<void>();
        }
      }
    } while (!request.from.empty());
  }
  co_return objects::Result<void>();
}

rt::Task<objects::Result<void>> ObjectSearch::search_all() {
  CO_TRY(co_await search_topic(asked.id, asked.tiered_partitions,
                               "a partition that is not tiered now"));
  for (const base::TopicId& id : asked.deleted) {
    CO_TRY(co_await search_topic(id, 0, "a deleted topic, which the brokers have yet to remove"));
  }
  const auto folders =
      CO_TRY(co_await tiering::rescue_folders(&tier->store(), tier->cluster_id(), limit));
  for (const std::string& rescued : folders) CO_TRY(co_await search_rescued(rescued));
  co_return objects::Result<void>();
}

// A restore leaves a note for each topic in its own cluster's folder.
rt::Task<objects::Result<void>> ObjectSearch::find_restorers() {
  const std::string own = tier::cluster_prefix(tier->cluster_id());
  const objects::Page all = CO_TRY(co_await tiering::list_all(&tier->store(), "", true, limit));
  for (const std::string& folder : all.folders) {
    if (folder == own) continue;
    const std::string note = folder + "restores/" + own + asked.id.to_string();
    if (co_await tier->store().size(note, limit)) {
      found.restorers.push_back(folder.substr(0, folder.size() - 1));
    }
  }
  co_return objects::Result<void>();
}

}  // namespace

rt::Task<FoundBeside> find_left_objects(tiering::Tier* tier, SearchBeside asked) {
  ObjectSearch search{.tier = tier, .asked = std::move(asked)};
  std::string failure = tier->read_trouble();
  if (failure.empty()) {
    const auto searched = co_await search.search_all();
    // The cluster may have no right to other folders, and their copies are not its to erase.
    if (searched) std::ignore = co_await search.find_restorers();
    if (searched) co_return std::move(search.found);
    failure = searched.error().message;
  }
  search.found.left.emplace_back("the store was not searched: " + failure, false);
  co_return std::move(search.found);
}

rt::Task<std::vector<LeftObjects>> find_trimmed_objects(tiering::Tier* tier,
                                                        std::vector<TrimmedCopy> copies,
                                                        const storage::DroppedSearch* keys) {
  ObjectSearch search{.tier = tier, .asked = {.keys = keys}};
  std::string failure = tier->read_trouble();
  for (std::size_t i = 0; i < copies.size() && failure.empty(); ++i) {
    const auto searched = co_await search.search_trimmed(&copies[i]);
    if (!searched) failure = searched.error().message;
  }
  if (!failure.empty()) {
    search.found.left.emplace_back("the store was not searched: " + failure, false);
  }
  co_return std::move(search.found.left);
}

}  // namespace moldau::broker
