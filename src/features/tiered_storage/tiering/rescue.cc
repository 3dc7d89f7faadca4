#include "tiering/rescue.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "base/result.h"
#include "config/protection.h"
#include "config/residency.h"
#include "record/control.h"
#include "rt/scope.h"
#include "tier/names.h"
#include "tiering/tiered_log.h"

namespace moldau::tiering {
namespace {

constexpr std::size_t kRescuesAtOnce = 8;
// Leaves room for the suffix in a topic's name.
constexpr std::size_t kRescuedStemMax = 200;
constexpr std::uint64_t kRescueNumbers = 1'000'000;
// Each costs a request. An orphan that only a further one has is set aside once more.
constexpr std::size_t kRescuesComparedMax = 256;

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
  objects::Page all = CO_TRY(co_await list_all(copies->store, copies->to, false, copies->limit));
  for (objects::Entry& entry : all.entries) copies->present.insert(std::move(entry.key));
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

std::string rescued_stem(const base::TopicName& topic, base::PartitionIndex partition) {
  return topic.value().substr(0, kRescuedStemMax) + ".rescued-" +
         std::to_string(partition.value()) + "-";
}

void describe_as_rescued(tier::Manifest& manifest, base::PartitionIndex partition,
                         std::uint64_t number) {
  manifest.topic = base::TopicName(rescued_stem(manifest.topic, partition) +
                                   std::to_string(number % kRescueNumbers));
  manifest.partitions = 1;
  use_rescue_settings(manifest);
  manifest.leader_epoch = std::max(manifest.highest_epoch(), base::LeaderEpoch(0));
}

std::string rescue_prefix(std::string_view cluster_id, std::uint64_t nonce, std::uint64_t offset) {
  const base::TopicId topic(base::Uuid{.msb = nonce, .lsb = ~offset});
  return tier::partition_prefix(tier::rescue_folder(cluster_id), {topic, base::PartitionIndex(0)});
}

// The prefixes of the rescued topics that begin at or before the offset, by how far before.
using NearRescues = std::multimap<std::uint64_t, std::string>;

rt::Task<Result<NearRescues>> rescues_near(const OrphanRescue::Terms* terms, std::uint64_t offset) {
  NearRescues near;
  objects::ListRequest request{
      .prefix = tier::cluster_prefix(tier::rescue_folder(terms->cluster_id)), .shallow = true};
  do {
    objects::Page page = CO_TRY(co_await terms->store->list(request, terms->limit));
    for (std::string& folder : page.folders) {
      folder.pop_back();
      const auto id = base::Uuid::parse(folder.substr(request.prefix.size()));
      if (!id || ~id->lsb > offset) continue;
      near.emplace(offset - ~id->lsb, rescue_prefix(terms->cluster_id, id->msb, ~id->lsb));
      if (near.size() > kRescuesComparedMax) near.erase(std::prev(near.end()));
    }
    request.from = std::move(page.next);
  } while (!request.from.empty());
  co_return near;
}

// Up to where a rescued topic has the orphan's batches from `from` on. An upload that was not
// committed is repeated by the next leader, whose object may have been set aside since.
rt::Task<Result<base::Offset>> rescued_upto(const OrphanRescue::Terms* terms, const Orphan* orphan,
                                            base::Offset from) {
  const std::string stem = rescued_stem(terms->source->topic, terms->partition);
  const NearRescues near =
      CO_TRY(co_await rescues_near(terms, static_cast<std::uint64_t>(from.value())));
  // Such a transaction counts as aborted there, and an orphan may have its commit.
  const auto is_torn = [orphan](const tier::OpenTxn& txn) {
    return txn.first_offset < orphan->end();
  };
  for (const auto& [distance, prefix] : near) {
    const Archive archive(*terms->loop, *terms->store, prefix, terms->limit);
    auto stored = co_await archive.load();
    if (!stored && is_loss(stored.error())) continue;
    const tier::Manifest made = CO_TRY(std::move(stored)).manifest;
    if (!made.topic.view().starts_with(stem) || made.state == tier::State::kDeleted ||
        std::ranges::any_of(made.open, is_torn)) {
      continue;
    }
    if (CO_TRY(co_await has_copies(&archive, &made, orphan, from))) co_return made.end;
  }
  co_return from;
}

// The first offset of the open transaction that the batch aborts.
std::optional<base::Offset> aborted_by(const record::BatchView& batch,
                                       const logstate::ProducerState& producers) {
  const record::BatchHeader& header = batch.header();
  if (header.magic != record::kMagic2 || !header.attributes.control()) return std::nullopt;
  const auto marker = record::read_end_txn(header, batch.body()).value_or(std::nullopt);
  const logstate::ProducerEntry* producer = producers.find(header.producer_id);
  if (!marker || marker->committed || producer == nullptr) return std::nullopt;
  return producer->current_txn_first_offset;
}

// Whether the orphan's batches from that offset on can be of the same log as the manifest's.
bool goes_on_with(const tier::Manifest& manifest, const Orphan& orphan, base::Offset from) {
  const auto first = std::ranges::upper_bound(
      orphan.batches, from, {}, [](const auto& batch) { return batch.header().next_offset(); });
  ASSERT(first != orphan.batches.end());
  const bool skips =
      first != orphan.batches.begin() && (first - 1)->header().next_offset() > manifest.end;
  if (skips) return false;
  return manifest.state == tier::State::kLive && first->header().base_offset >= manifest.end &&
         (manifest.epochs.empty() ||
          first->header().partition_leader_epoch >= manifest.epochs.back().epoch);
}

// Two histories do not meet again, so a log with the last batch has had the others too.
rt::Task<Result<bool>> has_last_batch_of(storage::Log* log, const Orphan* orphan) {
  const record::BatchHeader last = orphan->batches.back().header();
  if (last.base_offset < log->local_log_start_offset() || last.next_offset() > log->end_offset()) {
    co_return false;
  }
  const storage::TierAccess access(*log);
  const storage::ReadResult part = CO_TRY(of_log(
      co_await access.read({.from = last.base_offset, .upto = log->end_offset(), .bytes_max = 1})));
  const auto own = record::BatchView::parse(part.batches.flatten());
  co_return own.has_value() && own->header().crc == last.crc;
}

}  // namespace

void use_rescue_settings(tier::Manifest& manifest) {
  std::erase_if(manifest.settings, [](const auto& setting) {
    return setting.first != config::kResidencyKey && setting.first != "max.message.bytes" &&
           setting.first != config::kHoldsKey && setting.first != config::kMinRetentionKey &&
           !setting.first.starts_with(config::kSourceRulePrefix);
  });
  manifest.settings.emplace_back("cleanup.policy", "delete");
  manifest.settings.emplace_back("retention.bytes", "-1");
  manifest.settings.emplace_back("retention.ms", "-1");
}

bool is_rescued_from(const base::TopicName& rescued, const base::TopicName& topic) {
  return rescued.view().substr(0, rescued.view().rfind('.')) ==
         topic.view().substr(0, kRescuedStemMax);
}

rt::Task<Result<base::TopicName>> rescue(Tier* tier, base::TopicIdPartition id,
                                         tier::Manifest manifest, base::Offset from,
                                         rt::StopToken token) {
  const objects::Limit limit{.token = token};
  const Archive source = tier->archive(id, limit);
  const auto offset = static_cast<std::uint64_t>(from.value());
  const Archive target(tier->loop(), tier->store(),
                       rescue_prefix(tier->cluster_id(), manifest.nonce, offset), limit);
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

rt::Task<Result<void>> rescue_last_uploads(Tier* tier, base::TopicIdPartition id, storage::Log* log,
                                           tier::Manifest manifest, rt::StopToken token) {
  const Archive archive = tier->archive(id, {.token = token});
  OrphanRescue uploads({.loop = &tier->loop(),
                        .store = &tier->store(),
                        .limit = {.token = token},
                        .cluster_id = tier->cluster_id(),
                        .partition = id.partition,
                        .source = &manifest});
  const std::vector<std::string> keys = CO_TRY(co_await archive.list_orphans(manifest));
  for (const tier::ObjectId& object : segments_among(keys)) {
    const Orphan orphan = CO_TRY(co_await read_orphan(&archive, object));
    if (orphan.batches.empty() || orphan.end() <= manifest.end) continue;
    if (CO_TRY(co_await has_last_batch_of(log, &orphan))) continue;
    CO_TRY(co_await uploads.add(&orphan, manifest.end));
    LOG_ERROR(tier->loop().log(), "tier",
              "the store's records of {topic}-{partition} from offset {offset} to {end} are set "
              "aside: no manifest names them, and its leader lacks them. `moldau tier restore "
              "--from {folder}` brings them back",
              manifest.topic, id.partition, std::max(object.base, manifest.end), orphan.end(),
              tier::rescue_folder(tier->cluster_id()));
  }
  co_return Result<void>();
}

// An upload may lack its index, so the markers say what was aborted.
rt::Task<Result<void>> OrphanRescue::append(Range* range, const Orphan* orphan,
                                            base::Offset from) const {
  tier::Manifest& manifest = range->stored.manifest;
  logstate::ProducerState producers = CO_TRY(co_await range->archive.last_producers(&manifest));
  const tier::ObjectId id = range->archive.new_id(manifest.end, orphan->id.writer);
  tier::SegmentBuilder builder(manifest, producers, {}, tier::kChunkBytes);
  std::vector<logstate::AbortedTxn> aborted;
  for (const record::BatchView& batch : orphan->batches) {
    if (batch.header().next_offset() <= from) continue;
    if (const auto first = aborted_by(batch, producers)) {
      aborted.push_back({.producer_id = batch.header().producer_id,
                         .first_offset = *first,
                         .last_offset = batch.header().base_offset,
                         .last_stable_offset = manifest.start});
    }
    if (const auto added = builder.add(batch.bytes()); !added) co_return refusal(added.error());
  }
  manifest.synced = terms_.loop->wall_now();
  CO_TRY(co_await range->archive.write_segment(
      builder.finish(id, std::move(aborted), manifest.synced)));
  manifest.leader_epoch = manifest.highest_epoch();
  CO_TRY(co_await range->archive.seal_pages(&manifest, manifest.leader_epoch));
  range->stored = CO_TRY(co_await range->archive.commit(range->stored));
  co_return Result<void>();
}

// A topic ends where a batch is missing. That may have been an abort, and the producer's next
// commit would then cover the aborted records too.
rt::Task<Result<void>> OrphanRescue::add(const Orphan* orphan, base::Offset from) {
  std::vector<Orphan> parts{{.id = orphan->id}};
  for (std::size_t i = 0; i < orphan->batches.size(); ++i) {
    if (std::ranges::binary_search(orphan->breaks, i)) {
      parts.push_back({.id = orphan->id});
      parts.back().id.base = orphan->batches[i].header().base_offset;
    }
    parts.back().batches.push_back(orphan->batches[i]);
  }
  for (const Orphan& part : parts) {
    const base::Offset first = std::max(from, part.id.base);
    if (first < part.end()) CO_TRY(co_await add_unbroken(&part, first));
  }
  co_return Result<void>();
}

rt::Task<Result<void>> OrphanRescue::add_unbroken(const Orphan* orphan, base::Offset from) {
  std::erase_if(ranges_,
                [orphan](const Range& one) { return one.stored.manifest.end < orphan->id.base; });
  for (const Range& range : ranges_) {
    const auto lacking =
        CO_TRY(co_await first_lacking(&range.archive, &range.stored.manifest, orphan, from));
    if (!lacking) co_return Result<void>();
    from = *lacking;
  }
  for (Range& range : ranges_) {
    if (goes_on_with(range.stored.manifest, *orphan, from)) {
      co_return co_await append(&range, orphan, from);
    }
  }
  const auto offset = static_cast<std::uint64_t>(from.value());
  const Archive archive(*terms_.loop, *terms_.store,
                        rescue_prefix(terms_.cluster_id, orphan->id.nonce, offset), terms_.limit);
  Stored stored = CO_TRY(co_await archive.load());
  if (!stored.version) {
    const base::Offset upto = CO_TRY(co_await rescued_upto(&terms_, orphan, from));
    if (upto >= orphan->end()) co_return Result<void>();
    if (upto > from) co_return co_await add_unbroken(orphan, upto);
  }
  Range& range = ranges_.emplace_back(archive, std::move(stored));
  if (range.stored.version) co_return Result<void>();
  range.stored.manifest = {.topic = terms_.source->topic,
                           .settings = terms_.source->settings,
                           .start = from,
                           .end = from};
  describe_as_rescued(range.stored.manifest, terms_.partition, orphan->id.nonce + offset);
  co_return co_await append(&range, orphan, from);
}

}  // namespace moldau::tiering
