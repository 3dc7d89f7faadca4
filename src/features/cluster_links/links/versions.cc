// Scans a merged table's log for versions, and judges imports by them.
#include "links/versions.h"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include "base/planted.h"
#include "base/result.h"
#include "record/builder.h"
#include "record/filter.h"
#include "record/outline_reader.h"
#include "record/piecewise_reader.h"
#include "record/reader.h"

namespace moldau::links {
namespace {

// A batch of losers ends when it has so much.
constexpr std::size_t kLoserBatchBytes = std::size_t{512} << 10;

class FromOffset final : public record::RecordChoice {
 public:
  explicit FromOffset(base::Offset from) : from_(from) {}
  bool keep(const record::RecordView& record) override { return record.offset >= from_; }

 private:
  base::Offset from_;
};

// Appends what the choice keeps of the batch, if anything, and moves `offset` behind it.
std::expected<void, std::string> add_chosen(const record::BatchView& batch,
                                            record::RecordChoice& choice,
                                            const ImportParameters& terms, base::Offset& offset,
                                            Judged& judged, record::CodecContexts& contexts) {
  auto kept =
      record::filter_batch(batch, choice, {.delete_horizon = terms.delete_horizon}, contexts);
  if (!kept) return unreadable_batch(batch);
  std::optional<record::StoredBatch>& rest = kept->batch;
  if (!rest) return {};
  // A whole batch stays as its producer has compressed it.
  const bool whole = kept->records_kept == kept->records_read;
  judged.winners.push_back(as_import(whole ? batch.stored() : std::move(*rest),
                                     origin_of(batch.header(), terms.peer_origin), offset));
  offset = judged.winners.back().header.next_offset();
  return {};
}

class LoserBatches {
 public:
  LoserBatches(const ImportParameters& terms, record::CodecContexts& contexts)
      : terms_(&terms), contexts_(&contexts) {}

  // `lost`: offsets, in order.
  std::expected<void, std::string> add(const record::BatchView& batch,
                                       const std::vector<base::Offset>& lost) {
    auto reader = record::PiecewiseReader::open(batch, *contexts_);
    if (!reader) return unreadable_batch(batch);
    auto wanted = lost.begin();
    for (record::RecordView record; wanted != lost.end();) {
      if (!reader->next(record).value_or(false)) return unreadable_batch(batch);
      if (record.offset != *wanted) continue;
      ++wanted;
      const std::string offset = std::to_string(record.offset.value());
      std::vector<record::NewHeader> headers;
      for (const record::HeaderView& own : record.headers())
        headers.push_back({own.key, own.value});
      headers.push_back({"moldau.origin", base::as_bytes(terms_->peer_cluster_id)});
      headers.push_back({"moldau.origin.offset", base::as_bytes(offset)});
      if (!builder_.add({record.timestamp, record.key, record.value, headers})) {
        return unreadable_batch(batch);
      }
      if (builder_.size() >= kLoserBatchBytes) seal();
    }
    return {};
  }

  std::vector<record::StoredBatch> finish() {
    if (builder_.count() > 0) seal();
    return std::move(sealed_);
  }

 private:
  void seal() {
    auto batch = builder_.finish(*contexts_);
    ASSERT(batch.has_value());  // Only compression can fail.
    sealed_.push_back(std::move(*batch));
    builder_ = record::BatchBuilder({});
  }

  const ImportParameters* terms_;
  record::CodecContexts* contexts_;
  record::BatchBuilder builder_{{}};
  std::vector<record::StoredBatch> sealed_;
};

}  // namespace

Version version_of(const record::BatchHeader& header, base::ProducerId holder) {
  const record::Origin origin = origin_of(header, holder);
  const bool timed = header.attributes.timestamp_type() == record::TimestampType::kLogAppendTime;
  return {.time = timed ? std::max(header.max_timestamp, base::Timestamp(0)) : base::Timestamp(0),
          .origin = origin.id,
          .end = origin.end};
}

std::expected<Judged, std::string> take_all(const Batches& batches, const ImportParameters& terms,
                                            std::map<base::ProducerId, base::Offset> reached,
                                            record::CodecContexts& contexts) {
  Judged judged;
  base::Offset offset = terms.offset;
  const auto add = [&](record::StoredBatch batch, const record::Origin& origin) {
    judged.winners.push_back(as_import(std::move(batch), origin, offset));
    offset = judged.winners.back().header.next_offset();
  };
  for (const record::BatchView& batch : batches) {
    const record::Origin origin = origin_of(batch.header(), terms.peer_origin);
    base::Offset& highest = reached[origin.id];
    const bool late = origin.end <= highest;
    highest = std::max(highest, origin.end);
    const auto add_empty = [&] {
      record::StoredBatch empty = record::empty_batch(batch.header());
      empty.header.last_offset_delta = 0;
      add(std::move(empty), {origin.id, highest});
    };
    if (late) add_empty();
    if (batch.header().base_offset < terms.from) {
      FromOffset choice(terms.from);
      TRY(add_chosen(batch, choice, terms, offset, judged, contexts));
    } else {
      add(batch.stored(), origin);
    }
    if (late) add_empty();
  }
  return judged;
}

// All records of a batch are judged against what was there before it, so a key may come twice.
class VersionWindow::Choice final : public record::RecordChoice {
 public:
  // Without `past` it looks for no conflicts.
  Choice(const VersionWindow& window, Version version, base::Offset from, const CompactedPast* past)
      : window_(&window), version_(version), from_(from), past_(past) {}

  bool keep(const record::RecordView& record) override {
    if (record.offset < from_) return false;
    const base::Hash128 key = window_->key_of(record, version_);
    if (window_->find(key) < version_) {
      won.push_back(key);
      return true;
    }
    if (past_ != nullptr && window_->is_conflict(key, version_, *past_))
      lost.push_back(record.offset);
    return false;
  }

  std::vector<base::Hash128> won;
  std::vector<base::Offset> lost;

 private:
  const VersionWindow* window_;
  Version version_;
  base::Offset from_;
  const CompactedPast* past_;
};

base::Hash128 VersionWindow::key_of(const record::RecordView& record,
                                    const Version& version) const {
  if (record.key) return base::sip_hash(secret_, *record.key);
  const std::array parts = {version.time.value(), version.origin.value(), version.end.value()};
  return base::sip_hash(secret_, std::as_bytes(std::span(parts)));
}

Version VersionWindow::find(const base::Hash128& key) const {
  const auto known = versions_.find(key);
  return known == versions_.end() ? Version() : known->second;
}

base::Hash128 VersionWindow::place_of(const base::Hash128& key, const Version& version) const {
  const std::int64_t end = version.origin == own_origin_ ? 0 : version.end.value();
  const std::array<std::uint64_t, 4> parts = {key.low, key.high,
                                              static_cast<std::uint64_t>(version.origin.value()),
                                              static_cast<std::uint64_t>(end)};
  return base::sip_hash(secret_, std::as_bytes(std::span(parts)));
}

void VersionWindow::overwrite(const base::Hash128& key, const Version& version) {
  if (narrowed_ && !versions_.contains(key)) return;
  const Version former = std::exchange(versions_[key], version);
  if (!keeps_history_ || former == Version()) return;
  const base::Hash128 place = place_of(key, former);
  if (!narrowed_ || versions_.contains(place)) versions_[place] = former;
}

bool VersionWindow::is_conflict(const base::Hash128& key, const Version& loser,
                                const CompactedPast& past) const {
  const Version current = find(key);
  if (current == loser || find(place_of(key, loser)) == loser) return false;
  const Version own =
      current.origin == own_origin_ ? current : find(place_of(key, {.origin = own_origin_}));
  if (own < loser) return current.origin != loser.origin && loser.time > past.until;
  return loser.end > past.peer_end || own.end <= past.imported_at;
}

template <class Visit>
std::expected<void, std::string> VersionWindow::for_each_key(const record::BatchView& batch,
                                                             const Version& version, Visit visit) {
  auto reader = record::OutlineReader::open(batch, contexts_, record::OutlineReader::Keys::kWanted);
  if (!reader) return unreadable_batch(batch);
  for (record::RecordView record;;) {
    const auto more = reader->next(record);
    if (!more) return unreadable_batch(batch);
    if (!*more) return {};
    visit(key_of(record, version));
  }
}

void VersionWindow::begin(base::Timestamp time, base::Offset first) {
  forget();
  valid_ = true;
  from_ = time;
  scanned_to_ = first;
}

void VersionWindow::forget() {
  valid_ = false;
  narrowed_ = false;
  versions_ = decltype(versions_)();
}

void VersionWindow::keep_history() {
  if (!std::exchange(keeps_history_, true)) forget();
}

std::expected<void, std::string> VersionWindow::narrow_to(const Batches& imports,
                                                          base::ProducerId peer_origin) {
  decltype(versions_) wanted;
  const auto keep = [&](const base::Hash128& place) { wanted[place] = find(place); };
  for (const record::BatchView& batch : imports) {
    const Version version = version_of(batch.header(), peer_origin);
    TRY(for_each_key(batch, version, [&](const base::Hash128& key) {
      keep(key);
      if (!keeps_history_) return;
      keep(place_of(key, version));
      keep(place_of(key, {.origin = own_origin_}));
    }));
  }
  versions_ = std::move(wanted);
  narrowed_ = true;
  return {};
}

std::expected<void, std::string> VersionWindow::scan(const Batches& batches, base::Offset upto,
                                                     base::ProducerId own_origin) {
  own_origin_ = own_origin;
  for (const record::BatchView& batch : batches) {
    const Version version = version_of(batch.header(), own_origin);
    TRY(for_each_key(batch, version, [&](const base::Hash128& key) { overwrite(key, version); }));
  }
  scanned_to_ = upto;
  return {};
}

std::expected<Judged, std::string> VersionWindow::judge(const Batches& imports,
                                                        const ImportParameters& terms,
                                                        const CompactedPast& past) {
  Judged judged;
  LoserBatches losers(terms, contexts_);
  for (const record::BatchView& batch : imports) {
    const Version version = version_of(batch.header(), terms.peer_origin);
    const bool always_wins =
        base::planted(base::PlantedBug::kLastArrivalWins) && version.origin == terms.peer_origin;
    // What the peer only passes on comes from its own region too, and is judged there.
    const bool keeps_losers = terms.keeps_losers && version.origin == terms.peer_origin;
    Choice choice(*this, always_wins ? Version{.time = base::Timestamp(INT64_MAX)} : version,
                  terms.from, keeps_losers ? &past : nullptr);
    TRY(add_chosen(batch, choice, terms, scanned_to_, judged, contexts_));
    for (const base::Hash128& key : choice.won) overwrite(key, version);
    if (!choice.lost.empty()) TRY(losers.add(batch, choice.lost));
  }
  judged.losers = losers.finish();
  return judged;
}

}  // namespace moldau::links
