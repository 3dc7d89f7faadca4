#include "sim/scenario/tier_watch.h"

#include <algorithm>

#include <fmt/core.h>

#include "metadata/schemas_topic.h"
#include "record/batch.h"
#include "tier/names.h"
#include "tier/policy.h"
#include "tier_host/loop_tier.h"

namespace moldau::sim {
namespace {

constexpr base::Duration kTierLookEvery = std::chrono::milliseconds(20);
// What the local retention of the scenario leaves at most.
constexpr std::ptrdiff_t kLocalSegmentsMax = 6;

std::string folder_of_key(const std::string& key) { return key.substr(0, key.rfind('/') + 1); }

bool is_keyed(std::string_view topic) {
  return topic.starts_with(kCompactedTopic) || topic == metadata::kSchemasTopic;
}

bool is_tiered_in(const metadata::Image& image, const broker::Partition& copy) {
  return copy.topic().view() == metadata::kSchemasTopic ||
         image.configs(metadata::ResourceType::kTopic, copy.topic().view())
             .contains("remote.storage.enable");
}

std::string name_of_copy(const broker::Partition& copy) {
  return fmt::format("{}-{}", copy.topic().view(), copy.id().partition.value());
}

}  // namespace

TierWatch::TierWatch(Trial& trial, Bucket& bucket) : trial_(&trial), bucket_(&bucket) {
  bucket.changed = [this](const std::string& key) { changed(key); };
  next_look_ = trial.world().after(kTierLookEvery, [this] { look(); });
}

TierWatch::~TierWatch() {
  bucket_->changed = nullptr;
  trial_->world().cancel(next_look_);
}

std::string TierWatch::prefix_of(const base::TopicIdPartition& id) const {
  return tier::partition_prefix(trial_->servers().cluster_id(), id);
}

base::Offset TierWatch::copied(const base::TopicIdPartition& id) const {
  const auto known = manifests_.find(prefix_of(id));
  return known == manifests_.end() ? base::Offset(-1) : known->second.manifest.end;
}

bool TierWatch::has_lost_its_topic(const std::string& prefix) const {
  const auto id = partitions_.find(prefix);
  const auto image = trial_->servers().newest_image();
  return id != partitions_.end() && image != nullptr && image->partition(id->second) == nullptr;
}

// In a full store, the segments of a deleted topic go before its manifests say so.
bool TierWatch::is_deleted(const std::string& prefix) const {
  const auto id = partitions_.find(prefix);
  if (id == partitions_.end() ||
      !manifests_.at(prefix).manifest.topic.view().starts_with("deleted")) {
    return false;
  }
  const auto image = trial_->servers().newest_image();
  return image == nullptr || image->partition(id->second) == nullptr;
}

// --- The store ----------------------------------------------------------------------------------

void TierWatch::changed(const std::string& key) {
  const std::string prefix = folder_of_key(key);
  if (prefix == tier::deletions_prefix(trial_->servers().cluster_id())) {
    noted_.insert(key.substr(prefix.size()));
  }
  if (!tier::is_partition_prefix(prefix)) return;
  const auto object = bucket_->objects().find(key);
  const bool exists = object != bucket_->objects().end();
  if (key == tier::manifest_key(prefix)) {
    if (exists) return take_manifest(prefix, object->second.bytes.span());
    return trial_->problems().add(key + " is deleted, so an old leader could write it again");
  }
  if (!tier::parse_object_key(key)) return;
  if (exists) {
    const auto [first, fresh] = versions_.emplace(key, object->second.version);
    if (first->second != object->second.version) trial_->problems().add(key + " is overwritten");
    if (has_lost_its_topic(prefix)) trial_->mark("upload for a deleted topic");
    return;
  }
  for (const auto& [owner, known] : manifests_) {
    if (!known.needs.contains(key) || is_deleted(owner)) continue;
    trial_->problems().add(key + " is deleted, and the manifest in " + owner + " names it");
  }
}

std::vector<tier::Segment> TierWatch::segments_of(const std::string& prefix, Known& known) {
  std::vector<tier::Segment> segments;
  for (const tier::PageRef& ref : known.manifest.pages) {
    const std::string key = tier::object_key(prefix, ref.id, tier::kPageSuffix);
    known.needs.insert(key);
    const auto object = bucket_->objects().find(key);
    if (object == bucket_->objects().end()) continue;
    auto page = tier::decode<tier::Page>(object->second.bytes.span());
    if (!page || page->segments.size() <= ref.dropped) {
      trial_->problems().add(key + " is not the page that its manifest names");
      continue;
    }
    tier::set_homes(*page, folder_of_key(key));
    segments.insert(segments.end(), page->segments.begin() + ref.dropped, page->segments.end());
  }
  segments.insert(segments.end(), known.manifest.segments.begin(), known.manifest.segments.end());
  return segments;
}

void TierWatch::take_manifest(const std::string& prefix, base::Bytes bytes) {
  auto manifest = tier::decode<tier::Manifest>(bytes);
  if (!manifest)
    return trial_->problems().add("the manifest in " + prefix + ": " + manifest.error());
  Known& known = manifests_[prefix];
  const auto problem = [&](const std::string& text) {
    trial_->problems().add(
        fmt::format("the manifest of {} in {} {}", known.manifest.topic.view(), prefix, text));
  };
  const tier::Manifest before = std::exchange(known, {.manifest = std::move(*manifest)}).manifest;
  const tier::Manifest& now = known.manifest;
  if (now.state != tier::State::kLive) return;
  if (before.state == tier::State::kDeleted) problem("lives again after its deletion");
  if (now.leader_epoch < before.leader_epoch) problem("was written by a deposed leader");
  if (now.end < before.end && trial_->watch().is_spared(now.topic)) {
    Cut& cut = cuts_[prefix];
    cut = {.from = now.end, .upto = std::max(cut.upto, before.end)};
  } else if (now.end < before.end && !is_keyed(now.topic.view())) {
    problem("ends lower than before");
  }
  base::Offset reached = now.start;
  // The leader that has cut it may die first. A successor that has only later records on its disk
  // passes over the tail until the link rewinds it too.
  const auto has_gap_before = [&](base::Offset next) {
    if (next <= reached || is_keyed(now.topic.view())) return false;
    const auto cut = cuts_.find(prefix);
    if (cut == cuts_.end() || reached != cut->second.from || next > cut->second.upto) return true;
    known.skips_cut_tail = true;
    trial_->mark("new leader passes over a cut tail");
    return false;
  };
  bool first = true;
  for (const tier::Segment& segment : segments_of(prefix, known)) {
    const std::string key = tier::object_key(prefix, segment.id, tier::kBatchesSuffix);
    known.needs.insert(key);
    const std::string index = tier::object_key(prefix, segment.id, tier::kIndexSuffix);
    // A commit that failed may have written an inline index as an object too.
    if (segment.inline_index.empty() || bucket_->objects().contains(index)) {
      known.needs.insert(index);
    }
    if (has_gap_before(segment.id.base) || (!first && segment.id.base < reached)) {
      problem(fmt::format("has offset {} where {} comes next", segment.id.base.value(),
                          reached.value()));
    }
    reached = segment.end();
    first = false;
    check_batches(key, known, segment);
  }
  if (has_gap_before(now.end)) problem("ends behind its segments");
  if (reached > now.end && !is_keyed(now.topic.view())) problem("ends before its segments");
  for (const std::string& key : known.needs) {
    if (!bucket_->objects().contains(key) && !is_deleted(prefix)) {
      problem("names " + key + ", which is absent");
    }
  }
}

void TierWatch::check_batches(const std::string& key, const Known& known,
                              const tier::Segment& segment) {
  const auto object = bucket_->objects().find(key);
  const auto id = partitions_.find(folder_of_key(key));
  if (object == bucket_->objects().end() || id == partitions_.end()) return;
  if (!checked_.insert(key).second) return;
  const bool dense = !is_keyed(known.manifest.topic.view());
  std::vector<HeldBatch> held;
  for (base::Bytes rest = object->second.bytes.span(); !rest.empty();) {
    const auto header = record::parse_header(rest);
    if (!header || header->size() > rest.size()) return trial_->problems().add(key + " is cut off");
    held.push_back({.base = header->base_offset,
                    .next = header->next_offset(),
                    .epoch = header->partition_leader_epoch,
                    .crc = dense ? header->crc : 0});
    rest = rest.subspan(header->size());
  }
  if (dense &&
      (held.empty() || held.front().base > segment.id.base || held.back().next != segment.end())) {
    trial_->problems().add(key + " has other offsets than its manifest says");
  }
  if (trial_->watch().is_spared(known.manifest.topic)) return;
  // The store counts as one more replica, with the id -1.
  trial_->watch()
      .ledger(id->second, known.manifest.topic.view())
      .holds(base::kNoBroker, held, dense);
}

// --- The replicas -------------------------------------------------------------------------------

void TierWatch::look() {
  next_look_ = trial_->world().after(kTierLookEvery, [this] { look(); });
  if (!noted_.empty()) trial_->mark("deletion noted in the store");
  const auto image = trial_->servers().newest_image();
  for (const auto& [id, copies] : trial_->watch().all_copies()) {
    if (!is_tiered_in(*image, *copies.begin()->second) || image->partition(id) == nullptr) continue;
    if (!starts_.contains(id)) partitions_.emplace(prefix_of(id), id);
    base::Offset& start = starts_.try_emplace(id, 0).first->second;
    for (const auto& [server, copy] : copies) {
      start = std::max(start, copy->log()->log_start_offset());
    }
    const base::Offset stored = copied(id);
    if (stored > base::Offset(0) && !manifests_.at(prefix_of(id)).manifest.pages.empty()) {
      trial_->mark("manifest with pages");
    }
    if (stored >= base::Offset(0) && start > stored) trial_->mark("log start passed the manifest");
    for (const auto& [server, copy] : copies) {
      const base::Offset local = copy->log()->local_log_start_offset();
      if (local <= start) continue;
      if (local <= stored && !is_keyed(copy->topic().view())) continue;
      // The manifest is cut first, and the replicas truncate later.
      const auto cut = cuts_.find(prefix_of(id));
      if (cut != cuts_.end() && local <= cut->second.upto) continue;
      trial_->problems().add(fmt::format(
          "{}: broker {} has deleted its records below {}, and the store holds them up to {}",
          name_of_copy(*copy), server + 1, local.value(), stored.value()));
    }
  }
}

std::string TierWatch::behind() const {
  const auto image = trial_->servers().newest_image();
  for (const auto& [id, copies] : trial_->watch().all_copies()) {
    for (const auto& [server, copy] : copies) {
      if (!is_tiered_in(*image, *copy)) continue;
      const storage::Log& log = *copy->log();
      const auto known = manifests_.find(prefix_of(id));
      if (known != manifests_.end() && known->second.skips_cut_tail) {
        return "the manifest of " + name_of_copy(*copy) + " still has a gap where its tail was cut";
      }
      if (copied(id) < log.high_watermark()) {
        return fmt::format("{} is committed up to {}, and copied up to {}", name_of_copy(*copy),
                           log.high_watermark().value(), copied(id).value());
      }
      const auto files = trial_->servers().machine(server).files(log.path());
      const auto segments = std::ranges::count_if(
          files, [](const std::string& path) { return path.ends_with(".log"); });
      if (segments <= kLocalSegmentsMax || is_keyed(copy->topic().view())) continue;
      return fmt::format("broker {} keeps {} segments of {}", server + 1, segments,
                         name_of_copy(*copy));
    }
  }
  return {};
}

// A leader keeps an orphan whose records it lacks, since that may be their last copy.
bool TierWatch::is_of_lost_tail(const base::TopicIdPartition& id, const std::string& key) const {
  const auto object = tier::parse_object_key(key);
  if (!object) return false;
  tier::ObjectId last = *object;
  const auto batches =
      bucket_->objects().find(tier::object_key(folder_of_key(key), last, tier::kBatchesSuffix));
  if (batches == bucket_->objects().end()) return false;
  record::BatchIterator iterator(batches->second.bytes);
  while (const auto batch = iterator.next().value_or(std::nullopt)) {
    last.base = batch->header().next_offset() - 1;
  }
  const ReplicaWatch::Copies copies = trial_->watch().all_copies()[id];
  return std::ranges::any_of(copies, [&](const auto& one) {
    const broker::Partition& copy = *one.second;
    if (!copy.is_leader() || !trial_->watch().is_spared(copy.topic())) return false;
    const auto& entries = copy.log()->epochs().entries();
    const std::vector<logstate::EpochEntry> epochs(entries.begin(), entries.end());
    return tier::is_last_copy(last, epochs, copy.log()->end_offset());
  });
}

std::string TierWatch::orphan() const {
  const auto image = trial_->servers().newest_image();
  const std::string cluster = tier::cluster_prefix(trial_->servers().cluster_id());
  for (const auto& [key, object] : bucket_->objects()) {
    const std::string prefix = folder_of_key(key);
    if (!prefix.starts_with(cluster) || !tier::parse_object_key(key)) continue;
    const auto id = partitions_.find(prefix);
    if (id == partitions_.end() || image->partition(id->second) == nullptr) {
      return key + " belongs to a deleted topic, or to a fork that failed";
    }
    const auto known = manifests_.find(prefix);
    if (known == manifests_.end()) return key;
    if (!known->second.needs.contains(key) && !is_of_lost_tail(id->second, key)) return key;
  }
  return {};
}

std::string TierWatch::hidden_lag() const {
  for (const auto& [id, copies] : trial_->watch().all_copies()) {
    for (const auto& [server, copy] : copies) {
      if (!copy->is_leader() || copy->remote_log() == nullptr) continue;
      const tiering::Status status = broker::find_tiered_log(*copy)->status();
      if (copied(id) >= status.stable_end || status.log_start >= status.stable_end) continue;
      if (status.copied_upto < status.stable_end && status.uncopied_bytes > 0) continue;
      return fmt::format("{} is copied up to {} of {}, and broker {} says {} with {} bytes left",
                         name_of_copy(*copy), copied(id).value(), status.stable_end.value(),
                         server + 1, status.copied_upto.value(), status.uncopied_bytes);
    }
  }
  return {};
}

}  // namespace moldau::sim
