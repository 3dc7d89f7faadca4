#include "node/foreign_transactions.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>

#include "base/result.h"
#include "coord/open_transactions.h"
#include "record/reader.h"
#include "replication/topic_lookup.h"
#include "storage/closed_log.h"

namespace moldau::broker {
namespace {

constexpr std::size_t kTransactionsNamedMax = 5;

using Read = std::expected<void, std::string>;

// Of the records below `from`, which came before, nothing is read.
Read replay(const record::BatchView& batch, base::Offset from, record::CodecContexts& contexts,
            coord::OpenTransactions& open) {
  auto reader = record::RecordReader::open(batch, contexts);
  if (!reader) return std::unexpected(reader.error().message);
  record::RecordView record;
  for (;;) {
    const auto more = reader->next(record);
    if (!more) return std::unexpected(more.error().message);
    if (!*more) return {};
    if (record.offset < from) continue;
    if (!record.key) return std::unexpected(std::string("a record has no key"));
    std::optional<base::SharedBytes> value;
    if (record.value) value = reader->share(*record.value);
    TRY(open.replay(reader->share(*record.key), value));
  }
}

// All below was on the disk, as far as the directory has noted.
base::Offset durable_end(const storage::DataDirectory& directory,
                         const storage::FoundPartition& found) {
  if (directory.clean_shutdown()) return base::Offset(std::numeric_limits<std::int64_t>::max());
  const base::Offset none(0);
  return std::max(found.recovery_point.value_or(none), found.high_watermark.value_or(none));
}

rt::Task<Read> read_log(rt::Loop& loop, std::string path, base::Offset durable,
                        coord::OpenTransactions& open) {
  auto log = co_await storage::ClosedLog::open(loop, path, durable);
  if (!log) co_return std::unexpected(log.error().message);
  record::CodecContexts contexts;
  base::Offset next{0};
  for (;;) {
    const auto bytes = co_await (*log)->next();
    if (!bytes) co_return std::unexpected(bytes.error().message);
    if (bytes->empty()) co_return Read();
    record::BatchIterator batches(*bytes);
    for (;;) {
      const auto batch = batches.next();
      if (!batch) co_return std::unexpected(path + ": " + batch.error().message);
      if (!*batch) break;
      const record::BatchHeader& header = (*batch)->header();
      if (header.next_offset() <= next) continue;
      // Apache Kafka writes none here: it stands where damage was taken out.
      const bool has_records = !header.attributes.control();
      if (const auto read = has_records ? replay(**batch, next, contexts, open) : Read(); !read) {
        co_return std::unexpected(path + ": the batch at offset " +
                                  std::to_string(header.base_offset.value()) +
                                  " cannot be read: " + read.error());
      }
      next = header.next_offset();
    }
  }
}

std::string refusal(const std::string& directory, const coord::OpenTransactions& open) {
  std::string text = "data directory " + directory +
                     " holds transactions that are not ended, and this version of Moldau does not "
                     "serve transactions: ";
  std::size_t named = 0;
  for (const auto& [id, state] : open.all()) {
    if (named == kTransactionsNamedMax) break;
    if (named++ > 0) text += ", ";
    text.append(id.value()).append(" (").append(state).append(")");
  }
  if (open.all().size() > named) {
    text += " and " + std::to_string(open.all().size() - named) + " more";
  }
  return text +
         ". Nothing was changed. Start Apache Kafka on it once more: it ends them within their "
         "producers' transaction.timeout.ms, and kafka-transactions.sh list shows when; then stop "
         "it and start Moldau";
}

}  // namespace

rt::Task<std::expected<void, std::string>> refuse_open_transactions(
    rt::Loop& loop, const storage::Storage& storage) {
  for (const auto& directory : storage.directories()) {
    coord::OpenTransactions open;
    for (const auto& [partition, found] : directory->partitions()) {
      if (partition.topic.view() != kTransactionsTopic) continue;
      CO_TRY(co_await read_log(loop, directory->partition_path(partition),
                               durable_end(*directory, found), open));
    }
    if (!open.all().empty()) co_return std::unexpected(refusal(directory->path(), open));
  }
  co_return std::expected<void, std::string>();
}

}  // namespace moldau::broker
