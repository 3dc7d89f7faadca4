#include "eraser/key_search.h"

#include <algorithm>
#include <chrono>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "base/result.h"
#include "serde/framing.h"

namespace moldau::eraser {
namespace {

using client::ClientResult;
using KeysByBytes = std::unordered_map<std::string_view, Key*>;

// A poll does not return for the markers of transactions, which may be all that is left.
constexpr base::Duration kPollMax = std::chrono::milliseconds(50);

ClientResult<void> search_batch(client::ConsumedBatch& batch, const KeysByBytes& keys,
                                const RecordVisitor& visit) {
  record::RecordView record;
  while (TRY(batch.next(record))) {
    const auto found = record.key ? keys.find(base::as_text(*record.key)) : keys.end();
    visit(batch, record, found == keys.end() ? nullptr : found->second);
  }
  return {};
}

rt::Task<ClientResult<void>> search_to_ends(client::Cluster* cluster, client::Consumer* consumer,
                                            const KeysByBytes* keys, const RecordVisitor* visit) {
  base::Instant deadline = cluster->default_deadline();
  while (!consumer->reached_ends()) {
    const std::int64_t before = consumer->remaining();
    auto batch = CO_TRY(co_await consumer->poll(cluster->loop().now() + kPollMax));
    if (batch) CO_TRY(search_batch(*batch, *keys, *visit));
    if (batch || consumer->remaining() != before) deadline = cluster->default_deadline();
    if (cluster->loop().now() < deadline) continue;
    co_return client::fail(
        client::ClientErrorKind::kTimeout,
        "the leaders have sent no records within --timeout. If a quota throttles this client "
        "(`moldau quota list`), raise the quota or --timeout. Otherwise see `moldau check`");
  }
  co_return ClientResult<void>();
}

}  // namespace

void note_key(const client::ConsumedBatch& batch, const record::RecordView& record, Key* key) {
  if (key == nullptr) return;
  key->known = true;
  if (!record.value.has_value()) return;
  ++key->values;
  key->partitions.insert(batch.partition().partition);
  for (const record::HeaderView& header : record.headers()) {
    if (header.key != serde::kKeySchemaHeader || !header.value) continue;
    key->schema_header = base::as_text(*header.value);
  }
}

rt::Task<ClientResult<std::vector<client::OffsetRange>>> ranges_of(client::Cluster* cluster,
                                                                   base::TopicName topic) {
  cluster->mark_stale(topic);
  client::TopicInfo info = CO_TRY(co_await cluster->topic(topic));
  client::Admin admin(*cluster);
  const auto told = co_await admin.offsets(std::move(info));
  std::vector<client::OffsetRange> ranges;
  for (const auto& range : told) ranges.push_back(CO_TRY(range));
  co_return ranges;
}

rt::Task<ClientResult<erasure::Offsets>> search_keys(client::Cluster* cluster,
                                                     base::TopicName topic, erasure::Offsets from,
                                                     std::vector<Key>* keys, RecordVisitor visit) {
  const auto ranges = CO_TRY(co_await ranges_of(cluster, topic));
  KeysByBytes by_bytes;
  for (Key& key : *keys) by_bytes.emplace(key.bytes, &key);
  client::Consumer consumer(*cluster, {.out_of_range = client::OutOfRange::kEarliest});
  erasure::Offsets ends;
  for (const client::OffsetRange& range : ranges) {
    const base::PartitionIndex index(static_cast<std::int32_t>(ends.size()));
    const base::Offset first = std::max(range.earliest, from.try_emplace(index, 0).first->second);
    ends[index] = range.latest;
    if (first < range.latest) consumer.read_range({topic, index}, first, range.latest);
  }
  const auto searched = co_await search_to_ends(cluster, &consumer, &by_bytes, &visit);
  co_await consumer.close();
  CO_TRY(searched);
  co_return ends;
}

}  // namespace moldau::eraser
