// Keeps or renews the producer of a pooled client, and finds topics.
#include "intake/internal/writer.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "wire/metadata_request.h"

namespace moldau::intake {
namespace {

// A producer never forgets a topic.
constexpr std::size_t kWriterTopicsMax = 64;

}  // namespace

Writer::Writer(client::Cluster& cluster, const client::ProducerOptions& options)
    : batch_bytes_(options.batch_bytes),
      producer_(cluster, options, [this](const client::Delivery& delivery) {
        if (receiver_ != nullptr) receiver_(delivery);
      }) {}

rt::Task<std::shared_ptr<Writer>> Writer::of(console::PooledClient* pooled, base::TopicName topic,
                                             std::size_t batch_bytes_max,
                                             client::ProducerOptions options) {
  // The producer does not split a batch that is too large for its topic.
  options.batch_bytes = std::min(options.batch_bytes, batch_bytes_max);
  options.record_bytes_max = std::numeric_limits<std::size_t>::max();
  auto writer = std::static_pointer_cast<Writer>(pooled->kept);
  if (writer != nullptr &&
      (writer->batch_bytes_ != options.batch_bytes || writer->topics_.size() > kWriterTopicsMax)) {
    co_await writer->close();
    writer = nullptr;
  }
  if (writer == nullptr) pooled->kept = writer = std::make_shared<Writer>(pooled->cluster, options);
  writer->topics_.insert(std::move(topic));
  co_return writer;
}

rt::Task<client::ClientResult<std::size_t>> count_partitions(client::Cluster* cluster,
                                                             base::TopicName topic) {
  // Else records for a topic that was deleted since the last look wait out their delivery timeout.
  cluster->allow_topic_creation();
  if (const client::TopicInfo* fresh = cluster->fresh_topic(topic))
    co_return fresh->partitions.size();
  wire::MetadataRequest request;
  request.allow_auto_topic_creation = true;
  request.topics.emplace().push_back({.name = topic});
  CO_TRY(co_await cluster->call_any<wire::MetadataResponse>(std::move(request),
                                                            cluster->default_deadline()));
  const client::TopicInfo info = CO_TRY(co_await cluster->topic(std::move(topic)));
  co_return info.partitions.size();
}

}  // namespace moldau::intake
