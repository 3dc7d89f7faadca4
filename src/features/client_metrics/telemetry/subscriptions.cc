#include "telemetry/subscriptions.h"

#include <algorithm>
#include <utility>

#include "base/hash.h"
#include "base/text.h"
#include "config/table.h"
#include "config/value.h"
#include "pattern/pattern.h"

namespace moldau::telemetry {
namespace {

bool matches(const Subscription& subscription, const Labels& client) {
  return std::ranges::all_of(subscription.patterns, [&client](const auto& entry) {
    const auto label = client.find(entry.first);
    if (label == client.end()) return false;
    const auto compiled = pattern::Pattern::compile(entry.second);
    return compiled && compiled->steps(label->second) <= kMatchStepsMax &&
           compiled->matches(label->second);
  });
}

}  // namespace

Subscription read_subscription(std::string name, const metadata::ConfigValues& values) {
  const auto text_of = [&values](std::string_view key) {
    const auto found = values.find(key);
    return found == values.end() ? std::string_view() : std::string_view(found->second);
  };
  Subscription subscription{.name = std::move(name),
                            .metrics = config::split_list(text_of("metrics"))};
  const config::Key* key = config::find_key(config::Scope::kClientMetrics, "interval.ms");
  if (const auto interval = config::parse_value(*key, text_of(key->name))) {
    subscription.interval = base::Milliseconds32(std::get<std::int64_t>(*interval));
  }
  for (std::string_view entry : config::split_list(text_of("match"))) {
    // Java's split() leaves empty parts at the end out.
    while (entry.ends_with('=')) entry.remove_suffix(1);
    const std::size_t equals = entry.find('=');
    subscription.patterns[std::string(base::trim(entry.substr(0, equals)))] =
        equals == std::string_view::npos ? "" : base::trim(entry.substr(equals + 1));
  }
  return subscription;
}

std::vector<Subscription> subscriptions_in(const metadata::Image& image) {
  const metadata::ConfigResource first{metadata::ResourceType::kClientMetrics, ""};
  std::vector<Subscription> subscriptions;
  for (auto at = image.configs().lower_bound(first); at != image.configs().end(); ++at) {
    const auto [resource, values] = *at;
    if (resource.type != first.type) break;
    subscriptions.push_back(read_subscription(resource.name, *values));
  }
  return subscriptions;
}

std::string why_unusable(const Subscription& subscription) {
  for (const auto& [label, text] : subscription.patterns) {
    if (const auto compiled = pattern::Pattern::compile(text); !compiled) {
      return "it matches no client, because its pattern for " + label + " cannot be compiled (" +
             compiled.error() + "); write it in the syntax of RE2";
    }
  }
  return {};
}

std::int32_t Terms::id() const {
  base::Fnv64 hash;
  for (const std::string& prefix : metrics) {
    hash.add(prefix);
    hash.add(prefix.size());
  }
  hash.add(interval.count());
  return static_cast<std::int32_t>(hash.value() >> 33);
}

Terms terms_for(std::span<const Subscription> subscriptions, const Labels& client) {
  Terms terms;
  for (const Subscription& subscription : subscriptions) {
    if (!matches(subscription, client)) continue;
    terms.metrics.insert(subscription.metrics.begin(), subscription.metrics.end());
    terms.interval = std::min(terms.interval, subscription.interval);
  }
  // Clients take it for all metrics only when it stands alone.
  if (terms.metrics.contains("*")) terms.metrics = {"*"};
  return terms;
}

}  // namespace moldau::telemetry
