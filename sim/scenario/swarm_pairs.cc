// The table of the swarm's features.
#include "sim/scenario/swarm_pairs.h"

#include <algorithm>
#include <array>

#include "sim/scenario/swarm_links.h"
#include "sim/scenario/swarm_queue.h"
#include "sim/scenario/swarm_registry.h"
#include "sim/scenario/swarm_table.h"
#include "sim/scenario/swarm_tier.h"
#include "sim/scenario/swarm_transactions.h"

namespace moldau::sim {
namespace {

struct KnownFeature {
  Feature feature;
  std::string_view name;
  MakeFeature make;
};

constexpr auto kKnownFeatures = std::to_array<KnownFeature>({
    {Feature::kTier, "tier", make_tier_feature},
    {Feature::kTransactions, "transactions", make_transactions_feature},
    {Feature::kLookups, "lookups", make_table_feature},
    {Feature::kForks, "forks", make_table_feature},
    {Feature::kQueue, "queue", make_queue_feature},
    {Feature::kRegistry, "registry", make_registry_feature},
    {Feature::kLinks, "links", make_links_feature},
});

constexpr auto kFirstPairs = std::to_array<std::string_view>({
    "tier,queue",
    "transactions,queue",
    "tier,lookups",
    "lookups,queue",
    "tier,forks",
    "tier,links",
    "registry,links",
    "transactions,registry",
});
// One world may miss its pair's mark.
constexpr std::uint64_t kTurnsOfFirstPairs = 2;

constexpr std::uint64_t kPairStream = 0x7061697200000000ULL;
constexpr std::uint64_t kFeaturelessEvery = 3;
constexpr std::string_view kNoFeatures = "none";

const KnownFeature& known_feature(Feature feature) {
  return *std::ranges::find(kKnownFeatures, feature, &KnownFeature::feature);
}

std::optional<Feature> feature_named(std::string_view name) {
  const auto* known = std::ranges::find(kKnownFeatures, name, &KnownFeature::name);
  return known == kKnownFeatures.end() ? std::nullopt : std::optional(known->feature);
}

FeaturePair ordered_pair(Feature one, Feature other) {
  return {.first = std::min(one, other), .second = std::max(one, other)};
}

}  // namespace

std::expected<std::optional<FeaturePair>, std::string> parse_pair(std::string_view text) {
  if (text == kNoFeatures) return std::nullopt;
  const std::size_t comma = text.find(',');
  const auto one = feature_named(text.substr(0, comma));
  const auto other = comma == std::string_view::npos ? one : feature_named(text.substr(comma + 1));
  if (one && other) return ordered_pair(*one, *other);
  std::string error = "'" + std::string(text) + "' is neither none, nor one or two of";
  for (const KnownFeature& known : kKnownFeatures) {
    error += (&known == kKnownFeatures.data() ? " " : ", ") + std::string(known.name);
  }
  return std::unexpected(error);
}

std::string to_text(const FeaturePair& pair) {
  std::string text(known_feature(pair.first).name);
  if (pair.second != pair.first) text += "," + std::string(known_feature(pair.second).name);
  return text;
}

std::optional<FeaturePair> pair_of_seed(std::uint64_t seed) {
  if (seed % kFeaturelessEvery == 0) return std::nullopt;
  const std::uint64_t turn = seed - 1 - seed / kFeaturelessEvery;
  if (turn < kTurnsOfFirstPairs * kFirstPairs.size()) {
    return parse_pair(kFirstPairs[turn % kFirstPairs.size()]).value();
  }
  base::Rng rng(seed ^ kPairStream);
  const std::size_t count = kKnownFeatures.size();
  const std::size_t one = rng.below(count);
  const std::size_t other = (one + 1 + rng.below(count - 1)) % count;
  return ordered_pair(kKnownFeatures[one].feature, kKnownFeatures[other].feature);
}

std::vector<std::unique_ptr<SwarmFeature>> make_features(FeaturePair& pair, base::Rng rng) {
  const MakeFeature first = known_feature(pair.first).make;
  const MakeFeature second = known_feature(pair.second).make;
  std::vector<std::unique_ptr<SwarmFeature>> features;
  features.push_back(first(pair, rng.fork()));
  // Lookups and forks share one workload.
  if (second != first) features.push_back(second(pair, rng.fork()));
  return features;
}

}  // namespace moldau::sim
