#include "key_lookup/shadowed_keys.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include "client/key_lookup.h"
#include "replication/own_cluster.h"

namespace moldau::broker {
namespace {

// The cleaner waits meanwhile, and so does a node that stops.
constexpr base::Duration kShadowLookupTimeout = std::chrono::seconds(5);
// Each response has the values, of which only the presence counts.
constexpr std::size_t kShadowKeysAtOnce = 250;

std::unexpected<storage::Error> cannot_look_up(const std::string& why) {
  return storage::error(storage::ErrorCode::kUnknownServerError,
                        "their keys cannot be looked up in the other partitions: " + why);
}

rt::Task<storage::Result<std::vector<bool>>> have_values_elsewhere(
    client::Cluster* cluster, base::TopicPartition partition, std::vector<base::SharedBytes> keys) {
  const auto is_value_elsewhere = [&](const client::KeyVersion& version) {
    return version.partition != partition.partition && version.value.has_value();
  };
  std::vector<bool> found;
  while (found.size() < keys.size()) {
    const auto part = std::span(keys).subspan(
        found.size(), std::min(kShadowKeysAtOnce, keys.size() - found.size()));
    client::KeyQuery query{.topic = partition.topic,
                           .keys = {part.begin(), part.end()},
                           .deadline = cluster->loop().now() + kShadowLookupTimeout};
    const auto answers = co_await client::look_up(cluster, std::move(query));
    if (!answers) co_return cannot_look_up(answers.error().message);
    for (const client::KeyAnswer& answer : *answers) {
      found.push_back(std::ranges::any_of(answer.versions, is_value_elsewhere));
    }
  }
  co_return found;
}

}  // namespace

rt::Task<storage::Result<std::vector<bool>>> ShadowedKeys::needed(
    base::TopicPartition partition, std::vector<base::SharedBytes> keys) {
  const ImagePtr image = replicas_->image();
  const metadata::Topic* topic = image->topic(partition.topic.view());
  if (topic == nullptr || topic->partitions.size() == 1) co_return std::vector(keys.size(), false);
  std::optional<client::ClusterOptions> options = own_cluster_options(*replicas_, "cleaner");
  if (!options) co_return cannot_look_up("this broker is not registered");
  client::Cluster cluster(replicas_->loop(), std::move(*options));
  auto found = co_await have_values_elsewhere(&cluster, std::move(partition), std::move(keys));
  co_await cluster.close();
  co_return found;
}

}  // namespace moldau::broker
