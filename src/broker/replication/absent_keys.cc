#include "replication/absent_keys.h"

#include <algorithm>
#include <tuple>

#include "base/result.h"
#include "base/sip_hash.h"
#include "record/control.h"
#include "record/outline_reader.h"

namespace moldau::broker {
namespace {

constexpr std::uint64_t kHashOfUnreadableKeys = 0;  // also of records without a key
constexpr std::size_t kKeyFilterBits = std::size_t{1} << 22;

// Returns whether every record has a key. The hash needs no secret: whoever can write a key that
// collides can also overwrite the other one.
template <class Use>
record::Result<bool> for_each_keyed(const record::BatchView& batch, record::CodecContexts& contexts,
                                    Use use) {
  TRY(batch.check_crc());
  auto reader = record::OutlineReader::open(batch, contexts, record::OutlineReader::Keys::kWanted);
  if (!reader) return std::unexpected(reader.error());
  bool all_keyed = true;
  record::RecordView one;
  while (TRY(reader->next(one))) {
    if (one.key) use(base::sip_hash_low({}, *one.key), one);
    all_keyed = all_keyed && one.key.has_value();
  }
  return all_keyed;
}

}  // namespace

void AbsentKeys::add(const record::BatchView& own, base::Offset purged_upto) {
  const record::BatchHeader& header = own.header();
  if (header.attributes.control()) return end_transaction(own);
  if (header.record_count == 0) return;
  filter_.resize(kKeyFilterBits);
  const auto owner = header.attributes.transactional() ? header.producer_id : base::kNoProducerId;
  const auto read = for_each_keyed(own, contexts_, [&](std::uint64_t key, const auto& one) {
    filter_[key % kKeyFilterBits] = true;
    // A purged tombstone needs no successor, and explains the values before it.
    keys_[owner][key] = one.offset;
    if (!one.value && one.offset < purged_upto) keys_[owner].erase(key);
  });
  // Compaction keeps a record without a key, so only an abort explains its absence.
  if (!read.value_or(false)) keys_[owner][kHashOfUnreadableKeys] = header.last_offset();
}

void AbsentKeys::explain_by(const record::BatchView& theirs) {
  if (theirs.header().attributes.control()) return end_transaction(theirs);
  // What cannot be read explains nothing.
  std::ignore = for_each_keyed(theirs, contexts_, [&](std::uint64_t key, const auto& one) {
    if (filter_.empty() || !filter_[key % kKeyFilterBits]) return;
    for (auto& [owner, offsets] : keys_) {
      const auto found = offsets.find(key);
      if (found != offsets.end() && found->second < one.offset) offsets.erase(found);
    }
  });
}

void AbsentKeys::end_transaction(const record::BatchView& control) {
  const record::BatchHeader& header = control.header();
  const auto open = keys_.find(header.producer_id);
  if (!header.has_producer_id() || open == keys_.end()) return;
  const auto marker = record::read_end_txn(header, control.body()).value_or(std::nullopt);
  const bool is_earlier =
      !open->second.empty() && header.base_offset < open->second.begin()->second;
  if (is_earlier) return;
  if (!marker || marker->committed) {
    Offsets& ended = keys_[base::kNoProducerId];
    for (const auto& [key, offset] : open->second) ended[key] = std::max(ended[key], offset);
  }
  keys_.erase(open);
}

std::size_t AbsentKeys::size() const {
  std::size_t count = 0;
  for (const auto& [owner, offsets] : keys_) count += offsets.size();
  return count;
}

bool AbsentKeys::awaits_marker() const { return keys_.size() > keys_.count(base::kNoProducerId); }

base::Offset AbsentKeys::last_offset() const {
  base::Offset last = base::kNoOffset;
  for (const auto& [owner, offsets] : keys_) {
    for (const auto& [key, offset] : offsets) last = std::max(last, offset);
  }
  return last;
}

}  // namespace moldau::broker
