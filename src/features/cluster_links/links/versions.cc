// Scans a merged table's log for versions, and judges imports by them.
#include "links/versions.h"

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

std::unexpected<std::string> unreadable_batch(const record::BatchView& batch) {
  return std::unexpected("The records of the batch at offset " +
                         std::to_string(batch.header().base_offset.value()) + " cannot be read.");
}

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
                                            base::Offset imported,
                                            record::CodecContexts& contexts) {
  Judged judged;
  base::Offset offset = terms.offset;
  for (const record::BatchView& batch : batches) {
    const record::BatchHeader& header = batch.header();
    if (record::Origin::of(header) || header.next_offset() <= imported) continue;
    if (header.base_offset < terms.from) {
      FromOffset choice(terms.from);
      TRY(add_chosen(batch, choice, terms, offset, judged, contexts));
      continue;
    }
    judged.winners.push_back(
        as_import(batch.stored(), origin_of(header, terms.peer_origin), offset));
    offset = judged.winners.back().header.next_offset();
  }
  return judged;
}

// All records of a batch are judged against what was there before it, so a key may come twice.
class VersionWindow::Choice final : public record::RecordChoice {
 public:
  Choice(const VersionWindow& window, Version version, base::Offset from)
      : window_(&window), version_(version), from_(from) {}

  bool keep(const record::RecordView& record) override {
    if (!record.key || record.offset < from_) return false;
    const base::Hash128 key = base::sip_hash(window_->secret_, *record.key);
    const auto known = window_->versions_.find(key);
    const Version current = known == window_->versions_.end() ? Version() : known->second;
    if (current < version_) {
      won.push_back(key);
      return true;
    }
    if (current.origin != version_.origin) lost.push_back(record.offset);
    return false;
  }

  std::vector<base::Hash128> won;
  std::vector<base::Offset> lost;

 private:
  const VersionWindow* window_;
  Version version_;
  base::Offset from_;
};

template <class Visit>
std::expected<void, std::string> VersionWindow::for_each_key(const record::BatchView& batch,
                                                             Visit visit) {
  auto reader = record::OutlineReader::open(batch, contexts_, record::OutlineReader::Keys::kWanted);
  if (!reader) return unreadable_batch(batch);
  for (record::RecordView record;;) {
    const auto more = reader->next(record);
    if (!more) return unreadable_batch(batch);
    if (!*more) return {};
    if (record.key) visit(base::sip_hash(secret_, *record.key));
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

std::expected<void, std::string> VersionWindow::narrow_to(const Batches& imports) {
  decltype(versions_) wanted;
  for (const record::BatchView& batch : imports) {
    TRY(for_each_key(batch, [&](const base::Hash128& key) {
      const auto known = versions_.find(key);
      wanted[key] = known == versions_.end() ? Version() : known->second;
    }));
  }
  versions_ = std::move(wanted);
  narrowed_ = true;
  return {};
}

std::expected<void, std::string> VersionWindow::scan(const Batches& batches, base::Offset upto,
                                                     base::ProducerId own_origin) {
  for (const record::BatchView& batch : batches) {
    const Version version = version_of(batch.header(), own_origin);
    TRY(for_each_key(batch, [&](const base::Hash128& key) {
      if (!narrowed_ || versions_.contains(key)) versions_[key] = version;
    }));
  }
  scanned_to_ = upto;
  return {};
}

std::expected<Judged, std::string> VersionWindow::judge(const Batches& imports,
                                                        const ImportParameters& terms) {
  Judged judged;
  LoserBatches losers(terms, contexts_);
  for (const record::BatchView& batch : imports) {
    const Version version = version_of(batch.header(), terms.peer_origin);
    const bool always_wins =
        base::planted(base::PlantedBug::kLastArrivalWins) && version.origin == terms.peer_origin;
    Choice choice(*this, always_wins ? Version{.time = base::Timestamp(INT64_MAX)} : version,
                  terms.from);
    TRY(add_chosen(batch, choice, terms, scanned_to_, judged, contexts_));
    for (const base::Hash128& key : choice.won) versions_[key] = version;
    // What the peer only passes on comes from its own region too, and is judged there.
    if (terms.keeps_losers && version.origin == terms.peer_origin && !choice.lost.empty()) {
      TRY(losers.add(batch, choice.lost));
    }
  }
  judged.losers = losers.finish();
  return judged;
}

}  // namespace moldau::links
