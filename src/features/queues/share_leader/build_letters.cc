// The batch of dead letters, with Kafka's headers and texts.
#include <optional>
#include <utility>
#include <vector>

#include "record/builder.h"
#include "record/reader.h"
#include "share_leader/dead_letters.h"

namespace moldau::broker::share_leader {
namespace {

constexpr std::string_view kLetterGroupHeader = "__dlq.errors.group";

bool has_letter_headers(const record::RecordView& record) {
  bool found = false;
  for (const record::HeaderView& header : record.headers()) {
    found = found || header.key == kLetterGroupHeader;
  }
  return found;
}

// Gives the records of ascending offsets. It passes over dead letters, since a group that read its
// own, or those of a group that reads its own, would make letters without end.
class SourceRecords {
 public:
  struct Found {
    bool exists = false;
    // Null also when it cannot be read, which may be why its consumer has rejected it.
    const record::RecordView* copy = nullptr;
  };

  explicit SourceRecords(const LetterOrder& order)
      : batches_(order.source.value_or(base::ByteChain()).flatten()),
        copies_(order.copies),
        has_letters_(order.from_letter_topic),
        unknown_(!order.source) {}

  Found find(base::Offset offset) {
    while (!batch_ || batch_->header().last_offset() < offset) {
      if (unknown_ || !open_next_batch(offset)) return {.exists = unknown_ && !has_letters_};
    }
    const record::BatchHeader& header = batch_->header();
    if (is_magic2() && (offset < header.base_offset || header.attributes.control())) return {};
    while (reader_ && record_.offset < offset) {
      const auto more = reader_->next(record_);
      if (!more) reader_.reset();
      if (more && !*more) record_.offset = header.next_offset();
    }
    if (!reader_) return {.exists = !has_letters_};
    if (record_.offset != offset || (has_letters_ && has_letter_headers(record_))) return {};
    return {.exists = true, .copy = copies_ ? &record_ : nullptr};
  }
  // Of the batch of the last record that was found.
  [[nodiscard]] record::Codec codec() const {
    return batch_ ? batch_->header().attributes.codec() : record::Codec::kNone;
  }

 private:
  [[nodiscard]] bool is_magic2() const { return batch_ && batch_->magic() == record::kMagic2; }

  bool open_next_batch(base::Offset wanted) {
    reader_.reset();
    record_ = {};
    const auto next = batches_.next();
    unknown_ = !next;
    batch_ = next.value_or(std::nullopt);
    if (!batch_) return false;
    const record::BatchHeader& header = batch_->header();
    const bool full =
        is_magic2() && header.record_count == header.next_offset() - header.base_offset;
    const bool needs_records = !full || copies_ || has_letters_;
    if (header.last_offset() < wanted || !needs_records || !batch_->check_crc()) return true;
    if (auto reader = record::RecordReader::open(*batch_, contexts_)) {
      reader_.emplace(std::move(*reader));
    }
    return true;
  }

  record::BatchIterator batches_;
  bool copies_;
  bool has_letters_;
  bool unknown_;  // which offsets have records
  record::CodecContexts contexts_;
  std::optional<record::BatchView> batch_;
  std::optional<record::RecordReader> reader_;
  record::RecordView record_;
};

// False when the batch is full.
bool add_letter(record::BatchBuilder& builder, const LetterOrder& order,
                const share::DeadLetters& range, base::Offset offset,
                const record::RecordView* original) {
  // More than the keys of the headers, their numbers and the message take.
  constexpr std::size_t kLetterOverheadBytes = 320;
  const share::LetterAttempt& attempt = order.attempt;
  const std::size_t bytes = kLetterOverheadBytes + order.topic.value().size() +
                            order.group.value().size() + order.cause.size() +
                            (original == nullptr ? 0 : original->size);
  if (builder.count() > 0 && builder.size() + bytes > order.bytes_max) return false;
  if (builder.count() == attempt.letters_max) return false;
  const std::string partition = std::to_string(order.partition.value());
  const std::string offset_text = std::to_string(offset.value());
  const std::string count = std::to_string(range.count);
  std::string_view cause = range.rejected ? "Offset rejected by client."
                                          : "Offset delivery count exceeded the threshold.";
  if (!order.cause.empty()) cause = order.cause;
  // The letter's own headers come last, where clients look for the header of a name.
  std::vector<record::NewHeader> headers;
  if (original != nullptr) {
    for (const record::HeaderView& header : original->headers()) {
      headers.push_back({header.key, header.value});
    }
  }
  headers.insert(headers.end(), {
                                    {"__dlq.errors.topic", base::as_bytes(order.topic.view())},
                                    {"__dlq.errors.partition", base::as_bytes(partition)},
                                    {"__dlq.errors.offset", base::as_bytes(offset_text)},
                                    {kLetterGroupHeader, base::as_bytes(order.group.view())},
                                    {"__dlq.errors.delivery.count", base::as_bytes(count)},
                                    {"__dlq.errors.message", base::as_bytes(cause)},
                                });
  if (offset == attempt.without_copy) {
    headers.push_back(
        {"__dlq.errors.copy.refused", base::as_bytes(wire::name(attempt.copy_refused_with))});
  }
  record::NewRecord letter{.timestamp = attempt.undated ? base::kNoTimestamp : order.now,
                           .key = {},
                           .value = {},
                           .headers = headers};
  if (original != nullptr) {
    letter.key = original->key;
    letter.value = original->value;
  }
  std::string key;
  if (attempt.keyed && !letter.key) {
    key = order.group.value() + ":" + order.topic.value() + ":" + partition + ":" + offset_text;
    letter.key = base::as_bytes(key);
  }
  // Compaction would take the letter for a tombstone.
  if (attempt.keyed && !letter.value) letter.value = base::as_bytes(std::string_view(""));
  return builder.add(letter).has_value();
}

record::BuilderOptions letter_batch_options(const LetterOrder& order, record::Codec of_copy) {
  constexpr int kGzipLevelBest = 9;
  record::BuilderOptions options;
  options.size_max = record::kBatchBytesMax;
  options.compression.codec = of_copy;
  // Every client reads gzip, and only zstd can do better.
  if (order.attempt.compressed && of_copy != record::Codec::kZstd) {
    options.compression = {.codec = record::Codec::kGzip, .level = kGzipLevelBest};
  }
  return options;
}

}  // namespace

std::expected<LetterBatch, std::string> build_letters(const LetterOrder& order) {
  std::optional<record::BatchBuilder> builder;
  SourceRecords source(order);
  LetterBatch batch;
  for (const share::DeadLetters& range : order.letters) {
    base::Offset offset = range.offsets.first;
    for (; offset < range.offsets.end; offset += 1) {
      auto [exists, copy] = source.find(offset);
      if (!exists) continue;
      if (offset == order.attempt.without_copy) copy = nullptr;
      if (!builder) {
        batch.first = offset;
        builder.emplace(
            letter_batch_options(order, copy == nullptr ? record::Codec::kNone : source.codec()));
      }
      if (!add_letter(*builder, order, range, offset, copy)) break;
      batch.has_copies = batch.has_copies || copy != nullptr;
    }
    if (offset > range.offsets.first) batch.letters.emplace_back(range).offsets.end = offset;
    if (offset < range.offsets.end) break;
  }
  if (!builder) return batch;
  batch.count = builder->count();
  if (batch.count == 0) return std::unexpected("a letter does not fit into a batch");
  record::CodecContexts contexts;
  const auto built = builder->finish(contexts);
  if (!built) return std::unexpected("their batch cannot be built");
  batch.bytes = built->flatten();
  return batch;
}

}  // namespace moldau::broker::share_leader
