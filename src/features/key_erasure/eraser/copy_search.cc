#include "eraser/copy_search.h"

#include <algorithm>
#include <functional>
#include <set>
#include <string>
#include <string_view>

#include <fmt/core.h>

#include "base/planted.h"
#include "base/text.h"
#include "eraser/key_search.h"

namespace moldau::eraser {
namespace {

using Suspect = wire::CompactLogsResponse::Suspect;
using Names = std::set<std::string, std::less<>>;

constexpr std::size_t kSampledRecordsMax = 250'000;
constexpr std::size_t kKeysOfCopyNamedMax = 10;
constexpr std::string_view kLetterTopicHeader = "__dlq.errors.topic";

std::size_t hash_of_record(const record::RecordView& record) {
  return std::hash<std::string_view>()(base::as_text(record.key.value_or(base::Bytes()))) ^
         static_cast<std::size_t>(record.timestamp.value());
}

// What a read of one topic has found. Keys are told by their labels.
struct CopyReading {
  void visit(const client::ConsumedBatch& batch, const record::RecordView& record, const Key* key) {
    const bool has_value = key != nullptr && record.value.has_value();
    if (suspect == nullptr) {
      if (has_value) found.insert(key->label);
      return;
    }
    if (has_value && suspect->takes_letters && is_letter(record)) found.insert(key->label);
    if (batch.header().partition_leader_epoch >= suspect->fork_epoch) return;
    if (has_value) inherited.insert(key->label);
    if (const auto same = sample->agrees(batch.partition().partition, record)) {
      (*same ? agrees : differs) = true;
    }
  }
  [[nodiscard]] bool is_letter(const record::RecordView& record) const {
    for (const record::HeaderView& header : record.headers()) {
      if (header.key != kLetterTopicHeader || !header.value) continue;
      if (origins->contains(base::as_text(*header.value))) return true;
    }
    return false;
  }

  const Suspect* suspect = nullptr;  // null for a known copy
  const Names* origins = nullptr;    // whose dead letters count
  const RecordSample* sample = nullptr;
  std::set<std::string> found = {};
  std::set<std::string> inherited = {};  // from a source that is not known
  // A fork of a fork may do both.
  bool agrees = false;
  bool differs = false;
};

class CopySearcher {
 public:
  CopySearcher(client::Cluster& cluster, CopySearch search, Receipt& receipt)
      : cluster_(&cluster), search_(std::move(search)), receipt_(&receipt) {}

  rt::Task<> run();

 private:
  enum class Seen : std::uint8_t { kNoValue, kValue, kUnread };
  rt::Task<Seen> read(std::string name, std::string ban, const Suspect* suspect);
  void add_remaining(std::string reason) {
    receipt_->remaining.push_back(
        {.place = std::string(erasure::kInTopic), .reason = std::move(reason), .lasting = true});
  }

  client::Cluster* cluster_;
  CopySearch search_;
  Receipt* receipt_;
  Names origins_;
};

rt::Task<CopySearcher::Seen> CopySearcher::read(std::string name, std::string ban,
                                                const Suspect* suspect) {
  std::vector<Key> keys = search_.order->keys;
  CopyReading reading{.suspect = suspect, .origins = &origins_, .sample = search_.sample};
  const auto ends = co_await search_keys(cluster_, base::TopicName(name), {}, &keys,
                                         std::bind_front(&CopyReading::visit, &reading));
  // A broker whose metadata is behind has named it.
  if (!ends && ends.error().code == wire::ErrorCode::kUnknownTopicOrPartition) {
    co_return Seen::kNoValue;
  }
  const std::string_view erased = search_.order->topic.view();
  if (!ends) {
    add_remaining(fmt::format("{} {} records of {}, and cannot be read: {}", name,
                              suspect == nullptr ? "has" : "may have", erased,
                              ends.error().message));
    co_return Seen::kUnread;
  }
  const bool is_guess = reading.found.empty() && !reading.agrees && suspect != nullptr;
  if (reading.agrees || !reading.differs) reading.found.merge(reading.inherited);
  if (reading.found.empty()) co_return Seen::kNoValue;
  const std::string remedy =
      ban.empty() ? fmt::format("Run `moldau topic erase {}` with these keys, or delete it", name)
                  : fmt::format("Delete it if you can, since {}", ban);
  add_remaining(
      fmt::format("{} {} {}, and has a value of {}. {}", name,
                  is_guess ? "is a fork of an unknown source, perhaps of" : "has records of",
                  erased, base::join_some(reading.found, kKeysOfCopyNamedMax), remedy));
  co_return Seen::kValue;
}

rt::Task<> CopySearcher::run() {
  origins_.insert(search_.order->topic.value());
  for (const auto& copy : receipt_->copies) {
    if (copy.kind != erasure::kInTopic) continue;
    origins_.insert(copy.name);
    if (co_await read(copy.name, copy.ban, nullptr) == Seen::kNoValue) {
      receipt_->clean_copies.insert(copy.name);
    }
  }
  for (const Suspect& suspect : search_.suspects) {
    const std::string& name = suspect.name.value();
    if (origins_.contains(name) || co_await read(name, suspect.ban, &suspect) != Seen::kValue) {
      continue;
    }
    origins_.insert(name);
    receipt_->copies.push_back(
        {.kind = std::string(erasure::kInTopic), .name = name, .ban = suspect.ban});
  }
}

}  // namespace

RecordSample::RecordSample(std::size_t partitions)
    : each_max_(partitions == 0 ? 0 : std::max<std::size_t>(kSampledRecordsMax / partitions, 1)) {}

void RecordSample::add(base::PartitionIndex partition, const record::RecordView& record) {
  if (each_max_ == 0) return;
  auto& hashes = hashes_[partition];
  if (hashes.size() < each_max_) hashes.emplace(record.offset, hash_of_record(record));
}

std::optional<bool> RecordSample::agrees(base::PartitionIndex partition,
                                         const record::RecordView& record) const {
  const auto hashes = hashes_.find(partition);
  if (hashes == hashes_.end()) return std::nullopt;
  const auto hash = hashes->second.find(record.offset);
  if (hash == hashes->second.end()) return std::nullopt;
  return hash->second == hash_of_record(record);
}

rt::Task<> search_copies(client::Cluster* cluster, CopySearch search, Receipt* receipt) {
  if (base::planted(base::PlantedBug::kForksNotSearched)) co_return;
  CopySearcher searcher(*cluster, std::move(search), *receipt);
  co_await searcher.run();
}

}  // namespace moldau::eraser
