// The batch of dead letters, with Kafka's headers and texts.
#include <array>
#include <optional>
#include <utility>

#include "record/builder.h"
#include "record/reader.h"
#include "share_leader/dead_letters.h"

namespace moldau::broker::share_leader {
namespace {

// Gives the records of ascending offsets.
class SourceRecords {
 public:
  explicit SourceRecords(const base::ByteChain& batches) : batches_(batches.flatten()) {}

  // Null when it is gone or cannot be read, which may be why its consumer has rejected it.
  const record::RecordView* find(base::Offset offset) {
    while (!has_record_ || record_.offset < offset) {
      has_record_ = reader_ && reader_->next(record_).value_or(false);
      if (!has_record_ && !open_batch_with(offset)) return nullptr;
    }
    return record_.offset == offset ? &record_ : nullptr;
  }

 private:
  bool open_batch_with(base::Offset offset) {
    reader_.reset();
    for (;;) {
      const std::optional<record::BatchView> batch = batches_.next().value_or(std::nullopt);
      if (!batch) return false;
      if (batch->header().last_offset() < offset || !batch->check_crc()) continue;
      if (auto reader = record::RecordReader::open(*batch, contexts_)) {
        reader_.emplace(std::move(*reader));
        return true;
      }
    }
  }

  record::BatchIterator batches_;
  record::CodecContexts contexts_;
  std::optional<record::RecordReader> reader_;
  record::RecordView record_;
  bool has_record_ = false;
};

// False when the batch is full.
bool add_letter(record::BatchBuilder& builder, const LetterOrder& order,
                const share::DeadLetters& range, base::Offset offset,
                const record::RecordView* original) {
  // More than the keys of the headers, their numbers and the message take.
  constexpr std::size_t kLetterOverheadBytes = 320;
  const std::size_t bytes = kLetterOverheadBytes + order.topic.value().size() +
                            order.group.value().size() + (original == nullptr ? 0 : original->size);
  if (builder.count() > 0 && builder.size() + bytes > order.bytes_max) return false;
  const std::string partition = std::to_string(order.partition.value());
  const std::string offset_text = std::to_string(offset.value());
  const std::string count = std::to_string(range.count);
  const std::string_view cause = range.rejected ? "Offset rejected by client."
                                                : "Offset delivery count exceeded the threshold.";
  const std::array<record::NewHeader, 6> headers{{
      {"__dlq.errors.topic", base::as_bytes(order.topic.view())},
      {"__dlq.errors.partition", base::as_bytes(partition)},
      {"__dlq.errors.offset", base::as_bytes(offset_text)},
      {"__dlq.errors.group", base::as_bytes(order.group.view())},
      {"__dlq.errors.delivery.count", base::as_bytes(count)},
      {"__dlq.errors.message", base::as_bytes(cause)},
  }};
  record::NewRecord letter{.timestamp = order.now, .key = {}, .value = {}, .headers = headers};
  if (original != nullptr) {
    letter.key = original->key;
    letter.value = original->value;
  }
  return builder.add(letter).has_value();
}

}  // namespace

std::expected<LetterBatch, std::string> build_letters(const LetterOrder& order) {
  record::BuilderOptions options;
  options.size_max = record::kBatchBytesMax;
  record::BatchBuilder builder(options);
  SourceRecords source(order.source);
  LetterBatch batch;
  for (const share::DeadLetters& range : order.letters) {
    base::Offset offset = range.offsets.first;
    while (offset < range.offsets.end &&
           add_letter(builder, order, range, offset, source.find(offset))) {
      offset += 1;
    }
    if (offset > range.offsets.first) batch.letters.emplace_back(range).offsets.end = offset;
    if (offset < range.offsets.end) break;
  }
  batch.count = builder.count();
  if (batch.count == 0) return std::unexpected("a letter does not fit into a batch");
  record::CodecContexts contexts;
  const auto built = builder.finish(contexts);
  if (!built) return std::unexpected("their batch cannot be built");
  batch.bytes = built->flatten();
  return batch;
}

}  // namespace moldau::broker::share_leader
